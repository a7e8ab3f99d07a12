package engines

import (
	"context"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// single refuses a change that would make a second canary. Under mu.
func (e *entry) single() error {
	if e.canary == nil {
		return nil
	}
	return fault.New(fault.Conflict, "node.engines", e.name, "version %d is already a canary with %d %% of the work", e.canary.version, e.canary.percent).
		WithRemedy("complete that first: autoglm model promote %s, or autoglm model rollback %s", e.name, e.name)
}

// try begins to give a part of an entry's work to another model. Under mu.
func (t *Table) try(e *entry, cfg config.EngineConfig, percent int) (*entry, error) {
	if e.live == nil {
		return nil, fault.New(fault.Conflict, "node.engines", e.name, "the engine does not work, so a canary cannot be compared with it").WithRemedy("replace it without --canary")
	}
	return e, t.begin(e, "canary", func(ctx context.Context) error {
		version := t.next(e)
		m, err := t.comeUp(ctx, e, &cfg, version)
		if err == nil {
			if err = t.comparable(ctx, e, m); err != nil {
				m.stop()
			}
		}
		if err != nil {
			return err
		}
		states := t.states()
		t.mu.Lock()
		c := &canary{cfg: cfg, version: version, live: m, percent: percent, since: t.o.Now(), before: tallyOf(e.live.names(), states)}
		p := c.part(e.live)
		t.mu.Unlock()
		t.sys.SetPart(p) // before it can take anything
		if err := t.add(m); err != nil {
			t.lift(m)
			m.stop()
			return err
		}
		t.mu.Lock()
		e.canary, e.newest = c, version
		t.mu.Unlock()
		return t.changed()
	})
}

// comparable refuses a canary that serves nothing of what the one beside it does: no task would come to it.
func (t *Table) comparable(ctx context.Context, e *entry, m *instance) error {
	t.mu.Lock()
	old := t.modelsOf(e.live)
	t.mu.Unlock()
	var mine []string
	for _, x := range m.engines {
		all, err := x.Models(ctx)
		if err != nil {
			return err
		}
		mine = append(mine, all...)
	}
	if len(lostModels(old, mine)) < len(old) || len(old) == 0 || slices.Contains(old, "*") {
		return nil
	}
	slices.Sort(mine)
	return fault.New(fault.Invalid, "node.engines", "", "the new model serves %s, but the old one serves %s: the new model would get no tasks", strings.Join(slices.Compact(mine), ", "), strings.Join(old, ", ")).
		WithRemedy("use the same name for the new model: --alias %s", old[0])
}

// modelsOf is what an engine that takes work serves, sorted.
func (t *Table) modelsOf(m *instance) (all []string) {
	names := m.names()
	for _, s := range t.sys.Engines() {
		if slices.Contains(names, s.Name) {
			all = append(all, s.Models...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// nobodyServes is which of some models, task.AnyModel among them, no engine of this node serves but some.
func (t *Table) nobodyServes(models []string, but ...string) (lost []string) {
	all := slices.DeleteFunc(t.sys.Engines(), func(s engine.EngineState) bool { return slices.Contains(but, s.Name) })
	for _, m := range models {
		if m != "*" && !slices.ContainsFunc(all, func(s engine.EngineState) bool { return taskservice.ServingOf(s).Takes(m) }) {
			lost = append(lost, m)
		}
	}
	return lost
}

// lostModels is which of the old models are not among the new ones.
func lostModels(old, now []string) (lost []string) {
	for _, m := range old {
		if m != "*" && !slices.Contains(now, m) && !slices.Contains(now, "*") {
			lost = append(lost, m)
		}
	}
	return lost
}

// promote begins to give a canary another part of the work, or with 0 the place of the one before.
func (t *Table) promote(name string, percent int) (*entry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.find(name)
	if err != nil {
		return nil, err
	}
	c := e.canary
	if c == nil {
		return nil, fault.New(fault.Conflict, "node.engines", e.name, "there is no canary on node %s", t.node).WithRemedy("start one with autoglm model swap %s --canary PERCENT", e.name)
	}
	return e, t.begin(e, "promote", func(ctx context.Context) error {
		if percent == 0 || percent > c.percent { // less is for one that does badly
			if err := t.works(ctx, c.live); err != nil {
				return fault.New(fault.Unavailable, "node.engines", "", "version %d: %w", c.version, err).
					WithRemedy("correct the problem and promote it again, or remove it: autoglm model rollback %s", e.name)
			}
		}
		if percent > 0 {
			t.mu.Lock()
			c.percent = percent
			p := c.part(e.live)
			t.mu.Unlock()
			t.sys.SetPart(p)
			return nil
		}
		t.mu.Lock()
		e.canary = nil
		t.mu.Unlock()
		t.lift(c.live)
		return t.follow(e, c.cfg, c.live, c.version, formerKept)
	})
}

// withdraw takes a canary away: it gets nothing from now on, and what it runs ends.
func (t *Table) withdraw(e *entry) error {
	t.mu.Lock()
	c := e.canary
	t.mu.Unlock()
	t.remove(c.live)
	t.lift(c.live)
	c.live.stop()
	t.mu.Lock()
	e.canary = nil
	t.mu.Unlock()
	return t.changed()
}

// part is what it may have of the work, beside the engine's own model.
func (c *canary) part(of *instance) dispatch.Part {
	return dispatch.Part{Engines: c.live.names(), Of: of.names(), Percent: c.percent}
}

// lift lets an engine have whatever there is.
func (t *Table) lift(m *instance) { t.sys.SetPart(dispatch.Part{Engines: m.names(), Percent: 100}) }

// names are those of its engines.
func (m *instance) names() (all []string) {
	for _, e := range m.engines {
		all = append(all, e.Name())
	}
	return all
}

// shown is a canary as the API has it. Under mu.
func (c *canary) shown(engines []wire.Engine, beside wire.EngineTally) *wire.CanaryEngine {
	beside = since(c.before, beside)
	return &wire.CanaryEngine{Version: c.version, Percent: c.percent, Spec: config.ShownSpec(&c.cfg), Since: c.since, Engines: engines, Beside: &beside}
}

// tallyOf adds up what some engines did.
func tallyOf(names []string, states map[string]status.EngineStatus) (all wire.EngineTally) {
	seconds := 0.0
	for _, name := range names {
		s := states[name]
		all.Answered, all.Failed, seconds = all.Answered+s.Answered, all.Failed+s.Failed, seconds+s.Mean*float64(s.Answered)
	}
	all.Mean = seconds / float64(max(all.Answered, 1))
	return all
}

// since is what was done between two tallies of the same engines. An empty one is of engines that are not known, and is no less than the first.
func since(before, now wire.EngineTally) (t wire.EngineTally) {
	if now.Answered < before.Answered || now.Failed < before.Failed {
		return t
	}
	t.Answered, t.Failed = now.Answered-before.Answered, now.Failed-before.Failed
	if t.Answered > 0 {
		t.Mean = max(0, now.Mean*float64(now.Answered)-before.Mean*float64(before.Answered)) / float64(t.Answered)
	}
	return t
}
