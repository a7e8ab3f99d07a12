package engines

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	Op            = "node.engines"
	enginesWithin = 5 * time.Second // for an answer: what takes longer goes on there by itself
	allNodes      = "all"
)

// list shows the table.
func (t *Table) list() []wire.EngineEntry {
	pace := map[string]float64{}
	draining := map[string]bool{}
	for _, e := range t.sys.Engines() {
		pace[e.Name], draining[e.Name] = e.Pace.At(t.o.Now()), e.Draining
	}
	states := t.states()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tidy()
	out := make([]wire.EngineEntry, 0, len(t.entries))
	for _, e := range t.entries {
		x := e.shown(t, states)
		for _, g := range x.Engines {
			x.Pace += pace[g.Name]
			if draining[g.Name] {
				x.State = "draining"
			}
		}
		out = append(out, x)
	}
	return out
}

// shown is an entry as the API has it. Under mu.
func (e *entry) shown(t *Table, states map[string]status.EngineStatus) wire.EngineEntry {
	x := wire.EngineEntry{Node: t.node, Name: e.name, Source: "loaded", Version: e.version, Spec: config.ShownSpec(&e.cfg), Models: []string{}, Engines: []wire.Engine{}, Change: e.change, State: "down"}
	why := []string{}
	if e.configured {
		x.Source = "configuration"
	}
	if e.canary != nil {
		engines := []wire.Engine{}
		for _, m := range e.canary.live.engines {
			s := states[m.Name()]
			engines = append(engines, status.EngineOf(s))
			if s.Reason != "" && !s.Healthy {
				why = append(why, fmt.Sprintf("version %d: %s", e.canary.version, s.Reason))
			}
		}
		x.Canary = e.canary.shown(engines, tallyOf(e.live.names(), states))
	}
	if e.former != nil {
		x.Former = &wire.FormerEngine{Version: e.former.version, Spec: config.ShownSpec(&e.former.cfg), Loaded: e.former.live != nil, Until: e.former.until}
	}
	switch {
	case e.live != nil:
		for _, m := range e.live.engines {
			s := states[m.Name()]
			x.Busy += s.InFlight
			if s.Healthy {
				x.State = healthyState(s.OnDemand)
			} else if s.Reason != "" {
				why = append(why, s.Reason)
			}
			for _, model := range s.Models {
				if !slices.Contains(x.Models, model) {
					x.Models = append(x.Models, model)
				}
			}
			x.Engines = append(x.Engines, status.EngineOf(s))
		}
	case e.change != nil && e.change.State == changeRuns:
		x.State = "loading"
	default:
		x.State = "failed"
	}
	x.Default = new(e.byDefault(t.o.Settings().DefaultModel(), x.Models))
	if e.note != "" {
		why = append(why, e.note)
	}
	x.Reason = strings.Join(why, "; ")
	return x
}

// healthyState is the state of an entry whose engine has no fault.
func healthyState(d *wire.OnDemand) string {
	switch {
	case d == nil || d.State == "loaded":
		return "ready"
	case d.State == "unloading":
		return "draining"
	}
	return d.State
}

// engineAsk is what one node asks of another's table.
type engineAsk struct {
	Do   string          `json:"do"` // list, load, swap, promote, rollback, unload
	Name string          `json:"name,omitempty"`
	Spec wire.EngineSpec `json:"spec,omitzero"`
	// Percent is a canary's part of the work.
	Percent int `json:"percent,omitempty"`
}

// here does it on this node.
func (t *Table) here(q engineAsk) ([]wire.EngineEntry, error) {
	var e *entry
	var err error
	switch q.Do {
	case "list":
		return t.list(), nil
	case "load":
		e, err = t.load(q.Name, q.Spec)
	case "swap":
		e, err = t.swap(q.Name, q.Spec, q.Percent, formerKept)
	case "promote":
		e, err = t.promote(q.Name, q.Percent)
	case "rollback":
		e, err = t.rollback(q.Name, formerKept)
	case "unload":
		e, err = t.unload(q.Name)
	default:
		err = fault.New(fault.Invalid, Op, q.Do, "is not supported by this node's version").WithRemedy("upgrade the node")
	}
	if err != nil {
		return nil, err
	}
	all := slices.DeleteFunc(t.list(), func(x wire.EngineEntry) bool { return x.Name != e.name })
	if len(all) == 0 { // an unload that took no time
		t.mu.Lock()
		defer t.mu.Unlock()
		all = append(all, e.shown(t, nil))
	}
	return all, nil
}

