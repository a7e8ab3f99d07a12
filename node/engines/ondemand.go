package engines

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/engines/rotation"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// stepEvery is how often the node decides about its on-demand engines.
const stepEvery = 50 * time.Millisecond

// onDemand loads and unloads engines as package rotation decides. Their inference actors exist all
// the time, so their models are served, listed and cached like any other.
type onDemand struct {
	once   sync.Once // starts the goroutines for the first such engine
	asking sync.Map  // names of the nodes whose report is awaited

	mu      sync.Mutex
	planner rotation.Planner
	members map[*rotation.Engine]*member
	remote  map[string]peerReport // by node
}

// member is an on-demand engine. onDemand.mu guards its fields.
type member struct {
	rotation.Engine
	instance *instance
	model    string
	cancel   context.CancelFunc // ends the current turn
	hurry    chan struct{}      // of the current turn; see actors.System.SuspendEngines
	ended    uint64             // requests, at the last step
	loads    int
	failure  string // of the last load
}

// makeOnDemand checks that m can be loaded on demand, and prepares its inference actors for that.
func (t *Table) makeOnDemand(m *instance, c *config.EngineConfig, name string) error {
	models, shared := engine.Known(m.engines[0].Engine), int64(t.o.Config.Model.OnDemandMemory)
	x := &member{Engine: rotation.Engine{Name: name, Memory: c.StatedMemory()}, instance: m}
	switch {
	case len(models) == 0:
		return fault.New(fault.Invalid, "node.engines", name, "the model of an on-demand engine must have a name before its server starts").
			WithRemedy("set models to the name that the server uses")
	case shared > 0 && x.Memory > shared:
		return fault.New(fault.Invalid, "node.engines", name, "memory is %s, but model.on_demand_memory is only %s",
			c.Memory, t.o.Config.Model.OnDemandMemory).WithRemedy("increase model.on_demand_memory, or use a smaller model")
	}
	if c.GPU != "" {
		x.Devices = strings.Split(c.GPU, ",")
	}
	if p := m.plan; p != nil {
		if x.Memory = p.Weights + p.Private; len(p.GPUs) == 0 {
			x.Devices = []string{process.NoGPU}
		}
	}
	for i := range m.engines {
		m.engines[i].Suspended = true
	}
	x.model, m.member = models[0], x
	return nil
}

// Rotate begins to load the on-demand engines of Open. The node calls it when its shards are open.
func (t *Table) Rotate() {
	for _, m := range t.all() {
		t.enlist(m)
	}
}

// enlist gives an on-demand engine its turns from now on. Its inference actors must exist.
func (t *Table) enlist(m *instance) {
	x, d := m.member, &t.demand
	if x == nil {
		return
	}
	d.mu.Lock()
	if d.members[&x.Engine] == nil {
		e := m.engines[0]
		x.Offers = task.Offers(engine.Known(e.Engine), e.Endpoints, e.Named)
		d.members[&x.Engine], d.planner.Engines = x, append(d.planner.Engines, &x.Engine)
		t.meter.OnDemand(x.Name)
	}
	d.mu.Unlock()
	d.once.Do(func() {
		t.spawn(func() { t.every(stepEvery, t.step) })
		t.spawn(func() { t.every(rotation.ReportEvery, t.askPeers) })
	})
}

// dismiss gives an on-demand engine no further turn. Its memory counts until it is stopped.
func (t *Table) dismiss(m *instance) {
	t.demand.mu.Lock()
	defer t.demand.mu.Unlock()
	if x := m.member; x != nil {
		if x.Removed = true; x.State == rotation.Loading {
			x.cancel()
		}
	}
}

func (t *Table) every(period time.Duration, f func()) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f()
		case <-t.ctx.Done():
			return
		}
	}
}

// step updates the scene, and begins what the planner decides.
func (t *Table) step() {
	d := &t.demand
	own := t.report(t.wanted())
	states := t.sys.Engines()
	d.mu.Lock()
	p := &d.planner
	p.Engines = slices.DeleteFunc(p.Engines, func(e *rotation.Engine) bool {
		x := d.members[e]
		gone := x.instance.stopped.Load()
		if x.measure(states); gone {
			delete(d.members, e)
			t.meter.Loaded.DeleteLabelValues(x.Name)
		}
		return gone
	})
	p.Now, p.Node, p.Memory = time.Now(), t.node, int64(t.o.Config.Model.OnDemandMemory)
	p.Queues, p.Servers = own.queues(p.Now), own.Servers
	for _, r := range d.remote {
		p.Queues, p.Servers = append(p.Queues, r.queues(r.received)...), append(p.Servers, r.Servers...)
	}
	actions := p.Step()
	for _, e := range actions.Stop {
		t.o.Log.Info("model is being unloaded", "engine", e.Name, "reason", actions.Reason.String())
		d.members[e].cancel()
	}
	for _, e := range p.Engines {
		loaded := 0.0
		if e.State == rotation.Loaded {
			loaded = 1
		}
		t.meter.Loaded.WithLabelValues(e.Name).Set(loaded)
	}
	var turns []func()
	for _, e := range actions.Start {
		x := d.members[e]
		ctx, cancel := context.WithCancel(t.ctx)
		x.cancel, x.hurry = cancel, make(chan struct{})
		hurry := x.hurry
		turns = append(turns, func() { t.turn(ctx, x, hurry); cancel() })
	}
	for _, e := range actions.Hurry {
		close(d.members[e].hurry)
	}
	d.mu.Unlock()
	for _, turn := range turns {
		t.spawn(turn)
	}
}

