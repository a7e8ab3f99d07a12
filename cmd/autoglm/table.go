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

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/tablerun"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// tableFlags are how a table is enriched.
type tableFlags struct {
	asks                 []string
	columns, schema      string
	out, format, answers string
	budget               string
	sample               int
	parameters           parameterFlags
	job                  tablerun.Job
}

func newTable(app *cli.App) *cobra.Command {
	var f tableFlags
	cmd := &cobra.Command{
		Use: "table FILE", Short: "Add columns to a table with answers of a model", Args: cobra.ExactArgs(1),
		Long: "Asks a question about each row of a CSV, TSV, JSON, XLSX or Parquet file (or -, standard input),\n" +
			"or of a folder of Parquet parts, and writes the table with the answers.\n" +
			"{Name} in a question stands for the cell in that column. Rows in which all these cells are empty are not asked about. All other columns stay as they are.\n" +
			"If a column with the name of a new one exists, it is replaced; a cell whose question fails then keeps its value.\n\n" +
			"The questions run as a batch in the cluster. If this command is interrupted, run it again: it continues. Answers are kept in a local file, so that\n" +
			"a question is asked once, also in later runs (--fresh asks again).",
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), app, args[0]) },
	}
	app.ClientFlags(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&f.asks, "ask", nil, "`COLUMN=QUESTION` that fills a new column; repeatable. With --columns or --schema: only the question")
	flags.StringVar(&f.columns, "columns", "", "`columns` to fill from one answer, like 'category: billing|technical|other; urgency: 1-5'")
	flags.StringVar(&f.schema, "schema", "", "`file` with a JSON schema of an object; each property fills a column")
	flags.StringVar(&f.out, "out", "", "output `file`; its extension selects the format (default: standard output, in the format of the input)")
	flags.StringVar(&f.format, "format", "", "output `format`: "+strings.Join(tablefile.Formats(), ", "))
	flags.StringVar(&f.job.Model, "model", "", "`name` of the model (default: the default model of the cluster)")
	flags.StringVar(&f.job.System, "system", "", "system `message` of each question")
	flags.IntVar(&f.sample, "sample", 0, "ask only about the first `N` rows, show the answers, and estimate the whole table")
	flags.BoolVar(&f.job.Fresh, "fresh", false, "ask every question again, also if an earlier run has its answer")
	flags.StringVar(&f.job.Options.Sheet, "sheet", "", "`name` of the sheet in a workbook (default: the first visible one with text)")
	flags.StringVar(&f.job.Options.Encoding, "encoding", "", "`character set` of a text file, like gb18030 (default: it is detected)")
	flags.IntVar(&f.job.Options.HeaderRow, "header-row", 0, "the column names are in row `N`, counted from 1 (default: a guess)")
	flags.BoolVar(&f.job.Options.NoHeader, "no-header", false, "the first row is data; the columns are column_1, column_2 and so on")
	flags.StringVar(&f.answers, "answers", "", "`file` that keeps the answers (default: "+filepath.Join("autoglm", "answers.db")+" in the cache directory of the user)")
	flags.StringVar(&f.job.Window, "window", "7d", "`time` limit of the batch")
	budgetFlag(cmd, &f.budget, "(run the command again to raise it)")
	f.parameters.add(cmd)
	priorityFlag(cmd, &f.job.Priority, "(default normal)")
	cli.Complete(cmd, "format", tablefile.Formats()...)
	return cmd
}

// questions fills in what is asked.
func (f *tableFlags) questions() error {
	f.job.Options.Flags = true
	f.job.Options.PagesMax = 4 << 30 // The command does not share its memory with other users.
	f.job.Key = func(_ int, field string) string {
		if field == "question" {
			return "--ask"
		}
		return "--" + field
	}
	if f.columns != "" && f.schema != "" {
		return cli.Usage("--columns and --schema exclude each other: use one of them")
	}
	if f.columns == "" && f.schema == "" {
		if len(f.asks) == 0 {
			return cli.Usage("there is no question: use --ask 'country=Country of {City}'")
		}
		for _, text := range f.asks {
			a, err := parseAsk(text)
			if err != nil {
				return err
			}
			if slices.Contains(f.job.Added(), a.Columns[0]) {
				return cli.Usage("--ask fills the column %q twice: use another name", a.Columns[0].Name)
			}
			f.job.Asks = append(f.job.Asks, a)
		}
		return nil
	}
	if len(f.asks) != 1 {
		return cli.Usage("--columns and --schema need one question about the row: use one --ask 'Classify this message: {Text}'")
	}
	a := columns.Ask{Question: f.asks[0]}
	var err error
	if f.columns != "" {
		a.Columns, a.Schema, err = columns.ParseColumns(f.columns)
	} else if a.Schema, err = os.ReadFile(f.schema); err != nil {
		return cli.Usage("--schema: %v", err)
	} else {
		a.Columns, err = columns.ReadSchema(a.Schema)
	}
	f.job.Asks = []columns.Ask{a}
	return f.job.Named(0, err)
}

