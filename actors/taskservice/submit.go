package taskservice

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/google/uuid"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// entry is a task that is being submitted.
type entry struct {
	id      string // whole
	m       *task.Submit
	warning string
	out     *Submitted
}

// Traced is a task with the trace that it belongs to. Without one, it belongs to that of the context.
type Traced struct {
	*task.Spec
	Trace trace.Parent
	State trace.State
}

// Submit checks tasks of clients and makes them durable. Once the tenant's quota has no room for one, no new one after it is taken.
func (s *Service) Submit(ctx context.Context, specs []*task.Spec) []Submitted {
	all := make([]Traced, len(specs))
	for i, spec := range specs {
		all[i].Spec = spec
	}
	return s.SubmitTraced(ctx, all)
}

// SubmitTraced is Submit for tasks that belong to traces of their own, like those of messages.
func (s *Service) SubmitTraced(ctx context.Context, specs []Traced) []Submitted {
	out := make([]Submitted, len(specs))
	accepted := make([]entry, 0, len(specs))
	var refused []entry // by the quota, with ids that clients gave
	check, effort := s.checker(ctx), task.Effort{Left: task.RequestWork}
	quotas, whose, admitted := s.o.System.Quota.Together(), tenant.From(ctx), 0
	var full error // of the first that the quota had no room for
	for i, traced := range specs {
		spec := traced.Spec
		given := spec.ID != ""
		if !given {
			id, err := uuid.NewV7()
			if err != nil {
				out[i].Err = fault.New(fault.Unavailable, "task.submit", "", "no id could be generated: %w", err)
				continue
			}
			spec.ID = id.String()
		}
		out[i].ID = spec.ID
		e := entry{id: tenant.Own(ctx, spec.ID), m: &task.Submit{Spec: spec, Model: spec.ModelOr(s.settings.Load().DefaultModel), Trace: string(traced.Trace), TraceState: string(traced.State)}, out: &out[i]}
		err := s.validate(ctx, spec, &effort)
		if err == nil {
			err = s.mayBegin(ctx, spec, given, check)
		}
		if err == nil {
			if err = full; err == nil { // else it stands behind one that had no room, and none goes before that
				err = s.admit(ctx, quotas, whose, spec)
				if f, ok := errors.AsType[*quota.Full](err); ok && f.Waits { // where none waits, those of another class may have room
					full = err
				}
			}
			if err != nil && given { // a repeat costs nothing
				refused = append(refused, e)
			}
		}
		if out[i].Err = err; err != nil {
			continue
		}
		e.warning = check.warning(e.m.Model, spec)
		accepted = append(accepted, e)
		admitted += spec.Bytes()
	}
	existed, fresh, bytes := s.create(ctx, accepted)
	s.o.System.Quota.Settled(whose, len(accepted), fresh, admitted, bytes)
	s.repeats(ctx, refused)
	if existed {
		s.fill(ctx, specs, out)
	}
	return out
}

const endedLinesMax = 256 // lines with an outcome that are submitted at once

// SubmitLines makes tasks of the lines of batches, which checked them when they were created. They belong to whom their batch does.
func (s *Service) SubmitLines(ctx context.Context, lines []*task.Submit) []error {
	out, all := make([]Submitted, len(lines)), make([]entry, 0, len(lines))
	var ended errgroup.Group
	ended.SetLimit(endedLinesMax)
	for i, m := range lines {
		m.Model = m.Spec.ModelOr(s.settings.Load().DefaultModel)
		e := entry{id: tenant.Beside(m.Line.Batch, m.Spec.ID), m: m, out: &out[i]}
		if m.Outcome == nil {
			all = append(all, e)
			continue
		}
		// A task that ends at once needs its actor. Only the shard's owner can give it a time that
		// is not behind the cursors of sinks and result streams.
		ended.Go(func() error {
			if s.resubmit(ctx, &e); e.out.Err == nil && !e.out.Existed {
				s.countAccepted(tenant.Of(e.id), 1)
			}
			return nil
		})
	}
	s.create(ctx, all)
	_ = ended.Wait() // The errors are in out.
	errs := make([]error, len(lines))
	for i := range out {
		errs[i] = out[i].Err
	}
	return errs
}

// SubmitScheduled makes a task of a schedule, which checked it when it was created. id is the whole one. An engine that is away at night is waited for.
func (s *Service) SubmitScheduled(ctx context.Context, id string, spec *task.Spec) error {
	whose := tenant.Of(id)
	if err := s.admit(ctx, s.o.System.Quota, whose, spec); err != nil {
		return err // it is tried again
	}
	var out Submitted
	_, fresh, bytes := s.create(ctx, []entry{{id: id, m: &task.Submit{Spec: spec, Model: spec.ModelOr(s.settings.Load().DefaultModel)}, out: &out}})
	s.o.System.Quota.Settled(whose, 1, fresh, spec.Bytes(), bytes)
	return out.Err
}

