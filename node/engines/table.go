// Package engines has the engines of this node, and changes them while the node runs.
//
//	New ─► Open: those of the configuration, and of engines.json ─► Start ─► load, swap, canary, promote, rollback, unload ─► Stop
//
// A request for another node goes there by Op. Left to others: which settings are valid
// (node/config), processes (actors/engine/process), and which task an engine gets (actors).
package engines

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/engines/rotation"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Table is the node's engines, which may change while it runs. Each change is checked at once, done in a goroutine, and left in its entry: a
// large model takes minutes.
//
//	load      ─► start ─► come up ─► a probe is answered ─► take work
//	swap      ─► the same for the new one, beside the old ─► the old one drains, and is kept for a while as the former
//	canary    ─► the same for the new one, beside the old ─► it takes a part of the work ─► promote: all of it, as a swap ends
//	rollback  ─► the former takes work ─► the current one drains, and is the former now
//	unload    ─► drain ─► stop
//
// Where the new one does not come up, nothing has changed but the entry's Change, which says why.
type Table struct {
	o      Options
	node   string          // its name; from Open on
	sys    *actors.System  // from Start on
	ctx    context.Context // of changes; ends when the node stops
	cancel context.CancelFunc
	wg     sync.WaitGroup // changes under way, and former ones that end

	meter  *metrics.Meter // from Start on
	demand onDemand

	configuring sync.Mutex          // held by Configure
	defined     map[string]string   // engines of the configuration, by name: their definitions
	coming      map[string]*arrival // engines that Configure has started
	last        map[string]int      // newest version of engines that Configure has removed

	planning sync.Mutex  // held while an embedded engine is planned
	planned  []*instance // embedded engines, also those that are starting or kept for a rollback

	joining sync.Mutex // held while a loaded engine begins to take work: the next one sees what this one takes
	mu      sync.Mutex
	entries []*entry
	ignored []savedEngine // of the file: the configuration has others of their names
}

// Options are what a table needs of its node.
type Options struct {
	Config   *config.Config        // the node's own
	Settings func() *config.Config // those in force
	Shipped  Model                 // of an embedded engine that names none
	Changed  func() error          // tells the other nodes that the number of engines is another
	Older    func() []string       // the living nodes whose version has no on-demand engines
	Now      func() time.Time      // the wall clock
	Log      *slog.Logger
}

// Model is a model that the program has in itself.
type Model struct {
	Name  string
	GGUF  []byte
	Scope engine.Scope // nil: every prompt suits the model
}

// entry is one engine of the table.
type entry struct {
	name       string
	cfg        config.EngineConfig
	configured bool
	note       string // beside the newest trouble
	version    int
	newest     int       // version that ever took work
	live       *instance // nil: it loads, or did not come up
	former     *former
	canary     *canary // tried beside live
	change     *wire.EngineChange
	cancel     context.CancelFunc // ends the change that is under way
	lost       []string           // by the change that is under way
}

// former is what an entry was before.
type former struct {
	cfg     config.EngineConfig
	version int
	live    *instance // nil: only its definition is left
	until   time.Time
	timer   *time.Timer
}

// canary is what an entry may become. It ends with the process: a node that starts again has the model of before.
type canary struct {
	cfg     config.EngineConfig
	version int
	live    *instance
	percent int
	since   time.Time
	before  wire.EngineTally // of the entry's live engine, when this one began
}

const (
	enginesMax  = 256              // entries of a table
	formerKept  = 10 * time.Minute // a former engine's processes are
	failureTold = 10 * time.Minute // why a load failed is: whoever did not wait for it may look
	offerWithin = 5 * time.Second
	probeWithin = time.Minute // of an engine that is up already, and may be busy
	tableFile   = "engines.json"
	changeDone  = "done"
	changeFails = "failed"
	changeRuns  = "running"
)

