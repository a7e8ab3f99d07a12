package engines

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// load begins to load an engine. One that did not come up may be loaded again.
func (t *Table) load(name string, s wire.EngineSpec) (*entry, error) {
	cfg, err := config.EngineOf(name, s)
	if err == nil {
		err = t.mayStart(&cfg)
	}
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tidy()
	i := slices.IndexFunc(t.entries, func(e *entry) bool { return e.name == name })
	switch {
	case i >= 0 && (t.entries[i].live != nil || t.entries[i].configured):
		return nil, fault.New(fault.Conflict, "node.engines", name, "node %s already has an engine with this name", t.node).WithRemedy("replace its model with autoglm model swap, or use another name")
	case i < 0 && len(t.entries) >= enginesMax:
		return nil, fault.New(fault.Overloaded, "node.engines", name, "node %s has %d engines, which is the maximum", t.node, enginesMax)
	case i < 0:
		t.entries = append(t.entries, &entry{name: name})
		i = len(t.entries) - 1
	}
	e := t.entries[i]
	if err := t.begin(e, "load", func(ctx context.Context) error { return t.doLoad(ctx, e, cfg) }); err != nil {
		return nil, err
	}
	e.cfg = cfg
	return e, nil
}

func (t *Table) doLoad(ctx context.Context, e *entry, cfg config.EngineConfig) error {
	m, err := t.comeUp(ctx, e, &cfg, 1)
	if err != nil {
		return err
	}
	t.joining.Lock()
	defer t.joining.Unlock()
	t.mu.Lock()
	t.settle(e, &cfg, m)
	t.mu.Unlock()
	if err := t.add(m); err != nil {
		m.stop()
		return err
	}
	t.mu.Lock()
	e.cfg, e.live, e.version, e.newest = cfg, m, 1, 1
	t.forget(e)
	t.mu.Unlock()
	return t.changed()
}

// swap begins to put another model in an engine's place, or, with a percent, beside it.
func (t *Table) swap(name string, more wire.EngineSpec, percent int, keep time.Duration) (*entry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.find(name)
	if err != nil {
		return nil, err
	}
	if err := e.single(); err != nil {
		return nil, err
	}
	if more.Default != nil && *more.Default != e.cfg.TakesUnnamed() {
		return nil, fault.New(fault.Invalid, "node.engines", "default", "cannot be changed when you replace a model").
			WithRemedy("unload %s and load it again with --default=%t", e.name, *more.Default)
	}
	old := config.SpecOf(&e.cfg)
	if len(old.Models) == 0 && e.live != nil && (e.cfg.URL == config.EngineEmbedded || e.live.hubName != "") { // under the name that it has
		old.Models = e.live.ids()
	}
	if path := t.o.Config.ModelPath(&e.cfg); path != e.cfg.Path { // the engine runs model.path, which stays unless the swap names a model
		if old.Path, old.URL = path, ""; !config.IsHubName(path) {
			old.Path, _ = filepath.Abs(path) // EngineOf refuses the empty path of an error
		}
	}
	cfg, err := config.EngineOf(e.name, config.MergeSpecs(old, more))
	if err == nil {
		err = t.mayStart(&cfg)
	}
	if err != nil {
		return nil, err
	}
	cfg.Timeout = e.cfg.Timeout
	if percent > 0 && cfg.OnDemand {
		return nil, fault.New(fault.Invalid, "node.engines", e.name, "an on-demand engine cannot have a canary").
			WithRemedy("replace its model without --canary; autoglm model rollback reverses that")
	}
	if percent > 0 {
		return t.try(e, cfg, percent)
	}
	return e, t.begin(e, "swap", func(ctx context.Context) error { return t.replace(ctx, e, cfg, nil, 0, keep) })
}

// rollback begins to bring the former model back.
func (t *Table) rollback(name string, keep time.Duration) (*entry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.find(name)
	if err != nil {
		return nil, err
	}
	if e.canary != nil {
		return e, t.begin(e, "rollback", func(context.Context) error { return t.withdraw(e) })
	}
	f := e.former
	if f == nil {
		return nil, fault.New(fault.Conflict, "node.engines", e.name, "the engine has no previous model on node %s", t.node).WithRemedy("name a file: autoglm model swap %s --path FILE.gguf", e.name)
	}
	return e, t.begin(e, "rollback", func(ctx context.Context) error {
		t.mu.Lock()
		m := f.live
		t.mu.Unlock()
		var err error
		if m != nil {
			err = t.works(ctx, m)
		}
		t.mu.Lock()
		m = f.live // it may end until now, and is loaded again then
		if m != nil && err != nil {
			t.mu.Unlock()
			return fault.New(fault.Unavailable, "node.engines", "", "version %d: %w", f.version, err).
				WithRemedy("correct the problem and repeat the rollback, or use another model: autoglm model swap %s", e.name)
		}
		if m != nil {
			f.timer.Stop()
			f.live = nil
		}
		t.mu.Unlock()
		return t.replace(ctx, e, f.cfg, m, f.version, keep)
	})
}

