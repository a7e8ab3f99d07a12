package engine

import (
	"maps"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// What an inference actor tells the dispatcher: what may come, and what went.

// tellEvery is how often the dispatcher hears what went while more waits here: others may wait for the quota that it had.
const tellEvery = 10 * time.Millisecond

// makeCost is what a request that could not be made counts in tokens, as a tool's call does: were it free, a tenant whose data is not there would always be first.
const makeCost = 100

// charge is the tokens that a run's tenant is charged. An engine that was stopped worked all the same, and a tool had its slot.
func (m *ran) charge() int {
	switch {
	case m.used > 0:
		return m.used
	case m.cut, m.asked && fault.KindOf(m.err) != fault.Overloaded, m.run.Record.Lane().Endpoint == task.EndpointTool:
		return m.run.Cost
	}
	return 0
}

// spend notes that a work left, for the next Credit.
func (w *Worker) spend(x *task.Work, used int) {
	w.left(x)
	who := dispatch.WhoseIs(x)
	s := w.spent[who]
	w.spent[who] = dispatch.Spent{Whose: who, Works: s.Works + 1, Charged: s.Charged + x.Cost, Used: s.Used + used}
}

// offer tells the dispatcher how many works may come. What was granted before a limit fell waits here.
func (w *Worker) offer(c actor.Context, free int) {
	if w.standby.suspended {
		return
	}
	now := w.Now()
	if w.leave.asked || w.models == nil || w.suspect || w.unacked >= unackedMax || w.limit.PausedUntil().After(now) || w.stock.unmade >= heldStop*w.unmadeMax() {
		return
	}
	soon := now
	if w.stock.unmade >= w.unmadeMax() {
		soon = now.Add(soonMade) // too late for any of them to be made in a moment
	}
	held, waits := w.stock.held(soon, free, w.each())
	room := w.room(free, waits)
	if room == 0 && w.stock.growing() && w.breaker.state == Closed && !w.stuck {
		room = 1
	}
	if waits > 0 && room < w.Prefetch/2 {
		return // the engine has enough for now, and half a prefetch is claimed in fewer commits than its works one by one
	}
	g, same := w.received+uint64(max(0, room)), maps.Equal(held, w.held)
	if g <= w.granted && same && (w.inFlight > 0 || len(w.spent) == 0) {
		return
	}
	if same {
		g = max(g, w.granted)
	} // else both belong together
	w.granted, w.held = g, held
	is := w.Status.Get()
	w.credit(c, task.Offers(w.models, is.Endpoints, is.Named), w.inFlight+free+len(w.stock.ready)-waits+w.stock.unmade)
}

// unmadeMax is how many works may wait for their requests before others' come in small parts.
func (w *Worker) unmadeMax() int { return max(makingMax, heldRooms*(w.Concurrency+w.Prefetch)) }

// room is how many works may come: as many as slots are free, and some ahead of those that wait.
func (w *Worker) room(free, waits int) int {
	if w.stock.unmade >= w.unmadeMax() {
		return (free + heldParts - 1) / heldParts
	}
	if w.breaker.state != Closed || w.stuck {
		return free
	}
	return free + w.Prefetch - waits
}

// takeBack ends all credit that was given.
func (w *Worker) takeBack(c actor.Context) {
	w.granted, w.held = w.received, nil
	if !w.leave.asked { // else the dispatcher knows it no more, and must not get to know it again
		w.credit(c, nil, 0)
	}
}

// credit tells the dispatcher what may come, and what went.
func (w *Worker) credit(c actor.Context, offers []string, slots int) {
	c.Send(w.Dispatcher, &dispatch.Credit{Engine: c.Self(), Name: w.Engine.Name(), Models: offers, Granted: w.granted, Held: w.held,
		Taken: w.received, Slots: slots, Keeps: keeps(w.Engine), Spent: w.gone(), Price: w.Price})
}

// tell tells the dispatcher what went where no credit does: others may wait for the room that it had.
func (w *Worker) tell(c actor.Context, now time.Time) {
	if len(w.spent) > 0 && (len(w.stock.ready) == 0 || now.Sub(w.told) >= tellEvery) {
		c.Send(w.Dispatcher, &dispatch.Ended{Engine: c.Self(), Spent: w.gone()})
	}
}

// gone is what went since the dispatcher was told.
func (w *Worker) gone() (all []dispatch.Spent) {
	for _, s := range w.spent {
		all = append(all, s)
	}
	clear(w.spent)
	w.told = w.Now()
	return all
}
