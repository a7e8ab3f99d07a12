package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/tablerun"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// tableFlags are the arguments of autoglm table.
type tableFlags struct {
	questions            []questionFlag
	given                batch.Table // the other flags that a recipe can also set
	parameters           parameterFlags
	checks               []string
	recipe, save         string
	collection           string
	out, format, answers string
	documents            documentFlags
	matching             matchingFlags

	fromFlag []bool // for each question of the job; false: it is from the recipe
	job      tablerun.Job
}

const tableHelp = `Asks questions about each row of a CSV, TSV, JSON, XLSX or Parquet file (or -, standard input),
or of a folder of Parquet parts, and writes the table with the answers as new columns.

A folder of documents (PDF, DOCX, HTML, Markdown, text, images), or one document, is a table with
the columns file and text. Images and scanned pages need --ocr-model.

{Name} in a question stands for the cell in that column. It can also name a column that another
question fills. A row is not asked about if all these cells are empty. If the table has a column
with the name of a new one, it is replaced; a cell whose question fails keeps its value.

--merge-similar groups the different spellings in a column, and --match finds the counterpart of
each row in a second table. Both ask the model only about doubtful pairs, and need no --ask.

A recipe holds questions and options in YAML. It can also give each question its own model, a
condition and steps. Flags override or add to it.

With --accuracy 0.95, the model is asked about as few rows as possible. A classifier on embeddings,
or the cheaper --first-model, fills the others. An audit proves with 95 % confidence that at least
this share of the cells equals what the model would have answered.

The questions run as a job in the cluster. If this command is interrupted, run it again: it
continues. The server keeps the answers, so that a question is asked once, also in later runs and
by other clients (--fresh asks again).`

func newTable(app *cli.App) *cobra.Command {
	var f tableFlags
	cmd := &cobra.Command{
		Use: "table FILE", Short: "Add columns to a table with answers of a model", Long: tableHelp,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && f.save != "" {
				return nil
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.inUserTerms(f.run(cmd.Context(), app, args)) },
	}
	f.addJobFlags(app, cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.recipe, "recipe", "", "questions and options from a YAML or JSON `file`, or the name of a saved recipe")
	flags.StringVar(&f.save, "save-recipe", "", "write the questions and options to this `file`; without a table, do nothing else")
	flags.StringVar(&f.out, "out", "", "output `file`; its extension selects the format (default: standard output, in the format of the input)")
	flags.StringVar(&f.format, "format", "", "output `format`: "+strings.Join(tablefile.Formats(), ", "))
	flags.StringVar(&f.given.Model, "model", "", "`name` of the model (default: the default model of the cluster)")
	flags.IntVar(&f.given.Sample, "sample", 0, "ask only about `N` rows from all over the table, show the answers, and estimate the rest")
	f.addAccuracyFlags(cmd)
	ocrModelFlag(cmd, &f.documents.ocrModel)
	cli.Complete(cmd, "format", tablefile.Formats()...)
	return cmd
}

// addJobFlags adds the flags that the commands table and eval have in common.
func (f *tableFlags) addJobFlags(app *cli.App, cmd *cobra.Command) {
	app.ClientFlags(cmd)
	flags := cmd.Flags()
	flags.Var(orderedFlag{"ask", &f.questions}, "ask",
		"`COLUMN=QUESTION` that fills a new column; repeatable. With --columns or --schema: only the question")
	flags.Var(orderedFlag{"columns", &f.questions}, "columns",
		"`columns` to fill from the answer to one --ask, like 'category: billing|technical|other; urgency: 1-5'; repeatable")
	flags.Var(orderedFlag{"schema", &f.questions}, "schema", "`file` with a JSON schema of an object, instead of --columns")
	flags.StringVar(&f.collection, "collection", "", "answer each --ask from the documents of the collection with this `name`")
	flags.StringArrayVar(&f.checks, "check", nil, "`condition` that an answer must meet, like '{age} between 0 and 120'; repeatable")
	flags.BoolVar(&f.given.Confidence, "confidence", false, "add a column with the confidence of the model, 0 to 1, for each choice")
	flags.StringVar(&f.given.System, "system", "", "system `message` of each question")
	flags.BoolVar(&f.given.Fresh, "fresh", false, "ask every question again, also if an earlier run has its answer")
	flags.StringVar(&f.given.Sheet, "sheet", "", "`name` of the sheet in a workbook (default: the first visible one with text)")
	flags.StringVar(&f.given.Encoding, "encoding", "", "`character set` of a text file, like gb18030 (default: it is detected)")
	flags.IntVar(&f.given.HeaderRow, "header-row", 0, "the column names are in row `N`, counted from 1 (default: a guess)")
	flags.BoolVar(&f.given.NoHeader, "no-header", false, "the first row is data; the columns are column_1, column_2 and so on")
	flags.BoolVar(&f.documents.perPage, "per-page", false, "for documents: one row for each page, with the column page")
	flags.StringVar(&f.answers, "answers", "",
		"`file` that stands for a separate set of answers (default: the shared answers of the tenant)")
	flags.StringVar(&f.job.Window, "window", "7d", "`time` limit of the batch")
	budgetFlag(cmd, &f.job.Budget, "(run the command again to raise it)")
	f.matching.add(flags)
	f.parameters.add(cmd)
	priorityFlag(cmd, &f.job.Priority, "(default normal)")
}