func (t *Table) Serve(_ context.Context, from string, body []byte) ([]byte, error) {
	var q engineAsk
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fault.New(fault.Invalid, Op, from, "%w", err)
	}
	all, err := t.here(q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// ask sends a request to the tables of some nodes.
func (t *Table) ask(ctx context.Context, peers []cluster.Peer, q engineAsk) iter.Seq[cluster.NodeReply[[]wire.EngineEntry]] {
	return cluster.AskAll(ctx, t.sys.Router, peers, Op, q, func() ([]wire.EngineEntry, error) { return t.here(q) })
}

// EngineTable shows the engines of all nodes.
func (t *Table) EngineTable(ctx context.Context) (wire.Engines, error) {
	all, err := t.everywhere(ctx, engineAsk{Do: "list"})
	fitting, _ := hub.Recommend(process.AvailableMemory())
	for _, r := range fitting {
		if !r.Embeds {
			all.Recommended = append(all.Recommended, wire.RecommendedModel{Reference: r.Reference, Bytes: r.Bytes, Tested: r.Tested})
		}
	}
	return all, err
}

// ChangeEngine begins a change, on one node or on all: those that have the engine, but for load.
func (t *Table) ChangeEngine(ctx context.Context, node, do, name string, spec wire.EngineSpec, percent int) (wire.Engines, error) {
	q := engineAsk{do, name, spec, percent}
	if spec.OnDemand { // An older node would ignore the setting, and load the model for good.
		older := slices.DeleteFunc(t.o.Older(), func(name string) bool { return node != allNodes && node != name })
		if len(older) > 0 {
			return wire.Engines{}, fault.New(fault.Conflict, "node.engines", "on_demand", "is not supported by these nodes: %s",
				strings.Join(older, ", ")).WithRemedy("upgrade them first, or name another node with --node")
		}
	}
	if node == allNodes {
		return t.everywhere(ctx, q)
	}
	if node == "" {
		node = t.node
	}
	ctx, cancel := context.WithTimeout(ctx, enginesWithin)
	defer cancel()
	named := slices.DeleteFunc(slices.Clone(t.sys.Router.Alive()), func(p cluster.Peer) bool { return p.Name != node })
	replies := slices.Collect(t.ask(ctx, named, q))
	if len(replies) == 0 {
		return wire.Engines{}, fault.New(fault.NotFound, "node.engines", node, "no running node has this name").
			WithRemedy("run autoglm cluster status for a list of nodes")
	}
	return wire.Engines{Engines: replies[0].Value}, replies[0].Err
}

func (t *Table) everywhere(ctx context.Context, q engineAsk) (wire.Engines, error) {
	ctx, cancel := context.WithTimeout(ctx, enginesWithin)
	defer cancel()
	out := wire.Engines{Engines: []wire.EngineEntry{}, Silent: map[string]string{}}
	var first error
	for r := range t.ask(ctx, t.sys.Router.Alive(), q) {
		if r.Err != nil {
			out.Silent[r.Node] = fault.Shown(r.Err)
			if first == nil || fault.KindOf(first) == fault.NotFound {
				first = r.Err
			}
		}
		out.Engines = append(out.Engines, r.Value...)
	}
	slices.SortStableFunc(out.Engines, func(a, b wire.EngineEntry) int { return strings.Compare(a.Node, b.Node) })
	if len(out.Engines) > 0 || q.Do == "list" {
		return out, nil
	}
	return out, first // nobody did it
}

// engineStatus shows an inference actor's state as the API does.
func engineStatus(e engine.EngineState, child process.Status) status.EngineStatus {
	mean := 0.0
	if e.Answered > 0 {
		mean = e.Took.Seconds() / float64(e.Answered)
	}
	return status.EngineStatus{Name: e.Name, Models: e.Models, Endpoints: e.Endpoints, Named: e.Named,
		Healthy: e.Healthy, Reason: e.Reason, Limit: e.Limit, InFlight: e.InFlight, Ahead: e.Ahead, Paused: e.Paused,
		Answered: e.Answered, Failed: e.Failed, Mean: mean, Restarts: child.Restarts, Limits: child.Limits, Circuit: e.Circuit.String(), Refuses: e.Refuses, Aliases: e.Aliases}
}
