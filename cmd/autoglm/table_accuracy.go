package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
)

const summaryValues = 12 // of a column, in the summary of autoglm table

func (f *tableFlags) addAccuracyFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Float64Var(&f.given.Accuracy, "accuracy", 0,
		"ask about fewer rows; at least this `share` of the cells, like 0.95, agrees with the model")
	flags.StringVar(&f.given.FirstModel, "first-model", "",
		"with --accuracy: `name` of a cheaper model that fills the rows instead of a classifier")
	flags.StringVar(&f.given.EmbeddingModel, "embedding-model", "", "`name` of the embedding model (default: the one that is served)")
}

// cascadeText returns the report of a question with an accuracy. It lists at most so many values,
// those that need attention first. The hint says where the others are.
func cascadeText(c client.Cascade, valuesMax int, hint string) string {
	column := cli.OneLine(c.Column)
	if c.Reason != "" {
		return fmt.Sprintf("%s: the model was asked about all rows, because %s\n", column, cli.OneLine(c.Reason))
	}
	helper := "a classifier on " + c.HelperModel
	if c.By == columns.ByFirstModel {
		helper = c.HelperModel
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%s: %s filled %d of %d cells (%s)\n", column, cli.OneLine(helper), c.PredictedCells, c.Cells, percentText(c.Saved))
	fmt.Fprintf(&out, "  the model was asked %d of %d different questions, in %d rounds\n", c.Asked, c.Questions, c.Rounds)
	fmt.Fprintf(&out, "  audit: %d of %d random predictions agreed with the model; all %[2]d now have its answer\n", c.Agreed, c.Audited)
	fmt.Fprintf(&out, "  with 95 %% confidence, at least %s of the cells agree with the model\n\n", boundText(c.Bound))

	values := slices.Clone(c.Values)
	slices.SortStableFunc(values, func(a, b client.CascadeValue) int { return cmp.Compare(agreementRank(a), agreementRank(b)) })
	values = values[:min(len(values), valuesMax)]
	table := cli.NewTable("VALUE", "BY MODEL>", "PREDICTED>", "AGREED IN AUDIT>")
	for _, v := range values {
		agreed := "not audited"
		if v.Audited > 0 {
			agreed = fmt.Sprintf("%d of %d", v.Agreed, v.Audited)
		}
		table.Row(valueText(v.Value), v.AskedCells, v.PredictedCells, agreed)
	}
	printPart(&out, table, len(values), len(c.Values), "values; "+hint)
	return out.String()
}

// boundText rounds a lower bound down, so that the text claims no more than was proved.
func boundText(bound float64) string {
	return fmt.Sprintf("%g %%", math.Floor(1e4*bound+1e-9)/100)
}

// agreementRank is lowest for the values that a total hides most easily: those with disagreements,
// then those that the audit has not seen.
func agreementRank(v client.CascadeValue) float64 {
	switch {
	case v.Audited == 0:
		return 1
	case v.Agreed == v.Audited:
		return 2
	}
	return float64(v.Agreed) / float64(v.Audited)
}
