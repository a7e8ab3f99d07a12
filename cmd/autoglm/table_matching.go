package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// matchingFlags are --merge-similar, and --match with its options.
type matchingFlags struct {
	merge, on, copied []string
	path, sheet       string
}

func (m *matchingFlags) add(flags *pflag.FlagSet) {
	flags.StringArrayVar(&m.merge, "merge-similar", nil,
		"group the spellings in this `column`, and add a group id and one spelling for each group; repeatable")
	flags.StringVar(&m.path, "match", "", "find the counterpart of each row in the table in this `file`")
	flags.StringArrayVar(&m.on, "match-on", nil,
		"`column` that --match compares, or COLUMN=OTHER if the names differ; repeatable (default: those of both tables, except ids)")
	flags.StringArrayVar(&m.copied, "match-copy", nil, "`column` of the counterpart to add to the table; repeatable")
	flags.StringVar(&m.sheet, "match-sheet", "", "`name` of the sheet in the workbook of --match")
}

// apply adds the flags to a recipe. outputs are the files that the command writes.
func (m *matchingFlags) apply(t *batch.Table, outputs ...string) error {
	for _, name := range m.merge {
		if !slices.Contains(t.MergeSimilar, name) {
			t.MergeSimilar = append(t.MergeSimilar, name)
		}
	}
	if err := m.checkFile(outputs); err != nil {
		return err
	}
	if m.path == "" && m.sheet == "" && len(m.on)+len(m.copied) == 0 {
		return nil
	}
	t.Match = cmp.Or(t.Match, &batch.Match{})
	if t.Match.Sheet = cmp.Or(m.sheet, t.Match.Sheet); m.path != "" {
		t.Match.FileID = ""
	}
	if len(m.copied) > 0 {
		t.Match.Copy = m.copied
	}
	if len(m.on) == 0 {
		return nil
	}
	t.Match.Columns, t.Match.OtherColumns = nil, nil
	for _, pair := range m.on {
		column, other, differs := strings.Cut(pair, "=")
		if !differs {
			other = column
		}
		t.Match.Columns, t.Match.OtherColumns = append(t.Match.Columns, column), append(t.Match.OtherColumns, other)
	}
	if slices.Equal(t.Match.Columns, t.Match.OtherColumns) {
		t.Match.OtherColumns = nil
	}
	return nil
}

func (m *matchingFlags) checkFile(outputs []string) error {
	if m.path == "" {
		return nil
	}
	switch info, err := os.Stat(m.path); {
	case err != nil:
		return cli.Usage("--match: %v", err)
	case !info.Mode().IsRegular():
		return cli.Usage("--match is %q, which is not a regular file: name a CSV, TSV, JSON, XLSX or Parquet file", m.path)
	case slices.ContainsFunc(outputs, func(out string) bool { return sameFile(m.path, out) }):
		return cli.Usage("--match is %q, which the output would replace: write to another file", m.path)
	}
	return nil
}

// printMatchings shows what each merge and the match have done.
func printMatchings(app *cli.App, all []client.Matching) {
	for _, m := range all {
		outcome := fmt.Sprintf("form %d groups", m.Groups)
		if m.Kind == batch.KindMatch {
			outcome = fmt.Sprintf("were looked up, %d have a counterpart", m.Matched)
		}
		fmt.Fprintf(app.Err, "%s: %d different values %s; the model compared %d pairs\n",
			cli.OneLine(strings.Join(m.Columns, ", ")), m.Values, outcome, m.Questions-m.Unanswered)
	}
}

// unansweredPairs returns an error if a question of a merge or a match has failed.
func unansweredPairs(all []client.Matching) error {
	n := 0
	for _, m := range all {
		n += m.Unanswered
	}
	if n == 0 {
		return nil
	}
	return &cli.TasksError{Text: fmt.Sprintf("%d questions about pairs have no answer: run the command again to ask them again", n)}
}