// New makes an empty table.
func New(o Options) *Table {
	t := &Table{o: o, defined: map[string]string{}, coming: map[string]*arrival{}, last: map[string]int{}}
	t.demand.members, t.demand.remote = map[*rotation.Engine]*member{}, map[string]peerReport{}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// Start lets the table change: sys runs what Open returned.
func (t *Table) Start(sys *actors.System, meter *metrics.Meter) { t.sys, t.meter = sys, meter }

// Engines returns the engines that take work.
func (t *Table) Engines() (all []actors.Engine) {
	for _, m := range t.all() {
		all = append(all, m.engines...)
	}
	return all
}

// Pools returns the processes of those that have some, except on-demand engines.
func (t *Table) Pools() (all []*process.Pool) {
	for _, m := range t.all() {
		if m.pool != nil && m.member == nil {
			all = append(all, m.pool)
		}
	}
	return all
}

// dataPath is a file of the node's own in the data directory.
func (t *Table) dataPath(name string) string { return filepath.Join(t.o.Config.DataDir, name) }

// all returns what takes work.
func (t *Table) all() (es []*instance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		if e.live != nil {
			es = append(es, e.live)
		}
		if e.canary != nil {
			es = append(es, e.canary.live)
		}
	}
	return es
}

// EndChanges ends changes that are under way; no other begins.
func (t *Table) EndChanges() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.wg.Wait()
}

// Stop ends all processes.
func (t *Table) Stop() {
	t.EndChanges()
	t.configuring.Lock()
	t.abandon(nil)
	t.configuring.Unlock()
	var wg sync.WaitGroup
	for _, e := range t.entries {
		if e.live != nil {
			wg.Go(e.live.stop)
		}
		if e.canary != nil {
			wg.Go(e.canary.live.stop)
		}
		if e.former != nil && e.former.live != nil {
			e.former.timer.Stop()
			wg.Go(e.former.live.stop)
		}
	}
	wg.Wait()
}

// tidy forgets loads that failed, once who asked for them had time to look. What is kept to be loaded again at the next start stays. Under mu.
func (t *Table) tidy() {
	old := t.o.Now().Add(-failureTold)
	t.entries = slices.DeleteFunc(t.entries, func(e *entry) bool {
		kept := e.configured || slices.ContainsFunc(t.ignored, func(s savedEngine) bool { return s.Name == e.name })
		return !kept && e.live == nil && e.change != nil && e.change.State == changeFails && e.change.Ended.Before(old)
	})
}

// find returns the entry of a name, or the only one whose model has it. Under mu.
func (t *Table) find(name string) (*entry, error) {
	t.tidy()
	var others []*entry
	for _, e := range t.entries {
		if e.name == name {
			return e, nil
		}
		fromHub := name != "" && (e.cfg.Path == name || e.live != nil && e.live.hubName == name)
		if slices.Contains(e.cfg.Models, name) || slices.Contains(e.cfg.Aliases, name) || fromHub {
			others = append(others, e)
		}
	}
	switch len(others) {
	case 1:
		return others[0], nil
	case 0:
		return nil, fault.New(fault.NotFound, "node.engines", name, "node %s has no engine with this name", t.node).WithRemedy("run autoglm model list for a list of engines")
	}
	return nil, fault.New(fault.Conflict, "node.engines", name, "node %s has several engines that serve this model", t.node).WithRemedy("use the name of the engine: see autoglm model list")
}

