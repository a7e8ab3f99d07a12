package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/tablerun"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// stageEvery is the time between two looks at the stages of a report.
const stageEvery = 500 * time.Millisecond

const reportHelp = `Writes a report about one or more tables: CSV, TSV, JSON, XLSX or Parquet files, folders of
Parquet parts, URLs that the nodes download, - for standard input, or the results of table jobs.

Queries compute every number, and the model only words the text. The report has a summary, tables,
charts, notes on the data and its queries. It states which date column, measure and period it has
assumed; flags override each.

The report runs as a task in the cluster. If this command is interrupted, run it again: it
continues. The uploaded tables are deleted when the task has ended.

Set a flag for a table (--sheet and others) once for all tables, or once for each in their order.`

// reportCommand is one run of autoglm report.
type reportCommand struct {
	app    *cli.App
	client *client.Client

	spec       task.Spec
	report     task.Report
	tables     reportTableFlags
	parameters parameterFlags
	outs       []string
	task       string   // id of an existing task
	inputs     []string // the arguments
}

func newReport(app *cli.App) *cobra.Command {
	r := reportCommand{app: app}
	cmd := &cobra.Command{Use: "report [TABLE...]", Short: "Write a report about tables, with computed numbers", Long: reportHelp}
	flags := cmd.Flags()
	flags.StringVar(&r.spec.Prompt, "ask", "", "`request` that the report answers, like 'Quarterly sales analysis'")
	flags.StringVar(&r.report.Title, "title", "", "`title` of the report (default: it names the measure and the period)")
	flags.StringVar(&r.report.Language, "language", "", "`language` of the report, like en or zh (default: that of --ask)")
	flags.StringVar(&r.report.Date, "date", "", "`column` with the date of each row, or none (default: a guess)")
	flags.StringVar(&r.report.Measure, "measure", "", "`value` to add up: a column, 'price * quantity', count or 'avg(column)'")
	flags.StringVar(&r.report.Period, "period", "", "`length` of the periods to compare: day, week, month, quarter or year")
	flags.StringVar(&r.report.From, "from", "", "use only the rows from this `day` on, like 2025-01-01")
	flags.StringVar(&r.report.To, "to", "", "use only the rows up to and including this `day`")
	flags.StringVar(&r.report.By, "by", "", "also write one report for each value of this `column`, named like report-VALUE.html")
	flags.Func("value", "with --by: write only the report for this `value`", func(s string) error {
		r.report.Value = &s
		return nil
	})
	r.tables.add(cmd)
	flags.StringVar(&r.spec.Model, "model", "", "`name` of the model (default: the default model of the cluster)")
	r.parameters.add(cmd)
	priorityFlag(cmd, &r.spec.Priority, "(default normal)")
	var ofNewReport []*pflag.Flag
	flags.VisitAll(func(f *pflag.Flag) { ofNewReport = append(ofNewReport, f) })

	flags.StringArrayVar(&r.outs, "out", nil, "output `file`: .html, .docx, .md or .json; repeatable (default: print Markdown)")
	flags.StringVar(&r.task, "task", "", "write the report of the task with this `id`, instead of a new one")
	app.ClientFlags(cmd)
	cli.Complete(cmd, "period", "day", "week", "month", "quarter", "year")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if r.task != "" && (len(args) > 0 || slices.ContainsFunc(ofNewReport, func(f *pflag.Flag) bool { return f.Changed })) {
			return cli.Usage("--task names a report that exists: omit the tables, --ask and the other flags that describe a report")
		}
		r.inputs = args
		return r.run(cmd.Context())
	}
	return cmd
}

// reportFlag adds --report to a command that defines a task. It stays nil where it is not given.
func reportFlag(cmd *cobra.Command, into **task.Report, tableFlag string) {
	about := "answer the prompt with a report about the table of " + tableFlag + "; set options as --report=`JSON`"
	cmd.Flags().Func("report", about, func(s string) error {
		if !json.Valid([]byte(s)) {
			return errors.New(`use --report alone, or with an object like --report='{"period":"month"}'`)
		}
		spec, err := task.ReadSpec([]byte(`{"report":` + s + `}`))
		if err != nil {
			return errors.New(fault.Shown(err))
		}
		*into = spec.Report
		return nil
	})
	cmd.Flags().Lookup("report").NoOptDefVal = "{}"
}

func (r *reportCommand) run(ctx context.Context) (err error) {
	if err := r.checkOutputs(); err != nil {
		return err
	}
	if r.task == "" {
		if err := r.describe(); err != nil {
			return err
		}
	}
	if r.client, err = r.app.Client(); err != nil {
		return err
	}
	if r.task == "" {
		return r.runNew(ctx)
	}
	t, err := r.wait(ctx, r.task)
	if err != nil {
		return err
	}
	return r.write(ctx, t)
}

// describe turns the flags into a valid task, whose local tables are not uploaded yet.
func (r *reportCommand) describe() (err error) {
	if r.report.Tables, err = r.tables.read(r.inputs); err != nil {
		return err
	}
	if strings.TrimSpace(r.spec.Prompt) == "" {
		return cli.Usage("--ask is missing: say what the report is for, like --ask 'Quarterly sales analysis'")
	}
	p, err := r.parameters.read()
	if err != nil {
		return err
	}
	p.Apply(&r.spec)
	r.spec.Report = &r.report
	if err := r.spec.Validate(); err != nil {
		return cli.Usage("%s", reportField.ReplaceAllStringFunc(fault.Shown(err), func(field string) string {
			return "--" + strings.ReplaceAll(reportField.FindStringSubmatch(field)[1], "_", "-")
		}))
	}
	return nil
}

