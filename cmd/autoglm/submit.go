package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// rejectedShown bounds the reasons of refused lines that are told, each with the first of its lines; the summary counts all, and --rejected names all.
const rejectedShown = 100

// submitOptions are the flags of submit.
type submitOptions struct {
	prompt, id, system, model string
	dataURL, callbackURL      string
	priority                  *task.Priority // nil: not given
	parameters                parameterFlags
	report                    *task.Report // nil: not given
	retry                     int          // 0: not given
	timeout                   time.Duration
	metadata                  []string
	steps                     string // file
	deadline, notBefore       string // see parse.Moment
	rejected                  string // file
	run                       string // names lines

	wait    bool
	waitMax time.Duration
	out     string
	inOrder bool
}

func newSubmit(app *cli.App) *cobra.Command {
	var o submitOptions
	cmd := &cobra.Command{
		Use: "submit [FILE | -]", Short: "Submit tasks from a JSONL file, standard input or one prompt", Args: cobra.MaximumNArgs(1),
		Long: "Submits each line of the JSONL file FILE (-: standard input) as a task, or one task with --prompt. An accepted task is stored on the\n" +
			"node's disk. You can repeat a command safely: tasks with the same task_id are created only once.\n" +
			"Flags that describe a task apply to every line.\n\n" +
			"Lines without a task_id get a new one in each run. If a run is interrupted, the command reports its position and the --run value that continues\n" +
			"it without duplicates. If the tenant's quota is full, the command waits and says so.\n\n" +
			"With --wait, the command waits until the tasks have ended and writes the results as JSONL to --out. It needs about 50 bytes of memory per task.\n" +
			"For a failed task that was retried (autoglm dead retry), the result is that of the retry, named in retried_as.",
		RunE: func(cmd *cobra.Command, args []string) error {
			alone := o.prompt != "" || o.steps != ""
			switch {
			case len(args) == 0 && !alone:
				return cli.Usage("name a FILE, or - for standard input, or use --prompt or --steps")
			case len(args) == 1 && alone:
				return cli.Usage("use either the file %s or --prompt and --steps, not both", args[0])
			}
			if !o.wait && (o.out != "" || o.inOrder) {
				return cli.Usage("--out and --in-order need --wait; you can also get the results later with autoglm results")
			}
			if cmd.Flags().Changed("retry") && o.retry < 1 {
				return cli.Usage("--retry is %d: it is the total number of attempts: use 1 or more", o.retry)
			}
			edit, err := o.edit()
			if err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			ctx := cmd.Context()
			if o.wait && o.waitMax > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeoutCause(ctx, o.waitMax, errWaited)
				defer cancel()
			}
			if alone && o.run != "" {
				return cli.Usage("--run works only with a file: set the id of one task with --id")
			}
			if alone {
				return o.one(ctx, app, c)
			}
			if o.id != "" || o.system != "" {
				return cli.Usage("--id and --system work only with --prompt")
			}
			return o.many(ctx, app, c, args[0], edit)
		},
	}
	app.ClientFlags(cmd)
	f := cmd.Flags()
	f.StringVarP(&o.prompt, "prompt", "p", "", "submit one task with this `text`")
	f.StringVar(&o.id, "id", "", "task_id of the task (default: a random one)")
	f.StringVar(&o.system, "system", "", "system message of the task")
	f.StringVar(&o.steps, "steps", "", "JSON `file` with the steps of the task as an array. If the steps are objects, omit --prompt: it would be an extra first step")
	f.StringVar(&o.model, "model", "", "model to use (default: the node's default model)")
	f.StringVar(&o.dataURL, "data-url", "", "http(s) or file `URL` of data to append to the prompt")
	f.StringVar(&o.callbackURL, "callback-url", "", "`URL` that receives a signed POST request when the task has ended")
	priorityFlag(cmd, &o.priority, "(default normal)")
	f.IntVar(&o.retry, "retry", 0, "maximum number of attempts, including the first (default: the node's setting)")
	o.parameters.add(cmd)
	reportFlag(cmd, &o.report, "--data-url")
	f.StringVar(&o.deadline, "deadline", "", "`time` by which the task must have ended, like 2026-01-02T15:04:05Z, or it fails; UTC if it has no time zone")
	f.StringVar(&o.notBefore, "not-before", "", "earliest start `time`, in the format of --deadline")
	f.DurationVar(&o.timeout, "timeout", 0, "time limit of one attempt (default: it continues while the engine makes progress)")
	f.StringVar(&o.run, "run", "", "`name` of this run: lines without a task_id get the ids NAME-1, NAME-2, …, so that a repeated run creates no duplicates")
	f.StringArrayVar(&o.metadata, "metadata", nil, "metadata of each task, as `KEY=VALUE`; repeatable")
	f.BoolVarP(&o.wait, "wait", "w", false, "wait until the tasks have ended")
	f.DurationVar(&o.waitMax, "wait-timeout", 0, "with --wait: maximum time to wait (default: no limit)")
	f.StringVar(&o.rejected, "rejected", "", "JSONL `file` for rejected lines, with the reason of each")
	f.StringVar(&o.out, "out", "", "`file` for the results of --wait (default, or -: standard output)")
	f.BoolVar(&o.inOrder, "in-order", false, "write the results of --wait in the order of the lines in FILE, after all tasks have ended")
	return cmd
}

