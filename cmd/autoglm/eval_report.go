package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/score"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

const (
	valuesShown = 100 // of a column; -o json has all
	valueShown  = 40  // characters
)

// letter names a variant by its position.
func letter(variant int) string { return string(rune('A' + variant)) }

func percentText(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

func valueText(value string) string { return cmp.Or(cli.Cut(value, valueShown), "(empty)") }

// print writes the results of each job, and then their comparison.
func (r *evalReport) print(app *cli.App) error {
	if app.JSON() {
		return app.PrintJSON(r)
	}
	var out strings.Builder
	for i, job := range r.Jobs {
		if len(r.Jobs) > 1 {
			fmt.Fprintf(&out, "== %s: %s ==\n\n", letter(i), cli.OneLine(r.Variants[i]))
		}
		for _, c := range job.Columns {
			printColumn(&out, &c)
		}
		fmt.Fprintf(&out, "job %s: %d asked, %d reused; %s%s; %v\n\n", job.Job, job.Asked, job.Reused,
			cli.Tokens(job.PromptTokens, job.OutputTokens), costText(&job),
			time.Duration(job.Seconds*float64(time.Second)).Round(100*time.Millisecond))
	}
	if len(r.Jobs) > 1 {
		r.printComparison(&out)
	}
	_, err := fmt.Fprintln(app.Out, strings.TrimSpace(out.String()))
	return err
}

func costText(job *batch.JobScore) string {
	if job.Cost == 0 {
		return ""
	}
	return "; cost " + cli.Cost(job.Cost, job.Currency)
}

func printColumn(out *strings.Builder, c *batch.ScoredColumn) {
	fmt.Fprintf(out, "%s against %s: ", cli.OneLine(c.Column), cli.OneLine(cmp.Or(c.Truth, "the corrections")))
	if c.Scored == 0 {
		fmt.Fprintln(out, "no row can be scored")
	} else {
		fmt.Fprintf(out, "accuracy %s (%d of %d), 95 %% interval %s to %s\n", percentText(c.Accuracy), c.Right, c.Scored,
			percentText(c.Low), percentText(c.High))
	}
	for _, line := range columnFacts(c) {
		fmt.Fprintln(out, " ", cli.OneLine(line))
	}
	fmt.Fprintln(out)
	values := cli.NewTable("VALUE", "PRECISION>", "RECALL>", "F1>", "SUPPORT>", "ANSWERED>")
	for _, v := range c.Values[:min(len(c.Values), valuesShown)] {
		values.Row(valueText(v.Value), fmt.Sprintf("%.3f", v.Precision), fmt.Sprintf("%.3f", v.Recall), fmt.Sprintf("%.3f", v.F1),
			v.Support, v.Answered)
	}
	printPart(out, values, min(len(c.Values), valuesShown), len(c.Values), "values; -o json has all")
	confusions := cli.NewTable("KNOWN", "MISTAKEN FOR", "ROWS>")
	for _, x := range c.Confusions {
		confusions.Row(valueText(x.Known), valueText(x.Answer), x.Rows)
	}
	printPart(out, confusions, len(c.Confusions), 0, "")
	wrong := cli.NewTable("WRONG ROW>", "KNOWN", "ANSWER", "INPUT", "ERROR")
	for _, w := range c.Wrong {
		answer := valueText(w.Answer)
		if w.Error != "" {
			answer = "(none)"
		}
		wrong.Row(w.Row, valueText(w.Known), answer, cli.Cut(w.Input, sampleCell), cli.Cut(w.Error, 2*sampleCell))
	}
	wrong.Optional("ERROR", "")
	printPart(out, wrong, len(c.Wrong), c.Scored-c.Right, "wrong rows; --wrong-rows shows more")
}

// printPart writes a table that has some rows, and says how many of all it leaves out.
func printPart(out io.Writer, t *cli.Table, rows, all int, what string) {
	if rows == 0 {
		return
	}
	_ = t.Write(out) // The report is built in memory.
	if all > rows {
		fmt.Fprintf(out, "%d of %d %s\n", rows, all, what)
	}
	fmt.Fprintln(out)
}

// columnFacts returns what a reader needs to judge an accuracy.
func columnFacts(c *batch.ScoredColumn) (lines []string) {
	if c.MacroF1 != nil {
		lines = append(lines, fmt.Sprintf("macro F1 %.3f; always answering %q would be right for %s", *c.MacroF1,
			valueText(c.Values[0].Value), percentText(*c.Baseline)))
	}
	if c.MeanError != nil {
		lines = append(lines, fmt.Sprintf("mean absolute error %.6g%s", *c.MeanError, map[score.Kind]string{score.Date: " days"}[c.Kind]))
	}
	if c.Overlap != nil {
		lines = append(lines, fmt.Sprintf("mean overlap of words %.3f", *c.Overlap))
	}
	for _, count := range []struct {
		rows int
		what string
	}{{c.Failed, "without an answer, counted as wrong"}, {c.Unknown, "left out, without a known answer"},
		{c.Unreadable, "left out, with an unreadable known answer"}, {c.Examples, "left out, shown to the model as examples"}} {
		if count.rows > 0 {
			lines = append(lines, fmt.Sprintf("rows %s: %d", count.what, count.rows))
		}
	}
	if c.Truth == "" {
		lines = append(lines, "only corrected rows are scored, so this is not the accuracy on the whole table")
	}
	return append(lines, c.Notes...)
}

func (r *evalReport) printComparison(out *strings.Builder) {
	fmt.Fprint(out, "== Comparison with A on the same rows (exact McNemar test) ==\n\n")
	t := cli.NewTable("COLUMN", "VARIANT", "ACCURACY>", "BETTER>", "WORSE>", "P>", "RESULT")
	for _, first := range r.Jobs[0].Columns {
		t.Row(first.Column, letter(0), percentText(first.Accuracy))
		for i, job := range r.Jobs[1:] {
			c := job.Columns[slices.IndexFunc(job.Columns, func(c batch.ScoredColumn) bool { return c.Column == first.Column })]
			test, result := c.Comparison, "no significant difference"
			if test.Significant {
				result = "significantly " + map[bool]string{true: "better", false: "worse"}[test.Better > test.Worse]
			}
			t.Row(c.Column, letter(i+1), percentText(c.Accuracy), test.Better, test.Worse, fmt.Sprintf("%.3g", test.Adjusted), result)
		}
	}
	_ = t.Write(out) // The report is built in memory.
}
