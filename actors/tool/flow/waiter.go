package flow

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Submitting or watching a subtask on another node takes one of the 4,096 requests that a node may
// have open to its peers. These limits leave most of them to other work.
const (
	submitsMax = 256
	watchesMax = 1024
)

// A watch ends after one of these times, so that subtasks which never end cannot keep all places.
const (
	watchCrowded = 3 * time.Second // while more than half of the places are taken
	watchAlone   = 30 * time.Second
)

const retryAfter = 250 * time.Millisecond

// waiter submits and watches the subtasks of all flows of a node.
type waiter struct{ submits, watches chan struct{} }

func newWaiter() *waiter {
	return &waiter{submits: make(chan struct{}, submitsMax), watches: make(chan struct{}, watchesMax)}
}

// run submits a subtask, and returns its record when it has ended.
func (w *waiter) run(ctx context.Context, tasks Tasks, m *task.Submit) (ended *task.Record, err error) {
	err = persist(ctx, func() error { return withPlace(ctx, w.submits, func() error { return tasks.SubmitSubtask(ctx, m) }) })
	for err == nil && ended == nil {
		err = withPlace(ctx, w.watches, func() (err error) {
			ended, err = w.watch(ctx, tasks, m.Spec.ID)
			return err
		})
	}
	return ended, err
}

// watch returns neither a record nor an error if its time ends before the subtask.
func (w *waiter) watch(ctx context.Context, tasks Tasks, id string) (*task.Record, error) {
	limit := watchAlone
	if len(w.watches) > watchesMax/2 {
		limit = watchCrowded
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, err := tasks.Ended(limited, id)
	if limited.Err() != nil && ctx.Err() == nil {
		err = nil
	}
	return r, err
}

// withPlace calls f while it has a place in a semaphore. Callers get places in turn.
func withPlace(ctx context.Context, places chan struct{}, f func() error) error {
	select {
	case places <- struct{}{}:
		defer func() { <-places }()
		return f()
	case <-ctx.Done():
		return errStopped(ctx)
	}
}

func errStopped(ctx context.Context) error {
	return fault.New(fault.Unavailable, "flow.run", "", "the attempt was stopped: %w", context.Cause(ctx))
}

// persist repeats a call while it fails with a retryable error, as during a failover.
func persist(ctx context.Context, call func() error) error {
	for {
		err := call()
		if !fault.KindOf(err).Retryable() {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryAfter):
		}
	}
}