// reportField matches the path of a field that has a flag with the same name.
var reportField = regexp.MustCompile(`\breport\.(?:tables\[\d+\]\.)?(\w+)`)

// runNew submits the task unless an equal command has left it, and writes its report.
func (r *reportCommand) runNew(ctx context.Context) (err error) {
	if _, err := r.client.Health(ctx); err != nil { // before a long table is read
		return err
	}
	files, err := openUploads(r.app, r.inputs, r.report.Tables)
	defer files.close()
	if err != nil {
		return err
	}
	store, err := tablerun.OpenStore(tablerun.StorePath())
	if err != nil {
		return cli.Usage("%s: set XDG_CACHE_HOME to a writable folder", fault.Plain(err))
	}
	defer func() { err = cmp.Or(err, store.Close()) }()
	end, err := r.start(ctx, store, files)
	if err != nil {
		return err
	}
	t, err := r.wait(ctx, r.spec.ID)
	if err != nil {
		return &cli.TaskError{ID: r.spec.ID, Err: err,
			Next: "the task continues: run the same command again to get its report, or end it with: autoglm cancel " + r.spec.ID}
	}
	r.deleteUploads(ctx, t.Report)
	err = r.write(ctx, t)
	if _, failed := errors.AsType[*cli.TasksError](err); err != nil && !failed {
		return err // The same command tries again with this task.
	}
	return cmp.Or(end(), err)
}

// start makes sure that the task exists, and sets its id. After a call of end, an equal command
// submits a new task.
func (r *reportCommand) start(ctx context.Context, store *tablerun.Store, files uploads) (end func() error, err error) {
	for {
		r.spec.ID = ""
		token, end, err := store.Token("report", r.app.Server, r.spec, files.hashes())
		if err != nil {
			return nil, err
		}
		r.spec.ID = "report-" + token
		switch t, err := r.client.Get(ctx, r.spec.ID); {
		case fault.KindOf(err) == fault.NotFound:
			return end, r.submit(ctx, files)
		case err != nil:
			return nil, err
		case t.State == task.Failed || t.State == task.Cancelled:
			r.deleteUploads(ctx, t.Report)
			if err := end(); err != nil {
				return nil, err
			}
		default:
			printNote(r.app, fmt.Sprintf("continuing the task %s, which was submitted %s", t.ID, relative(t.CreatedAt, time.Now())))
			return end, nil
		}
	}
}

func (r *reportCommand) submit(ctx context.Context, files uploads) (err error) {
	for i, f := range files {
		if err == nil {
			key := fmt.Sprintf("%s-%d", r.spec.ID, i)
			f.table.FileID, err = r.client.UploadFileOnce(ctx, f.name, f.file, f.size, key)
		}
	}
	if err != nil {
		r.deleteUploads(ctx, &r.report)
		return err
	}
	submitted, err := r.client.Submit(ctx, &r.spec)
	if _, refused := afterSubmit(r.spec.ID, err); refused {
		r.deleteUploads(ctx, &r.report)
	}
	if submitted.Warning != "" {
		fmt.Fprintln(r.app.Err, "autoglm: warning:", submitted.Warning)
	}
	return err
}

// deleteUploads deletes the files of a report of this command. Each was uploaded only for it.
func (r *reportCommand) deleteUploads(ctx context.Context, report *task.Report) {
	if report == nil || ctx.Err() != nil { // After an interruption, the same command uses them.
		return
	}
	for _, t := range report.Tables {
		if t.FileID == "" || t.FileID == notUploaded {
			continue
		}
		if err := r.client.DeleteFile(ctx, t.FileID); err != nil && fault.KindOf(err) != fault.NotFound {
			printNote(r.app, "the upload "+t.FileID+" was not deleted: "+fault.Shown(err))
		}
	}
}

// wait shows the stages of a task until it has ended, and each new reason for which it waits.
func (r *reportCommand) wait(ctx context.Context, id string) (*wire.Task, error) {
	stages := stageProgress{app: r.app}
	defer stages.done()
	told, next := "", time.Now().Add(waitTold)
	for {
		t, err := r.client.Wait(ctx, id, stageEvery)
		if err != nil {
			return nil, err
		}
		if stages.show(t.Stages); t.State.Final() {
			return t, nil
		}
		if r.app.JSON() || time.Now().Before(next) {
			continue
		}
		next = time.Now().Add(waitTold)
		if x, err := r.client.Explain(ctx, id); err == nil && !x.State.Final() && reason(x.Why) != told {
			if told = reason(x.Why); x.Why.Code != explain.ForAttempt {
				fmt.Fprintf(r.app.Err, "task %s: %s\n", id, x.Why.Text)
			}
		}
	}
}

// stageProgress shows the stages of a task one after the other.
type stageProgress struct {
	app     *cli.App
	bar     *cli.Progress // of the current stage; nil between two stages
	current int
	ended   int // subtasks that the bar has counted
}

func (p *stageProgress) show(stages []task.Stage) {
	for ; p.current < len(stages); p.current++ {
		s := &stages[p.current]
		if p.bar == nil {
			p.bar, p.ended = p.app.NewProgress(cli.OneLine(s.Title), int64(s.Count)), 0
		}
		p.bar.Add(s.Ended - p.ended)
		if p.ended = s.Ended; s.Ended < s.Count && p.current == len(stages)-1 {
			return
		}
		p.done()
	}
}

func (p *stageProgress) done() {
	if p.bar != nil {
		p.bar.Done()
	}
	p.bar = nil
}