// admission is a quotaactor.Desk, or one for many tasks of a request.
type admission interface {
	Admit(ctx context.Context, tenant string, priority, n, bytes int) error
}

func (s *Service) admit(ctx context.Context, a admission, whose string, spec *task.Spec) error {
	err := a.Admit(ctx, whose, spec.PriorityOr(), 1, spec.Bytes())
	s.Limited(whose, err)
	return err
}

// Limited logs when a tenant reaches a limit of its quota, and when it is below again. err is what the quota said to something new.
func (s *Service) Limited(whose string, err error) { s.limits.heard(s.o.Now(), whose, err) }

// create appends the first rows of tasks in as few proposals as there are shards. Only a task whose id exists wakes its actor, to tell a repeat
// from a conflict. It returns whether there was one, and how many tasks and bytes are new.
func (s *Service) create(ctx context.Context, all []entry) (existed bool, fresh, bytes int) {
	writes, at := make([]persistence.Write, 0, len(all)), make([]*entry, 0, len(all))
	for i := range all {
		e := &all[i]
		e.out.ID = e.m.Spec.ID
		if e.m.Trace == "" {
			e.m.Trace, e.m.TraceState, e.m.Baggage = string(trace.From(ctx)), string(trace.StateFrom(ctx)), string(trace.BaggageFrom(ctx))
		}
		_, w, err := s.o.System.Tasks.First(e.id, e.m, s.o.Now)
		if err != nil {
			e.out.Err = err
			continue
		}
		writes, at = append(writes, w), append(at, e)
	}
	accepted := map[string]int{} // by tenant
	for n, err := range s.o.System.Router.Create(ctx, writes) {
		e := at[n]
		switch {
		case err == nil:
			e.out.Version, e.out.State = 1, task.Pending
			if e.m.Parent == nil {
				accepted[tenant.Of(e.id)]++
			}
			fresh++
			bytes += e.m.Spec.Bytes()
		case fault.KindOf(err) == fault.Conflict:
			existed = true
			s.resubmit(ctx, e)
		default:
			e.out.Err = err
		}
		if e.out.State == task.Pending {
			e.out.Warning = e.warning
		}
	}
	for name, n := range accepted {
		s.countAccepted(name, n)
	}
	return existed, fresh, bytes
}

func (s *Service) countAccepted(tenantName string, tasks int) {
	s.o.System.Tenants().Accepted(tenantName, tasks)
	s.o.System.History().Submitted(tenantName, tasks)
}

// resubmit asks a task that exists whether it is the same.
func (s *Service) resubmit(ctx context.Context, e *entry) {
	v, err := s.o.System.Router.Ask(ctx, taskactor.Key(e.id), e.m)
	*e.out = Submitted{ID: e.m.Spec.ID, Err: err}
	if a, ok := v.(task.Accepted); ok {
		e.out.Version, e.out.State, e.out.Existed = a.Version, a.State, a.Existed
	}
}

// repeatsWithin bounds the look at tasks that a quota refused: while a shard does not answer, it is not known whether one of its is there already, and it stays refused.
const repeatsWithin = 2 * time.Second

// repeats answers those of the refused that are there already as any repeat: they cost nothing. Shards are asked side by side, so that one that does not answer holds up its own alone.
func (s *Service) repeats(ctx context.Context, refused []entry) {
	if len(refused) == 0 {
		return
	}
	look, cancel := context.WithTimeout(ctx, repeatsWithin)
	defer cancel()
	shards := map[int][]*entry{}
	for i := range refused {
		shard := s.o.System.Router.ShardOf(taskactor.Key(refused[i].id))
		shards[shard] = append(shards[shard], &refused[i])
	}
	var wg sync.WaitGroup
	for _, its := range shards {
		wg.Go(func() {
			for _, e := range its {
				if _, err := s.load(look, e.id); err == nil {
					s.resubmit(ctx, e)
				}
			}
		})
	}
	wg.Wait()
}

// fill submits again what the tenant's quota had no room for, where some before it were there already and gave theirs back. What is left then is new, so once is enough.
func (s *Service) fill(ctx context.Context, specs []Traced, out []Submitted) {
	var at []int
	var left []Traced
	for i := range out {
		if _, ok := errors.AsType[*quota.Full](out[i].Err); ok {
			at, left = append(at, i), append(left, specs[i])
		}
	}
	if len(left) == 0 {
		return
	}
	for k, r := range s.SubmitTraced(ctx, left) {
		out[at[k]] = r
	}
}