func (f *tableFlags) run(ctx context.Context, app *cli.App, args []string) (err error) {
	if err := cmp.Or(cli.NotNegative("sample", f.given.Sample), f.readTable(ctx, app)); err != nil {
		return err
	}
	if err := f.checkJob(); err != nil {
		return err
	}
	if len(args) == 0 {
		return f.saveRecipe(app, "")
	}
	path := args[0]
	if err := f.findDocuments(app, path); err != nil {
		return err
	}
	if err := f.checkOutput(path); err != nil {
		return err
	}
	if f.save != "" {
		if err := f.saveRecipe(app, path); err != nil {
			return err
		}
	}
	return f.withInput(ctx, app, path, func() error { return f.runJob(ctx, app) })
}

// checkJob refuses invalid options of the job.
func (f *tableFlags) checkJob() error {
	if _, err := batch.ParseWindow(cmp.Or(f.job.Window, batch.DefaultWindow)); err != nil {
		return err
	}
	return f.job.Options().Check()
}

// withInput calls run while the job has its file, its store and its client.
func (f *tableFlags) withInput(ctx context.Context, app *cli.App, path string, run func() error) (err error) {
	f.job.Path, f.job.Name = path, path
	if path == "-" { // It is read twice.
		spool, err := os.CreateTemp("", "autoglm-table-*")
		if err != nil {
			return cli.Usage("%v", err)
		}
		defer os.Remove(spool.Name())
		_, err = io.Copy(spool, app.In)
		if err = errors.Join(err, spool.Close()); err != nil {
			return err
		}
		f.job.Path, f.job.Name = spool.Name(), "stdin"
	} else if abs, err := filepath.Abs(path); err == nil {
		f.job.Name = abs
	}
	if f.job.Store, err = tablerun.OpenStore(cmp.Or(f.answers, tablerun.StorePath())); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, f.job.Store.Close(), f.job.Close()) }()
	if f.answers != "" && !sameFile(f.answers, tablerun.StorePath()) {
		if f.job.Table.Cache, err = f.job.Store.CacheName(); err != nil {
			return err
		}
	}
	if f.job.Client, err = app.Client(); err != nil {
		return err
	}
	if _, err := f.job.Client.Health(ctx); err != nil { // before a long table is read
		return err
	}
	return run()
}

// checkOutput chooses the format, and refuses an output that cannot be written.
func (f *tableFlags) checkOutput(path string) error {
	if f.format != "" && !slices.Contains(tablefile.Formats(), f.format) {
		return cli.Usage("--format is %q: use %s", f.format, strings.Join(tablefile.Formats(), ", "))
	}
	if f.out == "-" {
		f.out = ""
	}
	if err := tablefile.CheckName(f.out, f.format); err != nil {
		return err
	}
	if f.format == "" && f.out != "" && !sameFile(path, f.out) { // The input itself keeps its format.
		if f.format = tablefile.FormatOf(f.out); f.format == "" {
			return cli.Usage("--out %s: the format is unknown from the file name: use --format %s", f.out, strings.Join(tablefile.Formats(), "|"))
		}
	}
	if f.job.Table.Sample > 0 {
		return nil
	}
	f.job.Output = &tablefile.Output{Name: f.out, Format: f.format}
	if f.out == "" {
		return nil
	}
	return checkWritable(f.out)
}

