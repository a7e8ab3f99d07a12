package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// down holds everything until the engine says again what it serves: the credit is
// taken back, and what was not sent yet goes back to its tasks at no cost of a try.
func (w *Worker) down(c actor.Context, why string) {
	w.logHealth(isDown, why)
	w.Status.set(func(s *EngineState) { s.Healthy, s.Reason = false, why })
	w.giveBack("engine " + w.Engine.Name() + " is down")
	if w.models != nil {
		w.models = nil
		w.takeBack(c)
	}
}

func (w *Worker) learned(c actor.Context, m models) {
	w.suspect = false
	if m.err != nil {
		w.down(c, fault.Shown(m.err))
		return
	}
	if !slices.Equal(w.models, m.names) {
		w.granted = 0 // so that the dispatcher hears of it also where there is no more room than it knows of
	}
	w.models = m.names
	w.stock.textsMax = min(2*w.stock.textsMax, groupTextsMax) // The refusal that lowered it may have had another cause.
	w.logHealth(isUp, "")
	w.Status.set(func(s *EngineState) {
		if s.Models = m.names; w.breaker.state == Closed { // else a task must tell: probes say no more than that it is there
			s.Healthy, s.Reason = true, ""
		}
	})
}

// readier is an engine that may have to do something before a request which is none of the request's time.
type readier interface {
	Ready(context.Context, *Request) error
}

// healthy is an engine that can tell more about itself than its list of models.
type healthy interface{ Health(context.Context) error }

// reachable is an engine that is judged by its answers to tasks, as long as somebody is there.
type reachable interface{ Reach(context.Context) error }

// well returns nil where tasks may go to an engine, as far as it can tell without one.
func well(ctx context.Context, e Engine) error {
	switch e := e.(type) {
	case reachable:
		return e.Reach(ctx)
	case healthy:
		return e.Health(ctx)
	}
	return nil
}

// askModels finds out whether the engine is well and what it serves.
func (w *Worker) askModels(c actor.Context) {
	if w.standby.asleep() {
		w.asked = w.Now()
		return
	}
	if w.probing {
		return
	}
	w.probing, w.asked = true, w.Now()
	self, root := c.Self(), c.ActorSystem().Root
	go func() {
		ctx, cancel := context.WithTimeout(w.ctx, modelsWithin)
		defer cancel()
		if err := well(ctx, w.Engine); err != nil {
			root.Send(self, models{w, nil, err})
			return
		}
		names, err := w.Engine.Models(ctx)
		root.Send(self, models{w, names, err})
	}()
}

// health is whether an engine answers its probes.
type health uint8

const (
	notAsked health = iota
	isUp
	isDown
)

// logHealth logs each change once. An engine that has not been up yet may still load its model, so that is no warning.
func (w *Worker) logHealth(now health, why string) {
	before := w.health
	if now == before || w.leave.asked {
		return
	}
	w.health = now
	switch {
	case now == isUp:
		w.Log.Info("engine is up", "engine", w.Engine.Name(), "models", w.models)
	case before == notAsked:
		w.Log.Info("engine is not up yet", "engine", w.Engine.Name(), "reason", why)
	default:
		w.Log.Warn("engine is down", "engine", w.Engine.Name(), "reason", why)
	}
}

// Try asks an engine one thing, as a task would: whether it is well, what it serves, and one token where it answers chats.
func Try(ctx context.Context, e Engine, endpoints []string) error {
	if err := well(ctx, e); err != nil {
		return err
	}
	models, err := e.Models(ctx)
	if err != nil {
		return err
	}
	chats := len(endpoints) == 0
	for _, x := range endpoints {
		chats = chats || x == task.EndpointChat
	}
	if !chats || len(models) == 0 {
		return nil
	}
	_, err = e.Do(ctx, &Request{Model: models[0], Messages: []Message{{Role: "user", Content: "Hello"}}, MaxTokens: 1, Key: "probe"})
	if kind := fault.KindOf(err); kind == fault.Invalid && strings.Contains(err.Error(), "reached its length") {
		return nil // it thinks before it speaks: it is well
	}
	return err
}