// edit returns what lays the flags over a task's fields; nil when none is given.
func (o *submitOptions) edit() (func(map[string]json.RawMessage), error) {
	fields := map[string]any{}
	set := func(name, value string) {
		if value != "" {
			fields[name] = value
		}
	}
	set("model", o.model)
	set("data_url", o.dataURL)
	set("callback_url", o.callbackURL)
	if o.priority != nil {
		fields["priority"] = *o.priority
	}
	if o.report != nil {
		fields["report"] = o.report
	}
	p, err := o.parameters.read()
	if err != nil {
		return nil, err
	}
	if p.MaxTokens > 0 {
		fields["max_tokens"] = p.MaxTokens
	}
	if p.Temperature != nil {
		fields["temperature"] = *p.Temperature
	}
	set("reasoning_effort", p.ReasoningEffort)
	if o.timeout > 0 {
		fields["timeout"] = o.timeout.String()
	}
	for flag, text := range map[string]string{"deadline": o.deadline, "not-before": o.notBefore} {
		if at, err := momentFlag(flag, text); err != nil {
			return nil, err
		} else if at != nil {
			fields[strings.ReplaceAll(flag, "-", "_")] = at
		}
	}
	meta, err := cli.Metadata(o.metadata)
	if err != nil {
		return nil, err
	}
	if len(fields) == 0 && o.retry == 0 && len(meta) == 0 && len(p.Params) == 0 {
		return nil, nil
	}
	laid := map[string]json.RawMessage{}
	for name, v := range fields {
		if laid[name], err = json.Marshal(v); err != nil {
			return nil, err
		}
	}
	return func(m map[string]json.RawMessage) {
		for name, v := range laid {
			m[name] = v
		}
		if o.retry != 0 {
			merge(m, "retry", map[string]any{"attempts": o.retry})
		}
		for k, v := range meta {
			merge(m, "metadata", map[string]any{k: v})
		}
		for k, v := range p.Params {
			merge(m, "params", map[string]any{k: v})
		}
	}, nil
}

// merge lays values over the object in a field. A field that is no object stays for the
// server to refuse.
func merge(m map[string]json.RawMessage, field string, values map[string]any) {
	obj := map[string]json.RawMessage{} // Other values stay as they are, also integers above 2^53.
	if raw, ok := m[field]; ok && string(raw) != "null" && json.Unmarshal(raw, &obj) != nil {
		return
	}
	for k, v := range values {
		obj[k], _ = json.Marshal(v) // Values of flags can always be encoded.
	}
	if b, err := json.Marshal(obj); err == nil {
		m[field] = b
	}
}

