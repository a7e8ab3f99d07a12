package engine

import (
	"github.com/asynkron/protoactor-go/actor"
)

// Suspend makes an inference actor take no more tasks, so that the model of its engine can be
// unloaded. The tasks that it has claimed still run. Afterwards the engine counts as healthy and
// keeps its models, but is not asked anything until Resume.
type Suspend struct {
	Drained chan<- struct{} // closed when the engine has no request any more
}

// Hurry makes a suspended inference actor give back the claimed tasks that have not started, except
// those for which a client waits.
type Hurry struct{}

// Resume makes a suspended inference actor take tasks again.
type Resume struct{}

// standby is how far an inference actor is suspended. It outlives a restart of the actor.
type standby struct {
	suspended bool
	hurried   bool
	drained   chan<- struct{} // nil once it was closed
}

// asleep reports whether the processes of the engine may be gone.
func (s *standby) asleep() bool { return s.suspended && s.drained == nil }

func (w *Worker) suspend(c actor.Context, m Suspend) {
	*w.standby = standby{suspended: true, drained: m.Drained}
	w.takeBack(c)
}

// drain gives back what a suspended actor must not start, and reports when it has nothing left.
func (w *Worker) drain() {
	s := w.standby
	if s.asleep() || s.hurried {
		out := func(r *run) bool { return s.asleep() || r.Record.Spec.PriorityOr() > 0 }
		w.back(w.stock.drop(true, out), "engine "+w.Engine.Name()+" is being unloaded for another model")
	}
	if w.inFlight > 0 || len(w.stock.ready)+w.stock.unmade > 0 {
		return
	}
	w.models, w.suspect, w.stuck, w.breaker = nil, false, false, Breaker{} // The next process has no history.
	w.Status.set(func(e *EngineState) { e.Healthy, e.Reason = true, "" })
	if s.drained != nil {
		close(s.drained)
		s.drained = nil
	}
}