// watchJob runs the job, and shows its progress and notes.
func (f *tableFlags) watchJob(ctx context.Context, app *cli.App) (tablerun.Count, error) {
	f.job.Server, f.job.Every, f.job.Waiting = app.Server, batchEvery, (&waitNotice{app: app}).show
	f.job.Note = func(note string) { printNote(app, note) }
	if err := f.readDocuments(ctx, app); err != nil {
		return tablerun.Count{}, err
	}
	progress := batchProgress{app: app}
	defer progress.done()
	f.job.Progress = func(n tablerun.Count) { progress.show(n.Round, labelOf(n), int64(n.Ended), int64(n.Lines)) }
	return f.job.Run(ctx)
}

// stoppedError is the error of a job that has paused itself.
func stoppedError(n tablerun.Count) error {
	return &cli.TasksError{Text: "the job was stopped, because " + cli.OneLine(n.PauseReason) +
		"\nremove the cause; if you run the same command again, it asks about all rows without stopping"}
}

// runJob runs the job, and writes the table or the sample.
func (f *tableFlags) runJob(ctx context.Context, app *cli.App) error {
	var warnings cli.Warnings
	f.job.Warn = warnings.Add
	defer warnings.Print(app.Err)
	began := time.Now()
	n, err := f.watchJob(ctx, app)
	if err != nil {
		return err
	}
	if f.job.Table.Sample > 0 {
		return f.showSample(ctx, app, n)
	}
	f.format = cmp.Or(f.format, n.Format)
	if err := f.write(app, n); err != nil {
		return err
	}
	if err := f.printSummary(app, n, time.Since(began)); err != nil {
		return err
	}
	switch {
	case n.PauseReason != "":
		return stoppedError(n)
	case n.FailedCells > 0:
		return &cli.TasksError{Text: fmt.Sprintf("%d questions have no answer: see the column %s; run the command again to ask them again",
			cmp.Or(n.Failed, n.FailedCells), columns.ErrorsColumn)}
	}
	return cmp.Or(unansweredPairs(n.Matchings), documentsError(n.Documents))
}

func (f *tableFlags) printSummary(app *cli.App, n tablerun.Count, took time.Duration) error {
	if app.JSON() && f.out != "" {
		summary := map[string]any{"file": f.out, "job": n.Job, "rows": n.Rows, "failed_rows": n.FailedRows, "cells": n.Cells,
			"failed_cells": n.FailedCells, "asked": n.Questions, "answered": n.Answered, "failed": n.Failed, "reused": n.Reused,
			"same": n.Same, "warned": n.Warned, "prompt_tokens": n.InputTokens, "completion_tokens": n.OutputTokens, "cost": n.Cost}
		if n.Documents.Files > 0 {
			summary["documents"] = n.Documents
		}
		if len(n.Cascades) > 0 {
			summary["predicted"], summary["cascades"] = n.Predicted, n.Cascades
		}
		if len(n.Matchings) > 0 {
			summary["matchings"] = n.Matchings
		}
		return app.PrintJSON(summary)
	}
	for _, c := range n.Cascades {
		fmt.Fprint(app.Err, cascadeText(c, summaryValues, "autoglm batch get "+n.Job+" shows all"))
	}
	if f.documents.namedOutput {
		defer fmt.Fprintln(app.Err, "the table is in", f.out)
	}
	printMatchings(app, n.Matchings)
	if n.Job != "" {
		line := fmt.Sprintf("job %s: %d of %d cells have an answer", n.Job, n.Cells-n.FailedCells, n.Cells)
		if n.FailedRows > 0 {
			line += fmt.Sprintf("; %d of %d rows have an error", n.FailedRows, n.Rows)
		}
		fmt.Fprintln(app.Err, line)
	}
	fmt.Fprintf(app.Err, "%d rows in %v: %s\n", n.Rows, took.Round(100*time.Millisecond), summaryOf(n))
	return nil
}

// printNote shows a note of tablefile.Source.
func printNote(app *cli.App, note string) { fmt.Fprintln(app.Err, "autoglm: note:", note) }