// one submits --prompt.
func (o *submitOptions) one(ctx context.Context, app *cli.App, c *client.Client) error {
	meta, err := cli.Metadata(o.metadata)
	if err != nil {
		return err
	}
	spec := &task.Spec{ID: o.id, Prompt: o.prompt, System: o.system, Model: o.model, DataURL: o.dataURL, CallbackURL: o.callbackURL,
		Timeout: task.Duration(o.timeout), Metadata: meta, Report: o.report}
	p, err := o.parameters.read()
	if err != nil {
		return err
	}
	p.Apply(spec)
	if o.steps != "" {
		if spec.Steps, err = stepsFlag(o.steps); err != nil {
			return err
		}
	}
	if spec.Deadline, err = momentFlag("deadline", o.deadline); err != nil {
		return err
	}
	if spec.NotBefore, err = momentFlag("not-before", o.notBefore); err != nil {
		return err
	}
	spec.Priority = o.priority
	if o.retry != 0 {
		spec.Retry = &task.Retry{Attempts: o.retry}
	}
	sub, err := c.Submit(ctx, spec) // gives it an id here, before the first try
	if err != nil {
		next, refused := afterSubmit(spec.ID, err)
		if refused && o.id == "" && !app.JSON() { // nobody has seen that id, and nothing has it
			return err
		}
		return &cli.TaskError{ID: spec.ID, Err: err, Next: next}
	}
	if sub.Warning != "" && !app.JSON() {
		fmt.Fprintln(app.Err, "autoglm: warning:", sub.Warning)
	}
	if !o.wait {
		if app.JSON() {
			return app.PrintJSON(sub)
		}
		_, err = fmt.Fprintln(app.Out, spec.ID)
		return err
	}
	t, err := waitTelling(ctx, app, c, spec.ID, waitTold)
	if err != nil {
		return &cli.TaskError{ID: spec.ID, Err: o.waited(ctx, err, ""), Next: "the task was accepted and continues; wait for it with: autoglm get " + spec.ID + " --wait 1m"}
	}
	return showTask(app, t, true, "")
}

// waitTold is how long nothing is said of a task that is waited for.
const waitTold = 10 * time.Second

// waitTelling waits until a task has ended. Every so often it says why it has not, when that is for another reason than before.
func waitTelling(ctx context.Context, app *cli.App, c *client.Client, id string, every time.Duration) (*wire.Task, error) {
	if app.JSON() {
		return c.Wait(ctx, id, 0)
	}
	told := ""
	for {
		t, err := c.Wait(ctx, id, every)
		if err != nil || t.State.Final() {
			return t, err
		}
		if x, err := c.Explain(ctx, id); err == nil && !x.State.Final() && reason(x.Why) != told { // the next Wait meets what is wrong with the node
			told = reason(x.Why)
			fmt.Fprintf(app.Err, "task %s is %v: %s\n", id, x.State, x.Why.Text)
		}
	}
}

// reason tells what a task waits for from what it waited for before. Where its engine is paused, the cause counts too: a rate limit ends by itself, and an account
// without credit does not. Words with digits are left out, as times, counts and ids of requests change while the cause does not.
func reason(w explain.Why) string {
	if w.Code != explain.ForPause {
		return w.Code
	}
	words := slices.DeleteFunc(strings.Fields(w.Text), func(word string) bool { return strings.ContainsAny(word, "0123456789") })
	return w.Code + " " + strings.Join(words, " ")
}

// stepsFlag reads the file of --steps.
func stepsFlag(file string) (task.Steps, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, cli.Usage("--steps: %w", err)
	}
	steps, err := task.ReadSteps(parse.Text(b))
	if err != nil {
		return nil, cli.Usage("--steps %s: %s", file, fault.Shown(err))
	}
	return steps, nil
}

// afterSubmit says what is known of a task whose submit failed. A submit without an answer may have worked all the same.
func afterSubmit(id string, err error) (next string, refused bool) {
	switch fault.KindOf(err) {
	case fault.Invalid, fault.TooLarge, fault.Refused, fault.Conflict:
		return "the task was not accepted", true
	case fault.Overloaded, fault.NoSpace: // said by the node before it took anything
		var p *wire.Problem
		if errors.As(err, &p) {
			return "the task was not accepted; you can safely repeat the command later", true
		}
	}
	return "it is unknown whether the task was accepted; repeating the command with --id " + id + " creates no duplicate, and autoglm get " + id + " shows the task", false
}