// measure takes over what the inference actors of the engine have done.
func (x *member) measure(states []engine.EngineState) {
	var answered, ended uint64
	var took time.Duration
	claimed, slots, healthy := 0, 0, false
	for _, s := range states {
		if slices.ContainsFunc(x.instance.engines, func(e actors.Engine) bool { return e.Name() == s.Name }) {
			answered, ended, took = answered+s.Answered, ended+s.Answered+s.Failed, took+s.Took
			claimed, slots, healthy = claimed+s.InFlight+s.Ahead, slots+s.Limit, healthy || s.Healthy
		}
	}
	x.Busy, x.Down, x.ended = claimed > 0 || ended != x.ended, x.State == rotation.Loaded && !healthy, ended
	if answered > 0 {
		x.RunTime = took / time.Duration(answered)
		x.TaskTime = x.RunTime / time.Duration(max(slots, 1))
	}
}

// turn loads the model of an engine, lets it work until ctx ends, and unloads it.
func (t *Table) turn(ctx context.Context, x *member, hurry <-chan struct{}) {
	d, m := &t.demand, x.instance
	t.o.Log.Info("model is being loaded", "engine", x.Name)
	m.pool.Start()
	err := m.pool.ComeUp(ctx) // A process that is not ready within model.load_timeout ends.
	d.mu.Lock()
	loaded := err == nil && ctx.Err() == nil // The context is cancelled under the same lock.
	if loaded {
		x.Started(time.Now())
		x.loads, x.failure = x.loads+1, ""
		t.meter.Loads.WithLabelValues(x.Name, "loaded").Inc()
		t.meter.LoadTime.WithLabelValues(x.Name).Observe(x.LoadTime.Seconds())
		t.o.Log.Info("model is loaded", "engine", x.Name, "took", x.LoadTime.Round(time.Millisecond))
	}
	d.mu.Unlock()
	if loaded {
		t.sys.ResumeEngines(m.names())
		select {
		case <-ctx.Done():
		case <-m.pool.Stopped():
			return
		}
		if t.ctx.Err() != nil || t.sys.SuspendEngines(t.ctx, m.names(), hurry) != nil {
			return // The node is stopping. It ends the requests before it stops the processes.
		}
	}
	m.pool.Unload()
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case loaded:
		x.Stopped(time.Now())
	case ctx.Err() != nil:
		x.Stopped(time.Now())
		t.meter.Loads.WithLabelValues(x.Name, "cancelled").Inc()
	default:
		x.Failed(time.Now())
		x.failure = fault.Shown(err)
		t.meter.Loads.WithLabelValues(x.Name, "failed").Inc()
		t.o.Log.Error("model failed to load", "engine", x.Name, "retry_in", time.Until(x.RetryAt).Round(time.Second), "err", err)
	}
}

// showOnDemand adds to the status of each on-demand engine what its tasks wait for.
func (t *Table) showOnDemand(all []status.EngineStatus) {
	d := &t.demand
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.members {
		if x.instance.stopped.Load() { // A new engine may have its name.
			continue
		}
		o := rotation.Forecast(&d.planner.Scene, &x.Engine)
		shown := &wire.OnDemand{State: stateNames[x.State], Waiting: o.Waiting, Wait: o.Wait.Round(time.Millisecond).Seconds(),
			Loads: x.loads, LoadTime: x.LoadTime.Round(time.Millisecond).Seconds(), Memory: x.Memory}
		for _, e := range o.Behind {
			shown.Behind = append(shown.Behind, d.members[e].model)
		}
		shown.Text = outlookText(x.State, o, shown.Behind, x.failure != "")
		names := x.instance.names()
		for i := range all {
			if s := &all[i]; slices.Contains(names, s.Name) {
				if s.OnDemand = shown; x.failure != "" {
					s.Healthy, s.Reason = false, "the model failed to load: "+x.failure
				}
			}
		}
	}
}

var stateNames = map[rotation.State]string{rotation.Unloaded: "unloaded", rotation.Next: "loading", rotation.Loading: "loading",
	rotation.Loaded: "loaded", rotation.Unloading: "unloading"}

// outlookText says when a model is loaded. Tenants read it, so it has no counts and no errors.
func outlookText(state rotation.State, o rotation.Outlook, behind []string, failed bool) string {
	text := "It is loaded next"
	switch {
	case state == rotation.Loaded:
		return "It is loaded."
	case state == rotation.Loading:
		text = "It is being loaded"
	case o.Waiting == 0:
		return "It is loaded when it has tasks."
	case o.Elsewhere:
		return "Another engine serves its tasks."
	case len(behind) > 0:
		text = "It is loaded after " + strings.Join(behind, " and ")
	case failed:
		text = "Its load is tried again"
	}
	if o.Wait == 0 {
		return text + "."
	}
	return fmt.Sprintf("%s, and should be ready in about %v.", text, max(o.Wait.Round(time.Second), time.Second))
}
