package main

import (
	"cmp"
	"context"
	"strings"

	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// scheduleJobFlags are the flags of a schedule that runs a recipe or writes a report.
type scheduleJobFlags struct{ recipe, input, callback string }

func (f scheduleJobFlags) read(hasTask bool) (*schedule.Job, error) {
	switch {
	case hasTask:
		return nil, cli.Usage("--recipe, --input and --callback-url do not work with --prompt, --steps, --task or --model; " +
			"for a report about --input, add --report")
	case f.recipe == "" || f.input == "":
		return nil, cli.Usage("a schedule for a table needs both --recipe and --input")
	}
	url, fileID, err := f.table()
	return &schedule.Job{Recipe: f.recipe, CallbackURL: f.callback, DataURL: url, InputFileID: fileID}, err
}

// addReport makes the task a report about the table of --input.
func (f scheduleJobFlags) addReport(spec *task.Spec, report *task.Report) error {
	if f.recipe != "" {
		return cli.Usage("use either --report or --recipe, not both")
	}
	url, fileID, err := f.table()
	spec.Report, spec.DataURL, spec.CallbackURL = report, cmp.Or(url, spec.DataURL), cmp.Or(f.callback, spec.CallbackURL)
	switch {
	case err != nil:
	case fileID != "" && len(report.Tables) == 0:
		report.Tables = []task.Table{{FileID: fileID}}
	case fileID != "" && report.Tables[0].IsData():
		report.Tables[0].FileID = fileID
	case fileID != "":
		return cli.Usage("--input and the first table of --report both name a table: omit one of them")
	case spec.DataURL == "" && len(report.Tables) == 0:
		return cli.Usage("--report needs a table: name it with --input")
	}
	return err
}

// table reads --input. Both results are empty without it.
func (f scheduleJobFlags) table() (url, fileID string, err error) {
	switch {
	case f.input == "" || strings.Contains(f.input, ":/"):
		return f.input, "", nil
	case strings.HasPrefix(f.input, "file-"):
		return "", f.input, nil
	}
	return "", "", cli.Usage("--input is %q: use an http(s) URL, file:///PATH for a file on the nodes, or the id of an uploaded file",
		f.input)
}

// runID returns the id of what a run has created.
func runID(s *wire.Schedule, r *schedule.Run) string {
	switch {
	case s.Job == nil:
		return r.Task
	case r.Batch != "":
		return r.Batch
	case r.Error != nil:
		return "no job"
	}
	return "starting"
}

// getSchedule prints a schedule, and the status of the job of its newest run.
func getSchedule(ctx context.Context, app *cli.App, c *client.Client, name string) error {
	s, err := c.Schedule(ctx, name)
	if err != nil || app.JSON() || len(s.Recent) == 0 || s.Recent[len(s.Recent)-1].Batch == "" {
		return scheduleShown(app)(s, err)
	}
	id, status := s.Recent[len(s.Recent)-1].Batch, ""
	switch b, err := c.Batch(ctx, id); {
	case fault.KindOf(err) == fault.NotFound:
		status = "deleted"
	case err != nil:
		return err
	case b.Errors != nil && len(b.Errors.Data) > 0:
		status = b.Status + ": " + b.Errors.Data[0].Message
	case b.Paused && !b.Final():
		status = "paused; see autoglm batch get"
	default:
		status = b.Status
	}
	return scheduleShown(app, [2]string{"last job", id + ", " + status})(s, nil)
}
