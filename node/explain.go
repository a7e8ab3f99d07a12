package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// aheadMax bounds how many tasks before one are counted, in each shard and together.
const aheadMax = 1000

// Explain reads the task's journal, and asks the nodes about their engines where the task waits for one.
func (s *service) Explain(ctx context.Context, id string) (x api.Explained, err error) {
	whole := tenant.Own(ctx, id)
	facts, err := s.sys.Tasks.History(cluster.Reader{Context: ctx, Router: s.sys.Router}, whole, 0)
	if err != nil {
		return x, err
	}
	if len(facts) == 0 {
		return x, fault.New(fault.NotFound, "task", id, "no such task")
	}
	steps, r, err := explain.Story(facts)
	if err != nil {
		return x, err
	}
	newest := &facts[len(facts)-1]
	scene := explain.Scene{Now: s.now(), Record: &r, Newest: newest.Reason, Free: newest.Event == task.AttemptFailed && newest.Free, Attempts: s.attempts()}
	waits := r.State == task.Pending && (r.AtOnce || !r.NotBefore.After(scene.Now))
	if waits || r.State == task.Running {
		scene.Nodes = s.engineNodes(ctx)
	}
	if n := len(r.Attempts); n > 0 && r.State == task.Running {
		scene.Claimed = s.sys.Ahead(r.Attempts[n-1].Node, r.Boot, task.Ref{ID: whole, Attempt: r.Attempt})
	}
	if r.State == task.Running && r.Lane().IsFlow() {
		scene.Subtask = s.explainSubtask(ctx, &r)
	}
	if waits {
		scene.Ahead = s.ahead(ctx, whole, &r)
		scene.Quota = s.quotaOf(ctx, tenant.Of(whole), r.Spec.PriorityOr())
	}
	return api.Explained{Record: &r, Steps: steps, Why: s.explainScene(ctx, scene)}, nil
}

// subtaskReads bounds the search for an open subtask.
const subtaskReads = 8

// explainSubtask explains an open subtask of the newest stage, or returns nil if it finds none.
// Subtasks end roughly in their order.
func (s *service) explainSubtask(ctx context.Context, r *task.Record) *explain.Why {
	if len(r.Stages) == 0 {
		return nil
	}
	stage := r.Stages[len(r.Stages)-1]
	for i := range min(stage.Count, subtaskReads) {
		x, err := s.Explain(ctx, r.Subtasks().ID(stage.First+(stage.Ended+i)%stage.Count))
		if err == nil && !x.Record.State.Final() {
			return &x.Why
		}
	}
	return nil
}

// quotaOf says what the tenant of a waiting task may have, and has.
func (s *service) quotaOf(ctx context.Context, whose string, priority int) (q explain.Quota) {
	terms, ok := s.sys.Quota.Terms(whose)
	if !ok {
		return q
	}
	q.May, q.Hold = terms.Hard.Running, s.hold(ctx, whose)
	rest := quota.Terms{Hard: quota.Limits{TokensPerMinute: terms.Hard.TokensPerMinute}}
	for _, c := range terms.Classes {
		if c.Has(priority) {
			rest.Classes = append(rest.Classes, c)
		}
	}
	if rest.Hard.TokensPerMinute > 0 || len(rest.Classes) > 0 {
		q.Other = rest.String()
	}
	if t, err := s.Tally(ctx); err == nil {
		q.Running = int(t.Of(whose)[task.Running])
	}
	return q
}

// engineNodes asks the living nodes for their engines, within factsWithin.
func (s *service) engineNodes(ctx context.Context) (nodes []explain.Node) {
	alive := s.sys.Router.Alive()
	told := s.ask(ctx, alive)
	for _, p := range alive {
		t := told[p.Name]
		n := explain.Node{Name: cmp.Or(p.Name, s.id), Boot: p.Boot, Silent: t.err != nil}
		for _, e := range t.Engines {
			if !seesCluster(ctx) && e.Reason != "" { // it may have addresses
				e.Reason = "the operator sees why"
			}
			n.Engines = append(n.Engines, explain.Engine{Name: e.Name, Models: e.Models, Endpoints: e.Endpoints, Named: e.Named, Aliases: e.Aliases, Healthy: e.Healthy, Reason: e.Reason,
				Limit: e.Limit, InFlight: e.InFlight, Paused: e.Paused, Refuses: e.Refuses, Unloaded: unloadedOf(e.OnDemand)})
		}
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b explain.Node) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// unloadedOf returns nil for an engine that takes tasks now.
func unloadedOf(d *wire.OnDemand) *explain.Unloaded {
	if d == nil || d.State == "loaded" {
		return nil
	}
	return &explain.Unloaded{Text: d.Text, Wait: time.Duration(d.Wait * float64(time.Second))}
}

// ahead counts what is before a task in its queue, in all shards: engines take from each of them. Of other tenants' tasks only the
// operator hears.
func (s *service) ahead(ctx context.Context, id string, r *task.Record) explain.Waiting {
	ctx, cancel := context.WithTimeout(ctx, factsWithin)
	defer cancel()
	whose := tenant.Of(id)
	w := explain.Waiting{Known: true, Own: whose != tenant.Default || !forOperator(ctx)}
	ranges := taskactor.Before(r, id, s.now())
	var mu sync.Mutex
	var wg sync.WaitGroup
	for shard := range s.store.Shards() {
		wg.Go(func() {
			n, more := 0, false
			for _, k := range ranges {
				p, err := s.sys.Router.Scan(ctx, shard, taskactor.IndexReady, k[0], k[1], aheadMax-n)
				for _, row := range p.Rows {
					if k, ok := taskactor.ParseReadyKey(row.Key); ok && k.ID != id && (!w.Own || tenant.Of(k.ID) == whose) {
						n++
					}
				}
				if err != nil || !p.Ended {
					more = true
					break
				}
			}
			mu.Lock()
			defer mu.Unlock()
			w.Count, w.More = w.Count+n, w.More || more
		})
	}
	wg.Wait()
	if w.Count > aheadMax {
		w.Count, w.More = aheadMax, true
	}
	return w
}
