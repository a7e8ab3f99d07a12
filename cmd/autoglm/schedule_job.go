package main

import (
	"context"
	"strings"

	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// scheduleJobFlags are the flags of a schedule that runs a recipe.
type scheduleJobFlags struct{ recipe, input, callback string }

func (f scheduleJobFlags) read(hasTask bool) (*schedule.Job, error) {
	job := &schedule.Job{Recipe: f.recipe, CallbackURL: f.callback}
	switch {
	case hasTask:
		return nil, cli.Usage("--recipe, --input and --callback-url do not work with --prompt, --steps, --task or --model")
	case f.recipe == "" || f.input == "":
		return nil, cli.Usage("a schedule for a table needs both --recipe and --input")
	case strings.Contains(f.input, ":/"):
		job.DataURL = f.input
	case strings.HasPrefix(f.input, "file-"):
		job.InputFileID = f.input
	default:
		return nil, cli.Usage("--input is %q: use an http(s) URL, file:///PATH for a file on the nodes, or the id of an uploaded file",
			f.input)
	}
	return job, nil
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
