package node

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// obstacles are the reasons of a waiting task that do not pass by themselves soon.
var obstacles = []string{explain.ForModel, explain.ForEngine, explain.ForPause, explain.ForQuota, explain.ForLoad}

// whyStalled returns a function that says why the lines of a batch do not run, or nil. It
// asks the nodes at most once, so it is for one request.
func (n *Node) whyStalled(ctx context.Context) func(*batch.State) *batch.Obstacle {
	s := n.svc
	nodes := sync.OnceValue(func() []explain.Node { return s.engineNodes(ctx) })
	quota := sync.OnceValue(func() explain.Quota { return s.quotaOf(ctx, tenant.From(ctx), (&task.Spec{}).PriorityOr()) })
	known := map[task.Lot]explain.Why{}
	return func(b *batch.State) *batch.Obstacle {
		for _, queue := range b.Stalled(s.now()) {
			w, ok := known[queue]
			if !ok {
				line := &task.Record{State: task.Pending, Model: cmp.Or(queue.Model, n.settings().DefaultModel(), task.AnyModel),
					Spec: &task.Spec{Endpoint: queue.Endpoint}}
				w = s.explainScene(ctx, explain.Scene{Now: s.now(), Record: line, Nodes: nodes(), Quota: quota()})
				known[queue] = w
			}
			if slices.Contains(obstacles, w.Code) {
				why := &batch.Obstacle{Code: w.Code, Text: w.Text, Params: map[string]string{"model": queue.Model}}
				if w.Until != nil {
					why.Params["until"] = w.Until.UTC().Format(time.RFC3339)
				}
				return why
			}
		}
		return nil
	}
}

// explainScene is explain.Explain, but it also knows the engines that are still downloaded or
// started, which a scene does not have.
func (s *service) explainScene(ctx context.Context, scene explain.Scene) explain.Why {
	w := explain.Explain(scene)
	if w.Code != explain.ForModel && w.Code != explain.ForEngine || scene.Record.State != task.Pending {
		return w
	}
	ctx, cancel := context.WithTimeout(ctx, factsWithin)
	defer cancel()
	all, _ := s.engineTable(ctx) // The other reason stays if the engines are not known.
	if slices.ContainsFunc(all.Engines, func(e wire.EngineEntry) bool { return isLoading(&e, scene.Record.Model) }) {
		return explain.Why{Code: explain.ForLoad, Text: "It waits for its model, which is being downloaded or loaded."}
	}
	return w
}

// isLoading reports whether an engine is loading a model that tasks with this model will get.
func isLoading(e *wire.EngineEntry, model string) bool {
	switch {
	case e.State != "loading":
		return false
	case model == task.AnyModel:
		return e.Spec.Default == nil || *e.Spec.Default
	}
	return model == e.Name || slices.Contains(slices.Concat(e.Models, e.Spec.Models, e.Spec.Aliases), model) ||
		strings.Contains(strings.ToLower(e.Spec.Path), strings.ToLower(model))
}
