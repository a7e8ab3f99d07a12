package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newSchedule(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "schedule", Short: "Submit tasks or run recipes on a recurring schedule",
		Long: "A schedule submits a task at the times of a cron expression in a time zone. It continues after restarts and node failures, and\n" +
			"submits each run only once. For missed runs and daylight saving time, see docs/schedules.md.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newScheduleCreate(app), newScheduleList(app),
		newOfSchedule(app, "get", "Show a schedule with its next and latest runs", "", func(ctx context.Context, c *client.Client, name string) error {
			return getSchedule(ctx, app, c, name)
		}),
		newOfSchedule(app, "pause", "Pause a schedule", "", func(ctx context.Context, c *client.Client, name string) error {
			return scheduleShown(app)(c.SaySchedule(ctx, name, "pause"))
		}),
		newOfSchedule(app, "resume", "Resume a paused schedule", "Runs that were due during the pause are skipped.", func(ctx context.Context, c *client.Client, name string) error {
			return scheduleShown(app)(c.SaySchedule(ctx, name, "resume"))
		}),
		newOfSchedule(app, "run", "Run a schedule now", "Submits the schedule's task now, even if the schedule is paused or its last task is still running.", func(ctx context.Context, c *client.Client, name string) error {
			return scheduleShown(app)(c.SaySchedule(ctx, name, "run"))
		}),
		newOfSchedule(app, "delete", "Delete a schedule", "Tasks that it submitted are kept.", func(ctx context.Context, c *client.Client, name string) error {
			if err := c.DeleteSchedule(ctx, name); err != nil || app.JSON() {
				return err
			}
			_, err := fmt.Fprintf(app.Out, "schedule %s deleted; its tasks are kept\n", name)
			return err
		}))
	return cmd
}

func newScheduleCreate(app *cli.App) *cobra.Command {
	var p schedule.Plan
	var file, prompt, steps, model, start, end string
	var jitter time.Duration
	var job scheduleJobFlags
	var report *task.Report
	cmd := &cobra.Command{
		Use: "create NAME CRON", Short: "Create a schedule", Args: cobra.ExactArgs(2), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "CRON has five fields: minute, hour, day of month, month and day of week; or use @hourly, @daily, @weekly, @monthly or @yearly. Define the task\n" +
			"with --prompt and --steps as in autoglm submit, or with --task as JSON for POST /v1/tasks. Or run a saved recipe\n" +
			"on a table with --recipe and --input, or write a report about it with --report, --prompt and --input.\n" +
			"Repeating the same command changes nothing.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			p.Name, p.Cron, p.Jitter = args[0], args[1], task.Duration(jitter)
			if report == nil && job != (scheduleJobFlags{}) {
				p.Job, err = job.read(file+prompt+steps+model != "")
			} else if p.Task, err = scheduledTask(app, file, prompt, steps, model); err == nil && report != nil {
				err = job.addReport(p.Task, report)
			}
			if err != nil {
				return err
			}
			if p.Start, err = momentFlag("start", start); err != nil {
				return err
			}
			if p.End, err = momentFlag("end", end); err != nil {
				return err
			}
			c, err := app.Client()
			if err != nil {
				return err
			}
			return scheduleShown(app)(c.CreateSchedule(cmd.Context(), p))
		},
	}
	app.ClientFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&file, "task", "", "JSON `file` with the task; -: standard input")
	f.StringVarP(&prompt, "prompt", "p", "", "`prompt` of the task, instead of a file")
	f.StringVar(&steps, "steps", "", "JSON `file` with the steps of the task as an array. If the steps are objects, omit --prompt: it would be an extra first step")
	f.StringVar(&model, "model", "", "`model` of the task")
	f.StringVar(&job.recipe, "recipe", "", "`name` of a saved recipe to run on the table of --input, instead of a task")
	f.StringVar(&job.input, "input", "", "http(s) or file `URL` of the table, which each run downloads; or the id of an uploaded file")
	f.StringVar(&job.callback, "callback-url", "", "with --recipe or --report: `URL` that is notified when a run has ended")
	reportFlag(cmd, &report, "--input")
	f.StringVar(&p.Zone, "zone", "", "IANA `name` of the time zone, like Europe/Berlin (default UTC)")
	f.StringVar(&p.Overlap, "overlap", "", "if the previous task is still running: `skip` this run (the default), allow both, or queue one run")
	f.StringVar(&p.CatchUp, "catch-up", "", "runs that were missed while no node was available: `once` (the default) for one run in total, skip, or all")
	f.IntVar(&p.CatchUpMax, "catch-up-max", 0, "with --catch-up all: maximum number of missed runs (default 100)")
	f.StringVar(&start, "start", "", "no runs before this `time`, like 2026-01-02T15:04:05Z; UTC if it has no time zone")
	f.StringVar(&end, "end", "", "no runs after this `time`, like 2026-01-02T15:04:05Z; UTC if it has no time zone")
	f.DurationVar(&jitter, "jitter", 0, "delay each run by a fixed offset up to this duration, to spread the load")
	cli.Complete(cmd, "overlap", schedule.OverlapSkip, schedule.OverlapAllow, schedule.OverlapQueue)
	cli.Complete(cmd, "catch-up", schedule.CatchUpOnce, schedule.CatchUpSkip, schedule.CatchUpAll)
	return cmd
}

