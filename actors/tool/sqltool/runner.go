package sqltool

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name: Kind,
			Doc:  "Instead of prompt: a read-only SQL query on tables.",
			New:  func() task.Tool { return new(Step) },
		},
		Open:  func(h *tool.Host) (tool.Runner, error) { return NewRunner(h), nil },
		Slots: func(tool.Settings) int { return slots },
		Admit: func(ctx context.Context, h *tool.Host, field string, t task.Tool) error {
			return AdmitTables(ctx, h, field+".tables", t.(*Step).Tables)
		},
	})
}

// Runner runs the steps of one node.
type Runner struct {
	host *tool.Host
	pool *pool
}

// NewRunner returns a runner. The host provides a Fetcher, Files and Batches as far as tables need
// them.
func NewRunner(h *tool.Host) *Runner { return &Runner{host: h, pool: newPool(defaultLimits())} }

// Models implements tool.Runner.
func (*Runner) Models(context.Context) ([]string, error) { return []string{Kind}, nil }

// Close implements tool.Runner. It returns when all child processes have ended.
func (r *Runner) Close() { r.pool.close() }

// Ready loads the tables, so that the time limit of the step applies only to the query. If ctx ends
// first, the loading goes on for the next attempt.
func (r *Runner) Ready(ctx context.Context, q *engine.Request) error {
	s, err := r.acquire(ctx, q.Tool)
	if err == nil {
		q.Tool.Args.(*call).loaded = s.key
		r.pool.release(s)
	}
	return err
}

// Do implements tool.Runner.
func (r *Runner) Do(ctx context.Context, q *engine.Request) (*engine.Response, error) {
	c := q.Tool.Args.(*call)
	if !c.describe {
		if err := checkStatement(c.Query); err != nil {
			return nil, err
		}
	}
	query := &queryRequest{SQL: c.Query, RowsMax: cmp.Or(c.RowsMax, RowsDefault), Time: time.Duration(c.Timeout)}
	for {
		s, err := r.acquire(ctx, q.Tool)
		if err != nil {
			return nil, err
		}
		output, err := r.pool.query(ctx, s, query)
		r.pool.release(s)
		if err == nil {
			return &engine.Response{Text: output, Model: Kind}, nil
		}
		if !errors.Is(err, errStopped) {
			return nil, err
		}
	}
}

// acquire returns a session with the tables of a call. The caller releases it.
func (r *Runner) acquire(ctx context.Context, c *task.Call) (*session, error) {
	args := c.Args.(*call)
	if s := r.pool.find(args.loaded); s != nil {
		return s, nil
	}
	ctx = tenant.With(ctx, cmp.Or(c.Tenant, tenant.Default))
	sources, err := sourcesOf(ctx, r.host, Named(args.Tables), c.DataURL)
	if err != nil {
		return nil, err
	}
	return r.pool.acquire(ctx, c.Key, sources)
}

func invalid(format string, args ...any) *fault.Error {
	return tool.Fault(fault.Invalid, "", format, args...)
}

func tooLarge(format string, args ...any) *fault.Error {
	return tool.Fault(fault.TooLarge, "", format, args...)
}