// many submits a file or standard input.
func (o *submitOptions) many(ctx context.Context, app *cli.App, c *client.Client, path string, edit func(map[string]json.RawMessage)) (err error) {
	in := app.In
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return cli.Usage("%w", err)
		}
		defer file.Close()
		in = file
	}
	in, apart, err := taskLines(in, path)
	if err != nil {
		return err
	}
	if apart {
		fmt.Fprintf(app.Err, "%s does not have one task per line: in the messages below, line N is the Nth task\n", path)
	}
	waiting := &waiter{app: app, c: c}
	from := ""
	if o.wait { // what ended before is read task by task
		if from, err = c.Results(ctx, client.Query{Cursor: wire.CursorEnd}, false, func(wire.Result) error { return nil }); err != nil {
			return err
		}
	}
	var results *os.File // nil: standard output
	if o.wait && o.out != "" && o.out != "-" {
		if results, err = openOut(o.out); err != nil {
			return err
		}
		defer func() {
			if cerr := results.Close(); err == nil {
				err = cerr
			}
		}()
	}
	rejected := io.Discard
	if o.rejected != "" {
		file, err := os.Create(o.rejected)
		if err != nil {
			return cli.Usage("--rejected: %w", err)
		}
		defer file.Close()
		rejected = file
	}
	bar := app.NewProgress("submitted", 0)
	var refused refusals
	accepted, told := int64(0), ""
	warned := map[string]bool{} // at most rejectedShown
	run := client.Run{Name: o.run, Edit: edit}
	if run.Name == "" { // known here, for who stops waiting and comes back
		run.Name, run.New = client.NewID(), true
	}
	unnamed := false // some lines got their ids from the run
	run.Full = func(p *wire.Problem) {
		if told != p.Limit { // once for each limit
			told = p.Limit
			fmt.Fprintf(app.Err, "%d accepted; waiting for free quota: %s (see autoglm quota list; if you stop this command, the remaining lines are not submitted)\n", accepted, p.Detail)
		}
	}
	if d, given := app.RetryGiven(); given { // else for as long as it takes
		run.FullMax = max(d, time.Nanosecond)
	}
	sum, err := c.SubmitRun(ctx, in, run, func(s wire.Submitted) error {
		bar.Add(1)
		if s.Error == nil {
			accepted++
		}
		if s.Warning != "" && !warned[s.Warning] && len(warned) < rejectedShown {
			warned[s.Warning] = true
			fmt.Fprintf(app.Err, "%s: warning: %s\n", lineName(s), s.Warning)
		}
		switch {
		case s.Error != nil:
			if refused.add(s.Error, s.Line) {
				fmt.Fprintf(app.Err, "%s: %v\n", lineName(s), s.Error)
			}
			return writeLine(rejected, s)
		case o.wait:
			waiting.add(s)
			unnamed = unnamed || strings.HasPrefix(s.ID, run.Name+"-")
		}
		return nil
	})
	bar.Done()
	refused.tell(app.Err)
	if err != nil {
		fmt.Fprintln(app.Err, howFar(sum, err))
		return o.waited(ctx, err, "")
	}
	if !o.wait && app.JSON() {
		if err := app.PrintJSON(sum); err != nil {
			return err
		}
	} else if !app.JSON() {
		if sum.Accepted+sum.Existed+sum.Rejected == 0 {
			fmt.Fprintln(app.Err, "the input contains no tasks: nothing was submitted")
		}
		fmt.Fprintf(app.Err, "%d accepted, %d existed, %d rejected\n", sum.Accepted, sum.Existed, sum.Rejected)
	}
	var ended tally
	if o.wait && waiting.len() > 0 {
		if waiting.out, err = newResultFile(app.Out, results, o.inOrder); err != nil {
			return err
		}
		if ended, err = waiting.collect(ctx, from); err != nil {
			next := waitOn(run.Name, unnamed)
			if context.Cause(ctx) != errWaited { // whose error says it
				fmt.Fprintln(app.Err, next)
			}
			return o.waited(ctx, err, next)
		}
	}
	if !o.wait {
		return rejectedOnly(sum)
	}
	return ended.check(sum.Rejected)
}

var errWaited = errors.New("--wait-timeout has expired")

// waited says that the user's own limit ended the waiting, where it did, and what to do next unless that is told already.
func (o *submitOptions) waited(ctx context.Context, err error, next string) error {
	if context.Cause(ctx) != errWaited {
		return err
	}
	over := fault.New(fault.Timeout, "submit", "", "not all tasks had ended after --wait-timeout %v", o.waitMax)
	if next == "" {
		return over
	}
	return over.WithRemedy("%s", next)
}