// parseAsk reads COLUMN=QUESTION.
func parseAsk(text string) (columns.Ask, error) {
	column, question, ok := strings.Cut(text, "=")
	if column = strings.TrimSpace(column); !ok || column == "" || strings.TrimSpace(question) == "" {
		return columns.Ask{}, fault.New(fault.Invalid, "table.ask", "--ask", "is %.100q", text).WithRemedy("name the new column and the question: --ask 'country=Country of {City}'")
	}
	return columns.Ask{Question: question, Columns: []tablefile.Added{{Name: column}}}, nil
}

func (f *tableFlags) run(ctx context.Context, app *cli.App, path string) (err error) {
	if err := cli.NotNegative("sample", f.sample); err != nil {
		return err
	}
	if err := f.questions(); err != nil {
		return err
	}
	if f.job.Parameters, err = f.parameters.read(); err != nil {
		return err
	}
	for _, warning := range f.job.Warnings() {
		fmt.Fprintln(app.Err, "autoglm: warning:", warning)
	}
	if f.format != "" && !slices.Contains(tablefile.Formats(), f.format) {
		return cli.Usage("--format is %q: use %s", f.format, strings.Join(tablefile.Formats(), ", "))
	}
	if f.out == "-" {
		f.out = ""
	}
	if err := cmp.Or(f.job.Options.Check(), tablefile.CheckName(f.out, f.format)); err != nil {
		return err
	}
	if f.format == "" && f.out != "" && !sameFile(path, f.out) { // The input itself keeps its format.
		if f.format = tablefile.FormatOf(f.out); f.format == "" {
			return cli.Usage("--out %s: the format is unknown from the file name: use --format %s", f.out, strings.Join(tablefile.Formats(), "|"))
		}
	}
	if f.out != "" && f.sample == 0 {
		if err := checkWritable(f.out); err != nil {
			return err
		}
	}
	if f.sample == 0 {
		f.job.Output = &tablefile.Output{Name: f.out, Format: f.format}
	}
	f.job.Path, f.job.Name = path, path
	f.job.Note = func(note string) { printNote(app, note) }
	if path == "-" { // it is read twice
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
	if f.answers == "" {
		f.answers = tablerun.StorePath()
	}
	if f.job.Store, err = tablerun.OpenStore(f.answers); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.job.Store.Close()) }()
	c, err := app.Client()
	if err != nil {
		return err
	}
	if _, err := c.Health(ctx); err != nil { // before a long table is read
		return err
	}
	f.job.Client, f.job.Server, f.job.Every = &budgetClient{c, f.budget, waitNotice{app: app}}, app.Server, batchEvery
	var p *cli.Progress
	shown := 0
	f.job.Progress = func(n tablerun.Count) {
		if p == nil {
			p = app.NewProgress("answered", int64(n.Questions))
		}
		p.Label(labelOf(n))
		p.Add(n.Answered + n.Failed - shown)
		shown = n.Answered + n.Failed
	}
	var warnings cli.Warnings
	f.job.Warn = warnings.Add
	defer warnings.Print(app.Err)
	began := time.Now()
	n, names, err := f.job.Run(ctx, f.sample)
	if p != nil {
		p.Done()
	}
	if err != nil {
		return err
	}
	if f.sample > 0 {
		return f.showSample(ctx, app, c, n)
	}
	if f.format == "" {
		f.format = n.Format
	}
	if err := f.write(app, names, n); err != nil {
		return err
	}
	if app.JSON() && f.out != "" {
		if err := app.PrintJSON(map[string]any{"file": f.out, "rows": n.Rows, "asked": n.Questions, "answered": n.Answered, "failed": n.Failed, "reused": n.Reused, "same": n.Same,
			"warned": n.Warned, "prompt_tokens": n.PromptTokens, "completion_tokens": n.OutputTokens, "cost": n.Cost}); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(app.Err, "%d rows in %v: %s\n", n.Rows, time.Since(began).Round(100*time.Millisecond), summaryOf(n))
	}
	if n.Failed > 0 {
		return &cli.TasksError{Text: fmt.Sprintf("%d questions have no answer: see the column %s; run the command again to ask them again", n.Failed, columns.ErrorsColumn)}
	}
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
		s += fmt.Sprintf(", cost %.2f", n.Cost)
	}
	return s
}