// begin notes a change and does it. Under mu; do runs without it, and what it returns is what became of the change.
func (t *Table) begin(e *entry, what string, do func(context.Context) error) error {
	switch {
	case t.ctx.Err() != nil:
		return fault.New(fault.Unavailable, "node.engines", e.name, "the node is stopping")
	case e.change != nil && e.change.State == changeRuns:
		return fault.New(fault.Conflict, "node.engines", e.name, "another change is in progress: %s", e.change.What).WithRemedy("wait until it is complete: autoglm model list shows the progress")
	}
	change := &wire.EngineChange{ID: fmt.Sprintf("%s-%d", what, t.o.Now().UnixNano()), What: what, State: changeRuns, At: t.o.Now()}
	ctx, cancel := context.WithCancel(t.ctx)
	e.change, e.lost, e.cancel = change, nil, cancel
	t.wg.Go(func() {
		defer cancel()
		err := do(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		done := *change // readers have the one before
		done.State, done.Ended, done.Lost = changeDone, t.o.Now(), e.lost
		if err != nil {
			done.State, done.Error = changeFails, fault.Shown(err)
			t.o.Log.Error("engine change failed", "engine", e.name, "what", what, "err", err)
		} else {
			t.o.Log.Info("engine changed", "engine", e.name, "what", what, "version", e.version)
		}
		e.change = &done
	})
	return nil
}

// comeUp makes an engine, and returns it once it has answered a probe. On an error nothing of it is left.
func (t *Table) comeUp(ctx context.Context, e *entry, cfg *config.EngineConfig, version int) (*instance, error) {
	if err := t.mayStart(cfg); err != nil { // a former one may be of a time when it was allowed
		return nil, err
	}
	m, err := t.makeEngine(ctx, cfg, engineName(e.name, version), e) // load_timeout does not cover a download
	if err != nil || m.member != nil {                               // An on-demand engine has no memory before its turn.
		return m, err
	}
	ctx, cancel := context.WithTimeout(ctx, t.o.Config.Model.LoadTimeout)
	defer cancel()
	if m.pool != nil {
		m.pool.Start()
		err = m.pool.ComeUp(ctx)
	}
	if err == nil {
		err = m.probe(ctx)
	}
	if err == nil {
		return m, nil
	}
	m.stop()
	return nil, err
}

// probe asks each of its engines one thing, as a task would.
func (m *instance) probe(ctx context.Context) error {
	for _, e := range m.engines {
		if err := engine.Try(ctx, e.Engine, e.Endpoints); err != nil {
			return fmt.Errorf("the engine did not answer a test request: %w", err)
		}
	}
	return nil
}

// works tells whether an engine that came up before still does, before more of the work depends on it.
func (t *Table) works(ctx context.Context, m *instance) error {
	ctx, cancel := context.WithTimeout(ctx, min(probeWithin, t.o.Config.Model.LoadTimeout))
	defer cancel()
	return m.probe(ctx)
}

// engineName is what an engine is called in attempts and metrics: a second version beside the first needs another name.
func engineName(name string, version int) string {
	if version > 1 {
		return fmt.Sprintf("%s.%d", name, version)
	}
	return name
}

// add lets an engine take work, all of it or nothing.
func (t *Table) add(m *instance) error {
	for i, x := range m.engines {
		if err := t.sys.AddEngine(x); err != nil {
			t.remove(&instance{engines: m.engines[:i]})
			return err
		}
	}
	t.enlist(m)
	t.offered(m)
	return nil
}

// offered waits until the engines offer what they serve, so that those before them go no earlier: they answered a probe, so it takes no time.
func (t *Table) offered(m *instance) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	end := time.NewTimer(offerWithin)
	defer end.Stop()
	for {
		ready := 0
		for _, s := range t.sys.Engines() {
			if s.Healthy && slices.ContainsFunc(m.engines, func(x actors.Engine) bool { return x.Name() == s.Name }) {
				ready++
			}
		}
		if ready == len(m.engines) {
			return
		}
		select {
		case <-tick.C:
		case <-end.C:
			return
		case <-t.ctx.Done():
			return
		}
	}
}

// remove drains an engine: nothing runs there for longer than a task may.
func (t *Table) remove(m *instance) {
	t.dismiss(m)
	ctx, cancel := context.WithTimeout(t.ctx, t.o.Settings().Task.TimeoutMax)
	defer cancel()
	var wg sync.WaitGroup
	for _, x := range m.engines {
		wg.Go(func() {
			if err := t.sys.RemoveEngine(ctx, x.Name()); err != nil {
				t.o.Log.Warn("engine to be removed does not exist", "engine", x.Name(), "err", err)
			}
		})
	}
	wg.Wait()
}

// changed keeps the table and tells the other nodes.
func (t *Table) changed() error {
	err := t.save()
	if err := t.o.Changed(); err != nil { // they hear of it with the next word of gossip
		t.o.Log.Warn("other nodes not notified of an engine", "err", err)
	}
	return err
}