// scheduledTask is the task that the flags name.
func scheduledTask(app *cli.App, file, prompt, steps, model string) (s *task.Spec, err error) {
	s = &task.Spec{Prompt: prompt}
	switch {
	case (file == "") == (prompt == "" && steps == ""):
		return nil, cli.Usage("define the task with --prompt, --steps or both, or with --task; or use --recipe and --input")
	case steps != "":
		if s.Steps, err = stepsFlag(steps); err != nil {
			return nil, err
		}
	case file != "":
		var b []byte
		if file == "-" {
			b, err = io.ReadAll(app.In)
		} else {
			b, err = os.ReadFile(file)
		}
		if err != nil {
			return nil, cli.Usage("--task: %v", err)
		}
		if b = parse.Text(b); bytes.HasPrefix(bytes.TrimSpace(b), []byte("[")) {
			return nil, cli.Usage(`--task %s is a list: use one JSON object like {"prompt":"..."}, or name a list of steps with --steps`, file)
		}
		if s, err = task.ReadSpec(b); err != nil {
			return nil, cli.Usage("--task %s: %s", file, fault.Shown(err))
		}
	}
	if model != "" {
		s.Model = model
	}
	return s, nil
}

// taskShown is what a task asks, on a line.
func taskShown(s *task.Spec) string {
	text := s.Prompt
	if n := len(s.Messages); n > 0 {
		text = s.Messages[n-1].Content
	}
	if len(s.Request) > 0 {
		text = string(s.Request)
	}
	text = cli.Cut(text, 100)
	if s.Report != nil {
		text = "report: " + text
	}
	n := len(s.Steps)
	if n == 0 {
		return text
	}
	if text != "" {
		text += "; then "
	}
	first := cmp.Or(s.Steps[0].Name, s.Steps[0].Text, s.Steps[0].Prompt)
	if first != "" {
		first = ": " + cli.Cut(first, 60)
	}
	if n == 1 {
		return text + "1 step" + first
	}
	if first != "" {
		first += ", …"
	}
	return fmt.Sprintf("%s%d steps%s", text, n, first)
}

func momentFlag(name, text string) (*time.Time, error) {
	if text == "" {
		return nil, nil
	}
	t, err := parse.Moment(text)
	if err != nil {
		return nil, cli.Usage("--%s is %q: %v", name, text, err)
	}
	return &t, nil
}

// newOfSchedule is a command about one schedule.
func newOfSchedule(app *cli.App, verb, short, long string, do func(context.Context, *client.Client, string) error) *cobra.Command {
	return newNamed(app, "", verb, short, long, do)
}

func newScheduleList(app *cli.App) *cobra.Command {
	header := []string{"SCHEDULE", "STATUS", "CRON", "ZONE", "NEXT", "FIRED>", "SKIPPED>", "MISSED>", "FAILED>", "LAST TASK"}
	return newResourceList(app, "schedule", false, (*client.Client).Schedules, header, func(s *wire.Schedule) []any {
		next, last := "", ""
		if len(s.Upcoming) > 0 {
			next = relative(s.Upcoming[0], time.Now())
		}
		if n := len(s.Recent); n > 0 {
			last = runID(s, &s.Recent[n-1])
		}
		return []any{s.Name, s.Status, s.Cron, s.Zone, next, s.Fired, s.Skipped, s.Missed, s.Failed, last}
	})
}

// scheduleShown prints what a call answers, for people or whole.
func scheduleShown(app *cli.App, more ...[2]string) func(*wire.Schedule, error) error {
	return func(s *wire.Schedule, err error) error {
		switch {
		case err != nil:
			return err
		case app.JSON():
			return app.PrintJSON(s)
		}
		now := time.Now()
		tab := cli.NewTable("schedule", s.Name)
		tab.Row("status", s.Status)
		tab.Row("cron", fmt.Sprintf("%s, %s", s.Cron, s.Zone))
		policy := "overlap " + s.Overlap + ", catch up " + s.CatchUp
		if s.CatchUpMax > 0 {
			policy += fmt.Sprintf(" up to %d", s.CatchUpMax)
		}
		if s.Jitter > 0 {
			policy += fmt.Sprintf(", jitter %v", time.Duration(s.Jitter))
		}
		tab.Row("policy", policy)
		if s.Task != nil {
			tab.Row("task", taskShown(s.Task))
		}
		if s.Job != nil {
			tab.Row("job", "recipe "+s.Job.Recipe+" on "+cmp.Or(s.Job.DataURL, s.Job.InputFileID))
		}
		tab.Row("total", fmt.Sprintf("fired %d, skipped %d, missed %d, failed %d", s.Fired, s.Skipped, s.Missed, s.Failed))
		for i, t := range s.Upcoming {
			name := "next"
			if i > 0 {
				name = ""
			}
			tab.Row(name, fmt.Sprintf("%s, %s", t.Format("Mon 2006-01-02 15:04 -07:00"), relative(t, now)))
		}
		if s.Waiting != nil {
			tab.Row("waiting", s.Waiting.Format(time.RFC3339)+", for the previous task to end")
		}
		for i := len(s.Recent) - 1; i >= 0; i-- {
			r := &s.Recent[i]
			text := fmt.Sprintf("%s, %s", runID(s, r), relative(r.Planned, now))
			if r.ByHand {
				text += ", manually"
			}
			if r.Error != nil {
				text += ", refused: " + r.Error.Message
			}
			tab.Row("ran", text)
		}
		for _, row := range more {
			tab.Row(row[0], row[1])
		}
		return tab.Write(app.Out)
	}
}
