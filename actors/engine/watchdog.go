package engine

import (
	"context"
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// watchdog limits the time of requests whose tasks have no timeout. It renews the lease of such a
// request while the engine makes progress, and stops the request otherwise.
type watchdog struct {
	engine   Engine
	progress *progressMonitor
	renew    func(context.Context, *task.Work) // extends the lease, if the task agrees
}

// errLeaseExpired stops a request whose task could not be reached. The engine is not the cause.
var errLeaseExpired = fault.New(fault.Unavailable, "infer.watchdog", "", "the lease of the attempt could not be renewed")

// run calls ask with a context that is cancelled when the request is overdue. It then returns the
// reason instead of the error of the cancelled call.
func (d watchdog) run(parent context.Context, x *task.Work, ask func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	sent, interval := time.Now(), x.Timeout/checksPerTimeout
	// Most requests end before the first check, and need no goroutine.
	first := time.AfterFunc(interval, func() {
		for {
			if err := d.check(ctx, x, sent); err != nil {
				cancel(err)
			}
			if wait(ctx, interval) != nil {
				return
			}
		}
	})
	defer first.Stop()
	err := ask(ctx)
	if reason, stopped := errors.AsType[*fault.Error](context.Cause(ctx)); stopped && err != nil {
		return fault.New(reason.Kind, "infer.watchdog", d.engine.Name(), "%w", reason)
	}
	return err
}

// check returns why the request must stop, or renews its lease in time.
func (d watchdog) check(ctx context.Context, x *task.Work, sent time.Time) error {
	if x.Limit != task.NoLimit {
		t := d.progress.timing(sent)
		t.timeout, t.limit, t.try = x.Timeout, x.Limit, x.Record.Tries
		if err := t.overdue(); err != nil {
			return err
		}
		d.progress.poll(ctx, d.engine, x.Timeout)
	}
	if x.Remaining() < x.Timeout {
		d.renew(ctx, x)
	}
	if x.Remaining() <= 0 {
		return errLeaseExpired
	}
	return nil
}
