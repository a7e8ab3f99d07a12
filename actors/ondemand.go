package actors

import (
	"context"
	"maps"
	"slices"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/queue"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// ResumeEngines lets suspended engines take tasks.
func (s *System) ResumeEngines(names []string) {
	for _, r := range s.named(names) {
		s.sys.Root.Send(r.pid, engine.Resume{})
	}
}

// SuspendEngines makes engines take no more tasks, and returns when they have no request any more.
// Once hurry is closed, claimed tasks that have not started go back, at no cost of a try.
func (s *System) SuspendEngines(ctx context.Context, names []string, hurry <-chan struct{}) error {
	all := s.named(names)
	drained := make([]chan struct{}, len(all))
	for i, r := range all {
		drained[i] = make(chan struct{})
		s.sys.Root.Send(r.pid, engine.Suspend{Drained: drained[i]})
	}
	for i := 0; i < len(all); {
		select {
		case <-drained[i]:
			i++
		case <-all[i].idle: // It was removed meanwhile.
			i++
		case <-hurry:
			hurry = nil
			for _, r := range all {
				s.sys.Root.Send(r.pid, engine.Hurry{})
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (s *System) named(names []string) []*running {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.engines), func(r *running) bool { return !slices.Contains(names, r.status.Get().Name) })
}

// Backlog returns what waits for some offers in the shards of this node, all tenants together.
func (s *System) Backlog(offers []string) []queue.Backlog {
	sums := map[taskactor.QueueName]queue.Backlog{}
	for _, q := range s.openQueues() {
		all, err := q.Backlog(func(name string) bool { return task.Serves(offers, name) })
		if err != nil { // The shard may be closing.
			s.opt.Log.Debug("backlog of a shard cannot be read", "shard", q.Shard(), "err", err)
		}
		for _, b := range all {
			key := task.SplitQueue(b.Name.Model)
			key.Tenant = tenant.Default
			b.Name.Model = task.QueueOf(key)
			sums[b.Name] = queue.Backlog{Name: b.Name, Waiting: sums[b.Name].Waiting + b.Waiting, Age: max(sums[b.Name].Age, b.Age)}
		}
	}
	return slices.Collect(maps.Values(sums))
}
