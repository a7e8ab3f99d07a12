package actors

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/hedge"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Some of Options can change while a System runs. Each part that reads such a value has it behind one atomic pointer, and a Set method that replaces it:
//
//	Set… ─► atomic pointer ─► read once for each decision
//
// So a decision never sees half a change, and no reader waits. What is under way keeps what it began with.

// SetScheduling replaces Window, Fair, Rules and Hedge. On an error nothing changes.
func (s *System) SetScheduling(w dispatch.Window, f fair.Policy, r dispatch.Rules, h hedge.Rule) error {
	if err := w.Validate(); err != nil {
		return err
	}
	if err := s.board.SetRule(h); err != nil {
		return err
	}
	s.tuning.Store(s.tuned(w, f, r, h))
	s.sys.Root.Send(s.dispatcher, dispatch.Again{})
	return nil
}

// tuned is what the dispatcher decides by. The weight that a tenant's quota names has precedence.
func (s *System) tuned(w dispatch.Window, f fair.Policy, r dispatch.Rules, h hedge.Rule) *dispatch.Tuning {
	own := f.Weight
	f.Weight = func(tenant string) float64 {
		if w, ok := s.Quota.Weight(tenant); ok {
			return w
		}
		if own == nil {
			return 1
		}
		return own(tenant)
	}
	return &dispatch.Tuning{Window: w, Fair: f, Rules: r, Hedge: h != (hedge.Rule{})}
}

// SetPolicy replaces Policy.
func (s *System) SetPolicy(p taskactor.Policy) { s.tasks.SetPolicy(s.hooked(p)) }

// hooked is a policy that tells this system of tasks that end.
func (s *System) hooked(p taskactor.Policy) taskactor.Policy {
	p.Abort, p.Tracer, p.Log = s.remote.Abort, s.opt.Tracer, s.opt.Log
	p.Ended = func(id string, r task.Record) {
		if r.Parent != nil {
			return
		}
		s.opt.Meter.Tenants.Finished(tenant.Of(id), r.State.String())
		s.opt.Meter.History.Ended(endedOf(id, &r))
	}
	return p
}

// ResizeEngine replaces Concurrency, at least 1, and Spare of an engine. Without an engine of this name it does nothing.
func (s *System) ResizeEngine(name string, concurrency, spare int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.engines {
		if st := r.status.Get(); st.Name == name {
			s.sys.Root.Send(r.pid, engine.Resize{Concurrency: concurrency, Spare: spare})
		}
	}
}

// SetIdleAfter replaces IdleAfter.
func (s *System) SetIdleAfter(d time.Duration) { s.Shards.SetIdleAfter(d) }
