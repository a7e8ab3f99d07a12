package taskservice

import (
	"context"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/retention"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	completeFirst = task.Priority(0)       // priority of a task that somebody waits for
	cancelWithin  = 10 * time.Second       // for the task of a client that went away
	lookAgain     = 250 * time.Millisecond // after a look at a task whose shard had no owner for a moment
)

func notFound(id string) error {
	return fault.New(fault.NotFound, "task", tenant.Bare(id), "no such task")
}

// load folds the journal of a task by its whole id; it wakes nothing.
func (s *Service) load(ctx context.Context, id string) (*task.Record, error) {
	r, seq, err := s.o.System.Tasks.Load(cluster.Reader{Context: ctx, Router: s.o.System.Router}, id)
	if err != nil {
		return nil, err
	}
	if seq == 0 || r.State == task.None {
		return nil, notFound(id)
	}
	return &r, nil
}

// Get returns a task as its journal has it.
func (s *Service) Get(ctx context.Context, id string) (*task.Record, error) {
	return s.load(ctx, tenant.Own(ctx, id))
}

// Final tells whether a task, by its whole id, is final.
func (s *Service) Final(ctx context.Context, id string) (bool, error) {
	r, err := s.load(ctx, id)
	return err == nil && r.State.Final(), err
}

// Cancel asks the task.
func (s *Service) Cancel(ctx context.Context, id, reason string) (*task.Record, error) {
	v, err := s.o.System.Router.Ask(ctx, taskactor.Key(tenant.Own(ctx, id)), &task.Cancel{Reason: reason})
	if err != nil {
		if fault.KindOf(err) == fault.Conflict {
			if r, gerr := s.Get(ctx, id); gerr == nil {
				return r, err
			}
		}
		return nil, err
	}
	r := v.(task.Record)
	return &r, nil
}

// Delete takes a final task away, at once.
func (s *Service) Delete(ctx context.Context, id string) error {
	r, err := s.Get(ctx, id)
	if err != nil {
		return err
	}
	var marks []retention.Mark
	if r.State.Final() {
		if marks, err = s.o.Marks(ctx); err != nil {
			return err
		}
	}
	return s.forget(ctx, id, r, marks)
}

// forget deletes a task that has a record. It waits for the same as retention does: a sink that has planned to write a result must find it.
func (s *Service) forget(ctx context.Context, id string, r *task.Record, marks []retention.Mark) error {
	whole := tenant.Own(ctx, id)
	if r.State.Final() && retention.Awaited(marks, whole, s.o.System.Router.ShardOf(taskactor.Key(whole)), r.EndedAt) {
		return fault.New(fault.Conflict, "task.delete", id, "a sink has not written the result yet").WithRemedy("wait for the sink, which may be paused or failing, or delete the sink first: autoglm sink list")
	}
	return taskactor.Delete(ctx, s.o.System.Router, whole, task.Forget{Ended: r.EndedAt})
}

// Events decodes the task's rows. One row is one fact, so a version is a row.
func (s *Service) Events(ctx context.Context, id string, after uint64) ([]task.Fact, error) {
	facts, err := s.o.System.Tasks.History(cluster.Reader{Context: ctx, Router: s.o.System.Router}, tenant.Own(ctx, id), after)
	if err != nil {
		return nil, err
	}
	for i, f := range facts {
		if f.Line != nil {
			l := *f.Line
			l.Batch = tenant.Bare(l.Batch)
			facts[i].Line = &l
		}
	}
	if len(facts) == 0 {
		if _, err := s.Get(ctx, id); err != nil {
			return nil, err
		}
	}
	return facts, nil
}

// Watch follows appends to the task.
func (s *Service) Watch(ctx context.Context, id string) (<-chan struct{}, func(), error) {
	c, stop := s.o.System.Router.Watch(taskactor.Key(tenant.Own(ctx, id)))
	return c, stop, nil
}

// Complete submits a request as a task and waits for its end. When ctx ends first, a task without an id of the
// caller's is cancelled: nobody can ask for it again. One with an id goes on, for the caller comes back with it.
func (s *Service) Complete(ctx context.Context, id, endpoint string, body json.RawMessage, begun func(id string)) (*task.Record, error) {
	first := completeFirst
	spec := &task.Spec{ID: id, Endpoint: endpoint, Request: body, Priority: &first}
	res := s.Submit(ctx, []*task.Spec{spec})[0]
	var r *task.Record
	err := res.Err
	if err == nil {
		if begun != nil {
			begun(res.ID)
		}
		r, err = s.Ended(ctx, res.ID)
	}
	if err != nil && id == "" && ctx.Err() != nil { // also of a submit: it may have come through
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelWithin)
		defer cancel()
		if _, cerr := s.Cancel(late, res.ID, "the client disconnected"); cerr != nil && fault.KindOf(cerr).Retryable() {
			return nil, cerr // it may go on; the other kinds say that it is not there, or has ended
		}
	}
	return r, err
}

// Ended returns the task once it is final. That it cannot be read for a moment, as while its shard's owner changes, does
// not end the wait: the task goes on, and a caller that gave up would ask for a second one.
func (s *Service) Ended(ctx context.Context, id string) (*task.Record, error) {
	changed, stop, err := s.Watch(ctx, id)
	if err != nil {
		return nil, err
	}
	defer stop()
	for {
		r, err := s.Get(ctx, id)
		var again <-chan time.Time
		switch {
		case err == nil && r.State.Final():
			return r, nil
		case err != nil && ctx.Err() == nil && !fault.KindOf(err).Retryable():
			return nil, err
		case err != nil:
			again = time.After(lookAgain)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
			return nil, fault.New(fault.Unavailable, "task.complete", id, "the client stopped waiting: %w", context.Cause(ctx))
		}
	}
}