// sameFile reports whether two names lead to one existing file.
func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// checkWritable refuses a name under which writeWhole could not create a file.
func checkWritable(name string) error {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return cli.Usage("--out is %q, which is a folder: name a file", name)
	}
	if isStream(name) { // Its reader would take an empty test for the whole table.
		return nil
	}
	created := errors.New("the file can be created")
	if err := writeWhole(name, func(io.Writer) error { return created }); !errors.Is(err, created) {
		return err
	}
	return nil
}

// labelOf is what stands beside the progress.
func labelOf(n tablerun.Count) string {
	s := "answered"
	if n.Failed > 0 {
		s += fmt.Sprintf(", %d failed", n.Failed)
	}
	if n.Reused > 0 {
		s += fmt.Sprintf(", %d reused", n.Reused)
	}
	if n.Cost > 0 {
		s += ", cost " + cli.Cost(n.Cost, n.Currency)
	}
	return s
}

func summaryOf(n tablerun.Count) string {
	s := fmt.Sprintf("%d answered, %d failed, %d reused, %d the same as another cell", n.Answered, n.Failed, n.Reused, n.Same)
	if len(n.Cascades) > 0 {
		s += fmt.Sprintf(", %d predicted", n.Predicted)
	}
	s += "; " + cli.Tokens(n.InputTokens, n.OutputTokens)
	if n.Cost > 0 {
		s += "; cost " + cli.Cost(n.Cost, n.Currency)
	}
	return s
}

// write writes the table; a file appears under its name when it is whole.
func (f *tableFlags) write(app *cli.App, n tablerun.Count) error {
	notes := columns.Notes{Errors: n.FailedCells+n.Documents.FailedRows > 0, Warnings: n.Warned+n.Documents.WarnedRows > 0}
	if f.out == "" {
		return f.job.Write(app.Out, f.format, notes, tablefile.WriterOptions{})
	}
	mark := f.format == tablefile.CSV && n.Wide // else Excel takes UTF-8 for another charset
	return writeWhole(f.out, func(w io.Writer) error {
		return f.job.Write(w, f.format, notes, tablefile.WriterOptions{Name: f.out, Mark: mark})
	})
}

// showSample shows the rows of a sample with their answers, and what the whole table would take.
func (f *tableFlags) showSample(ctx context.Context, app *cli.App, n tablerun.Count) error {
	q, table := f.job.Questions, f.job.Columns()
	names, err := q.Names()
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return tablefile.Find(table, name) < 0 })
	var header []string
	for _, name := range names {
		header = append(header, strings.ToUpper(name))
	}
	for _, a := range q.Added() {
		header = append(header, strings.ToUpper(a.Name))
	}
	tab := cli.NewTable(header...)
	err = f.job.Sample(func(number int, row tablefile.Row, answers []columns.Answer) {
		values, failures := q.Values(table, row, answers)
		var cells []any
		for _, name := range names {
			cells = append(cells, cli.Cut(cli.OneLine(row.Cell(table, name)), sampleCell))
		}
		for _, v := range values {
			cells = append(cells, cli.Cut(cli.OneLine(v), sampleCell))
		}
		for _, x := range failures {
			fmt.Fprintf(app.Err, "row %d, %s: %s\n", number, x.Column, x.Reason)
		}
		tab.Row(cells...)
	})
	if err == nil {
		err = tab.Write(app.Out)
	}
	if err != nil || n.Cells == n.FailedCells || f.documents.sampled {
		return err
	}
	e, err := f.job.Estimate(ctx)
	if err == nil {
		fmt.Fprintln(app.Err, estimateOf(e))
		if len(n.Cascades) > 0 {
			printNote(app, "the estimate assumes that the model answers all rows; the audit decides how many the accuracy saves")
		}
	}
	return err
}

func estimateOf(e *client.Estimate) string {
	s := fmt.Sprintf("the whole table: %d rows, %d more questions, about %s",
		e.Rows, e.New, cli.Tokens(e.PromptTokens, e.OutputTokens))
	if e.Cost > 0 {
		s += ", cost " + cli.Cost(e.Cost, "")
	}
	if e.Seconds != nil {
		s += fmt.Sprintf(", %v with all engines", time.Duration(*e.Seconds*float64(time.Second)).Round(time.Second))
	}
	if e.Guessed {
		s += "; the tokens are a guess"
	}
	return s
}

const sampleCell = 60 // characters of a cell that are shown
