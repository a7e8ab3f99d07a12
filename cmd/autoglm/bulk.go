package main

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// countWithin bounds the count before the question.
const countWithin = 2 * time.Second

// manyFlags choose tasks instead of their ids.
type manyFlags struct {
	filterFlags
	f        wire.BulkFilter
	all, yes bool
}

// add adds the flags to a command whose action fits tasks in these states.
func (m *manyFlags) add(cmd *cobra.Command, states ...string) {
	m.filterFlags.add(cmd, states...)
	cmd.Flags().StringVar(&m.f.Error, "error", "", "only failed tasks with this `kind` of error")
	cli.Complete(cmd, "error", deadKinds...)
	m.more(cmd)
	cmd.Flags().StringVar(&m.f.Since, "since", "", "only tasks created (with --state of ended tasks: ended) since this `time` (RFC 3339), or in the last period, like 24h")
	cmd.Flags().BoolVar(&m.all, "all", false, "all tasks, without a filter")
}

// more adds the flags that a command without the others has as well.
func (m *manyFlags) more(cmd *cobra.Command) {
	cmd.Flags().StringVar(&m.f.Until, "until", "", "only tasks from before this `time`; in the formats of --since")
	cmd.Flags().StringVar(&m.f.Text, "text", "", "only tasks with this `text` in the prompt or an answer")
	cmd.Flags().StringVar(&m.f.Batch, "batch", "", "only the lines of the batch with this `ID`")
	cmd.Flags().BoolVar(&m.yes, "yes", false, "do not ask before changing the tasks that match the filters")
}

// narrowed tells whether one of the filters is set that list does not have.
func (m *manyFlags) narrowed() bool {
	return m.f.Error+m.f.Since+m.f.Until+m.f.Text+m.f.Batch != ""
}

// given tells whether tasks are chosen by a filter. names are those that were named.
func (m *manyFlags) given(names []string) (bool, error) {
	filtered := m.state != "" || m.model != "" || len(m.metadata) > 0 || m.narrowed() || m.all
	switch {
	case filtered && len(names) > 0:
		return false, cli.Usage("name tasks or use filters, not both")
	case !filtered && len(names) == 0:
		return false, cli.Usage("name the tasks, or choose them with filters like --state and --model")
	case !filtered && m.yes:
		return false, cli.Usage("--yes works only with filters")
	}
	return filtered, nil
}

// filter returns what the flags say, with times that stay the same while an action goes on.
func (m *manyFlags) filter(now time.Time) (f wire.BulkFilter, err error) {
	f = m.f
	if f.Error != "" && !slices.Contains(deadKinds, f.Error) {
		return f, cli.Usage("--error is %q: use one of %s", f.Error, strings.Join(deadKinds, ", "))
	}
	q, err := m.query() // checks the state
	f.State, f.Model, f.Metadata = m.state, m.model, q.Metadata
	for _, at := range []*string{&f.Since, &f.Until} {
		if ago, err := parse.Duration(*at); *at != "" && err == nil && ago >= 0 {
			*at = now.Add(-ago).UTC().Format(time.RFC3339Nano)
		}
	}
	return f, err
}

// acting is an action on all tasks that match.
type acting struct {
	action string
	did    string       // with the tasks, like cancelled
	states []task.State // that it fits
	fits   string       // their names
	reason string
}

var (
	cancelling = acting{action: "cancel", did: "cancelled", states: []task.State{task.Pending, task.Running}, fits: "pending and running"}
	retryMany  = acting{action: "retry", did: "retried", states: []task.State{task.Failed}, fits: "failed"}
	deleting   = acting{action: "delete", did: "deleted", states: []task.State{task.Completed, task.Failed, task.Cancelled}, fits: "completed, failed and cancelled"}
)

// run asks the person, if there is one, and then acts on slice after slice.
func (a acting) run(ctx context.Context, app *cli.App, c *client.Client, m *manyFlags) error {
	f, err := m.filter(time.Now())
	if err != nil {
		return err
	}
	if state, ok := task.ParseState(f.State); ok && !slices.Contains(a.states, state) {
		return cli.Usage("--state is %s: %s works only with %s tasks", state, a.action, a.fits)
	}
	if !m.yes && !cli.IsTTY(app.Err) {
		return cli.Usage("this changes all tasks that match: add --yes to confirm")
	}
	n, more, err := a.count(ctx, c, f)
	if err != nil {
		return err
	}
	if !m.yes {
		about := ""
		if more {
			about = "more than "
		}
		fmt.Fprintf(app.Err, "%s %s%d tasks? [y/N] ", strings.ToUpper(a.action[:1])+a.action[1:], about, n)
		if answer, _ := bufio.NewReader(app.In).ReadString('\n'); !strings.HasPrefix(strings.ToLower(strings.TrimSpace(answer)), "y") {
			return cli.Usage("nothing was changed")
		}
	}
	if more {
		n = 0 // not known
	}
	sum := wire.BulkDone{Problems: []wire.BulkProblem{}}
	p := app.NewProgress(a.did, n)
	for q := (wire.Bulk{Action: a.action, Filter: f, All: m.all, Reason: a.reason}); ; {
		done, err := c.Bulk(ctx, q)
		if err != nil {
			p.Done()
			return err
		}
		p.Add(done.Done)
		sum.Matched, sum.Done, sum.Skipped = sum.Matched+done.Matched, sum.Done+done.Done, sum.Skipped+done.Skipped
		sum.Problems = append(sum.Problems, done.Problems...)
		sum.Problems = sum.Problems[:min(len(sum.Problems), 10)]
		if q.Cursor = done.NextCursor; q.Cursor == "" {
			break
		}
	}
	p.Done()
	if app.JSON() {
		return app.PrintJSON(sum)
	}
	if sum.Skipped > 0 {
		fmt.Fprintf(app.Err, "%d tasks were not %s:\n", sum.Skipped, a.did)
		for _, x := range sum.Problems {
			fmt.Fprintf(app.Err, "  %s: %s\n", x.ID, x.Detail)
		}
	}
	return nil
}

// count returns how many tasks match, and whether there may be more.
func (a acting) count(ctx context.Context, c *client.Client, f wire.BulkFilter) (n int64, more bool, err error) {
	states := a.states
	if state, ok := task.ParseState(f.State); ok {
		states = []task.State{state}
	} else if f.Error != "" {
		states = []task.State{task.Failed}
	}
	for _, state := range states {
		f.State = state.String()
		got, err := c.Count(ctx, f, countWithin)
		if err != nil {
			return 0, false, err
		}
		n, more = n+got.Count, more || got.Partial
	}
	return n, more, nil
}