// howFar says what became of the lines of a file that was not submitted to its end, and how to go on.
func howFar(sum wire.Summary, err error) string {
	text := fmt.Sprintf("%d accepted, %d existed, %d rejected", sum.Accepted, sum.Existed, sum.Rejected)
	cut, ok := errors.AsType[*client.Cut](err)
	if !ok {
		return text
	}
	if cut.Doubt >= cut.Next {
		text += fmt.Sprintf("; it is unknown whether lines %d to %d were accepted; later lines were not", cut.Next, cut.Doubt)
	} else {
		text += fmt.Sprintf("; line %d and later lines were not submitted", cut.Next)
	}
	text += fmt.Sprintf("\nrepeat the command with --run %s to continue there without duplicates", cut.Run)
	if p, full := errors.AsType[*wire.Problem](err); full && p.After > 0 {
		text += fmt.Sprintf("; retry in %d s", p.After)
	}
	return text
}

// waitOn says how to get the results of a file that was submitted whole, after the waiting for them ended early.
func waitOn(run string, unnamed bool) string {
	with := ""
	if unnamed { // else it would make them all once more
		with = " with --run " + run
	}
	return "accepted tasks continue: repeat the command" + with + " to wait for them without duplicates"
}

// linesShown bounds the numbers of lines that are told of one reason, after the first.
const linesShown = 5

// refusals counts refused lines by reason. Zero is none.
type refusals struct {
	reasons []string // the first rejectedShown
	lines   map[string]*refusedLines
	others  int
}

// refusedLines are those with one reason, after the first.
type refusedLines struct {
	why   string // the reason without its remedy, which was told with the first line
	more  int
	shown []string // numbers of the first linesShown
}

// add counts a line, and tells whether its reason is a new one that should be told.
func (r *refusals) add(p *wire.Problem, line int) bool {
	reason := p.Error()
	if r.lines == nil {
		r.lines = map[string]*refusedLines{}
	}
	known := r.lines[reason]
	switch {
	case known != nil:
		known.more++
		if len(known.shown) < linesShown {
			known.shown = append(known.shown, strconv.Itoa(line))
		}
		return false
	case len(r.reasons) == rejectedShown:
		r.others++
		return false
	}
	r.reasons, r.lines[reason] = append(r.reasons, reason), &refusedLines{why: strings.TrimSuffix(reason, " ("+p.Remedy+")")}
	return true
}

// tell says how many more lines each reason had.
func (r *refusals) tell(w io.Writer) {
	for _, reason := range r.reasons {
		l := r.lines[reason]
		if l.more == 0 {
			continue
		}
		where := strings.Join(l.shown, ", ")
		if l.more > len(l.shown) {
			where += ", …"
		}
		fmt.Fprintf(w, "and %d more (line %s): %s\n", l.more, where, l.why)
	}
	if r.others > 0 {
		fmt.Fprintf(w, "and %d more lines were rejected for other reasons: --rejected FILE lists them all\n", r.others)
	}
}

// lineName says which line an answer belongs to. The id may have been made here: nobody else could name it.
func lineName(s wire.Submitted) string {
	if s.ID == "" {
		return fmt.Sprintf("line %d", s.Line)
	}
	return fmt.Sprintf("line %d, task %s", s.Line, s.ID)
}

// tally counts how tasks ended.
type tally struct{ completed, failed, cancelled int64 }

func (t tally) check(rejected int64) error {
	if t.failed+t.cancelled+rejected == 0 {
		return nil
	}
	return &cli.TasksError{Text: fmt.Sprintf("%d completed, %d failed, %d cancelled, %d rejected", t.completed, t.failed, t.cancelled, rejected)}
}

// rejectedOnly judges a submit that waits for nothing: how tasks end is not known.
func rejectedOnly(sum wire.Summary) error {
	if sum.Rejected == 0 {
		return nil
	}
	return &cli.TasksError{Text: fmt.Sprintf("%d of %d tasks were rejected", sum.Rejected, sum.Accepted+sum.Existed+sum.Rejected)}
}

func writeLine(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}