func summaryOf(n tablerun.Count) string {
	s := fmt.Sprintf("%d answered, %d failed, %d reused, %d the same as another cell; %d tokens in, %d out", n.Answered, n.Failed, n.Reused, n.Same, n.PromptTokens, n.OutputTokens)
	if n.Cost > 0 {
		s += fmt.Sprintf("; cost %.2f", n.Cost)
	}
	return s
}

// write writes the table; a file appears under its name when it is whole.
func (f *tableFlags) write(app *cli.App, names []string, n tablerun.Count) error {
	notes := columns.Notes{Errors: n.Failed > 0, Warnings: n.Warned > 0}
	if f.out == "" {
		return f.job.Write(app.Out, f.format, names, notes, tablefile.WriterOptions{})
	}
	mark := f.format == tablefile.CSV && n.Wide // else Excel takes UTF-8 for another charset
	return writeWhole(f.out, func(w io.Writer) error {
		return f.job.Write(w, f.format, names, notes, tablefile.WriterOptions{Name: f.out, Mark: mark})
	})
}

// showSample shows the first rows with their answers, and what the whole table would take.
func (f *tableFlags) showSample(ctx context.Context, app *cli.App, c *client.Client, n tablerun.Count) error {
	names, err := f.job.Names()
	if err != nil {
		return err
	}
	var header []string
	for _, name := range names {
		header = append(header, strings.ToUpper(name))
	}
	for _, a := range f.job.Added() {
		header = append(header, strings.ToUpper(a.Name))
	}
	tab := cli.NewTable(header...)
	number := 0
	err = f.job.Rows(f.sample, func(source *tablefile.Source, row tablefile.Row, answers []columns.Answer) error {
		number++
		values, failures := f.job.Values(source.Columns(), row, answers)
		var cells []any
		for _, name := range names {
			cells = append(cells, cli.Cut(cli.OneLine(row.Cell(source.Columns(), name)), sampleCell))
		}
		for _, v := range values {
			cells = append(cells, cli.Cut(cli.OneLine(v), sampleCell))
		}
		for _, x := range failures {
			fmt.Fprintf(app.Err, "row %d, %s: %s\n", number, x.Column, x.Reason)
		}
		tab.Row(cells...)
		return nil
	})
	if err == nil {
		err = tab.Write(app.Out)
	}
	if err != nil || n.Answered == 0 {
		return err
	}
	left, err := f.job.Left()
	if err != nil {
		return err
	}
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}
	slots := 0
	for _, e := range st.Engines {
		if e.Healthy {
			slots += e.Limit
		}
	}
	each := func(v float64) float64 { return v / float64(n.Answered) * float64(left.Questions) }
	fmt.Fprintf(app.Err, "the whole table: %d rows, %d more questions, about %.0f tokens in, %.0f out", left.Rows, left.Questions, each(float64(n.PromptTokens)), each(float64(n.OutputTokens)))
	if n.Cost > 0 {
		fmt.Fprintf(app.Err, ", cost %.2f", each(n.Cost))
	}
	if slots > 0 {
		fmt.Fprintf(app.Err, ", %v with the engines of this node", time.Duration(each(n.Seconds)/float64(slots)*float64(time.Second)).Round(time.Second))
	}
	fmt.Fprintln(app.Err)
	return nil
}

const sampleCell = 60 // characters of a cell that are shown