// replace puts an engine in the place of an entry's: one that is up, m, or one that it makes.
func (t *Table) replace(ctx context.Context, e *entry, cfg config.EngineConfig, m *instance, version int, keep time.Duration) error {
	var err error
	if m == nil {
		version = t.next(e)
		if m, err = t.comeUp(ctx, e, &cfg, version); err != nil {
			return err
		}
	}
	if err = t.add(m); err != nil {
		m.stop()
		return err
	}
	return t.follow(e, cfg, m, version, keep)
}

// next is the version of a model that an entry never had. It is used up once that takes work: attempts name it from then on. Not under mu.
func (t *Table) next(e *entry) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(e.newest, e.version) + 1
}

// follow makes an engine that takes work an entry's own, and the one before the former.
func (t *Table) follow(e *entry, cfg config.EngineConfig, m *instance, version int, keep time.Duration) error {
	t.mu.Lock()
	old, before := &former{cfg: e.cfg, version: e.version, live: e.live}, e.former
	e.cfg, e.version, e.live, e.former, e.newest = cfg, version, m, nil, max(e.newest, version)
	if e.configured {
		e.note = "until this node restarts: its configuration has another model"
	}
	t.mu.Unlock()
	if before != nil {
		t.drop(before)
	}
	if old.live != nil {
		models := t.givenUp(old.live)
		t.remove(old.live) // what it runs ends
		lost := t.nobodyServes(models)
		t.mu.Lock()
		e.lost = lost
		t.mu.Unlock()
		if old.cfg.OnDemand || cfg.OnDemand { // Other models need its memory.
			old.live.stop()
			old.live = nil
		}
	}
	t.keep(e, old, keep)
	return t.changed()
}

// keep remembers what an entry was, with its processes for a while.
func (t *Table) keep(e *entry, f *former, keep time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e.former = f
	if f.live == nil {
		return
	}
	f.until = t.o.Now().Add(keep)
	f.timer = time.AfterFunc(keep, func() {
		t.mu.Lock()
		if t.ctx.Err() == nil {
			t.wg.Go(func() { t.drop(f) })
		}
		t.mu.Unlock()
	})
}

// drop ends a former engine's processes.
func (t *Table) drop(f *former) {
	t.mu.Lock()
	m := f.live
	f.live, f.until = nil, time.Time{}
	if f.timer != nil {
		f.timer.Stop()
	}
	t.mu.Unlock()
	if m != nil {
		m.stop()
	}
}

// unload begins to take an engine away.
func (t *Table) unload(name string) (*entry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, err := t.find(name)
	if err != nil {
		return nil, err
	}
	if c := e.change; c != nil && c.What == "load" && c.Pull != nil { // nothing has started, and the download can resume
		e.cancel()
		t.entries = slices.DeleteFunc(t.entries, func(x *entry) bool { return x == e })
		now := t.o.Now()
		return &entry{name: e.name, cfg: e.cfg,
			change: &wire.EngineChange{ID: c.ID, What: "unload", State: changeDone, At: now, Ended: now}}, nil
	}
	var lost []string
	if e.live != nil {
		but := e.live.names()
		if e.canary != nil {
			but = append(but, e.canary.live.names()...)
		}
		lost = t.nobodyServes(t.givenUp(e.live), but...)
	}
	err = t.begin(e, "unload", func(context.Context) error {
		t.mu.Lock()
		m, f, tried := e.live, e.former, e.canary
		t.mu.Unlock()
		if tried != nil {
			_ = t.withdraw(e) // only that the others were not told, which they are below
		}
		if m != nil {
			t.remove(m)
		}
		t.mu.Lock()
		t.entries = slices.DeleteFunc(t.entries, func(x *entry) bool { return x == e })
		t.forget(e)
		t.mu.Unlock()
		if m != nil {
			m.stop()
		}
		if f != nil {
			t.drop(f)
		}
		return t.changed()
	})
	if err == nil { // said at once: nothing of the engine is left when it is done
		e.lost, e.change.Lost = lost, lost
	}
	return e, err
}
