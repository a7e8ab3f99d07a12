package actors

import (
	"context"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// running is an engine's inference actor.
type running struct {
	pid    *actor.PID
	status *engine.Status
	idle   <-chan struct{} // closed once it was told to retire and nothing of it is under way
}

// AddEngine lets an engine take work. Its name must be one that no other has.
func (s *System) AddEngine(e Engine) error {
	st := engine.NewStatus(e.Name(), e.Endpoints, engine.Known(e.Engine), e.Named, engine.Aliases(e.Engine)...)
	st.Describe(e.Identity, e.Price, e.Suspended)
	idle := make(chan struct{})
	w, err := engine.NewWorker(engine.WorkerOptions{
		Engine: e.Engine, Concurrency: e.Concurrency, Prefetch: e.Prefetch, Spare: e.Spare, Price: e.Price, Knee: e.Knee, Idle: idle,
		Identity: e.Identity, Suspended: e.Suspended,
		Dispatcher: s.dispatcher, Router: s.Router, Board: s.board, Elsewhere: s.elsewhere, Run: s.opt.Runner, Status: st, Meter: s.opt.Meter, Tracer: s.opt.Tracer, Log: s.opt.Log, Now: s.opt.Now,
		Charge: s.Quota.Charge,
	})
	if err != nil {
		return fault.New(fault.Invalid, "actors.engine", e.Name(), "%w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended:
		return fault.New(fault.Unavailable, "actors.engine", e.Name(), "the node is stopping")
	case slices.ContainsFunc(s.engines, func(r *running) bool { return r.status.Get().Name == e.Name() }):
		return fault.New(fault.Conflict, "actors.engine", e.Name(), "an engine with this name already exists").WithRemedy("use a different name for each engine")
	}
	s.engines = append(s.engines, &running{s.root.Spawn(w), st, idle})
	return nil
}

// SetPart holds engines to a part of what they and others are given, from before they are added until it is lifted, or they are.
func (s *System) SetPart(p dispatch.Part) {
	s.mu.Lock()
	s.parts = slices.DeleteFunc(s.parts, func(x dispatch.Part) bool { return slices.Equal(x.Engines, p.Engines) })
	if p.Percent < 100 {
		s.parts = append(s.parts, p)
	}
	s.mu.Unlock()
	s.sys.Root.Send(s.dispatcher, &p)
}

// RemoveEngine takes an engine's credit back and lets what runs there end; what waited for it goes back to its tasks. When ctx ends first, what
// still runs is broken off, and its tasks are tried elsewhere, at no cost of a try. The engine itself may be closed once this returns.
func (s *System) RemoveEngine(ctx context.Context, name string) error {
	s.mu.Lock()
	i := slices.IndexFunc(s.engines, func(r *running) bool { return r.status.Get().Name == name })
	if i < 0 {
		s.mu.Unlock()
		return fault.New(fault.NotFound, "actors.engine", name, "there is no engine with this name")
	}
	r := s.engines[i]
	s.mu.Unlock()

	s.sys.Root.Send(r.pid, engine.Retire{})
	select {
	case <-r.idle:
	case <-ctx.Done():
	}
	_ = s.sys.Root.StopFuture(r.pid).Wait() // only a time-out
	s.mu.Lock()
	s.engines = slices.DeleteFunc(s.engines, func(x *running) bool { return x == r })
	s.mu.Unlock()
	s.opt.Meter.InFlight.DeleteLabelValues(name)
	s.opt.Meter.Limit.DeleteLabelValues(name)
	return nil
}

// Engines returns the state of each engine.
func (s *System) Engines() []engine.EngineState {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]engine.EngineState, len(s.engines))
	for i, r := range s.engines {
		out[i] = r.status.Get()
	}
	return out
}

// elsewhere tells whether another engine than one of this node may have room for a question that is too long for it. What those of other nodes
// serve of chats nobody here knows: they are given a chance, once.
func (s *System) elsewhere(engine string, w *task.Work) bool {
	self, queue := s.Router.Self(), task.QueueOf(w.Record.Lane())
	tried := func(node, engine string) bool { n, _ := taskactor.Misfits(&w.Record, node, engine); return n > 0 }
	for _, e := range s.Engines() {
		if e.Name != engine && !e.Draining && task.Serves(task.Offers(e.Models, e.Endpoints, e.Named), queue) && !tried(self, e.Name) {
			return true
		}
	}
	if tried(self, engine) || !slices.ContainsFunc(s.Router.Alive(), func(p cluster.Peer) bool { return p.Name != self && p.Engines > 0 }) {
		return false
	}
	lot := w.Record.Lane()
	return lot.Endpoint == task.EndpointChat || s.opt.Serves == nil || s.opt.Serves(lot.Model, lot.Endpoint)
}
