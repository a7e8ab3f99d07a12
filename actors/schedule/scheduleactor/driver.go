package scheduleactor

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	passWithin = 30 * time.Second // one look at a schedule with all that follows from it
	submitMost = 100              // tasks between two reports
)

// pass does what a schedule has to do now, until there is nothing more.
func (s *Schedules) pass(owned context.Context, j *driver.Job) error {
	id := j.ID
	ctx, cancel := context.WithTimeout(owned, passWithin)
	defer cancel()
	for {
		st, version, err := s.Load(ctx, id)
		if err != nil || !st.Exists() {
			return err
		}
		r := Report{Epoch: j.Epoch, Version: version}
		if len(st.Pending) > 0 && st.Plan.Job != nil {
			return s.startJob(owned, id, &st, r) // The timer starts the next pass.
		}
		var later error
		if len(st.Pending) > 0 {
			if r.Submitted, later = s.submit(ctx, id, &st); len(r.Submitted) == 0 {
				return later
			}
		} else {
			now, busy := s.o.Now(), false
			if st.Asks(now) {
				if busy, err = s.busy(ctx, id, &st); err != nil {
					return err
				}
			}
			if r.Decision = st.Decide(now, busy); r.Decision == nil {
				return nil
			}
		}
		if _, err := s.o.Router.Ask(ctx, Key(id), r); err != nil {
			return err
		}
		if later != nil {
			return later
		}
	}
}

// submit makes the tasks that are pending, in their order, and returns those of which it is known what became: an error of theirs is for
// good. Beside them, why it could not go on.
func (s *Schedules) submit(ctx context.Context, id string, st *schedule.State) (done []schedule.Run, later error) {
	for _, r := range st.Pending[:min(len(st.Pending), submitMost)] {
		err := s.o.Submit(ctx, tenant.Beside(id, r.Task), st.Spec(&r))
		switch kind := fault.KindOf(err); {
		case err == nil:
		case kind == fault.Conflict, kind == fault.Invalid, kind == fault.TooLarge, kind == fault.Refused:
			s.o.Log.Warn("task of a schedule was refused", "schedule", id, "task_id", r.Task, "err", err)
			r.Error = task.FailureOf(id, err)
		default:
			return done, err
		}
		done = append(done, r)
	}
	return done, nil
}

// startJob starts the job of the oldest pending run, and reports the outcome. A download can take
// much longer than other passes.
func (s *Schedules) startJob(owned context.Context, id string, st *schedule.State, report Report) error {
	ctx, cancel := context.WithTimeout(tenant.With(owned, tenant.Of(id)), startWithin)
	defer cancel()
	run := st.Pending[0]
	switch created, err := s.o.Jobs.start(ctx, st.Plan, &run); {
	case err == nil:
		run.Batch = created
	case ctx.Err() != nil || fault.KindOf(err).Retryable():
		return err
	default:
		s.o.Log.Warn("job of a schedule was not started", "schedule", id, "run", run.Task, "err", err)
		run.Error = task.FailureOf(id, err)
	}
	report.Submitted = []schedule.Run{run}
	_, err := s.o.Router.Ask(ctx, Key(id), report)
	return err
}

// busy tells whether the newest task has not ended. One that is not there, because it was refused, has.
func (s *Schedules) busy(ctx context.Context, id string, st *schedule.State) (bool, error) {
	last := st.Last()
	if last == nil || last.Error != nil {
		return false, nil
	}
	ended, of := s.o.Ended, last.Task
	if last.Batch != "" {
		ended, of = s.o.Jobs.ended, last.Batch
	}
	final, err := ended(ctx, tenant.Beside(id, of))
	if fault.KindOf(err) == fault.NotFound {
		return false, nil
	}
	return !final, err
}
