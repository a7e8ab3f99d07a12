package engine

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// judge tells the breaker what became of a request. When that opens it, the credit is taken back, and what was not sent yet goes back to its
// tasks at no cost of a try.
func (w *Worker) judge(c actor.Context, m ran) {
	now := w.Now()
	before := w.breaker
	switch {
	case m.err == nil:
		w.breaker = w.breaker.Good(m.trial)
		if w.breaker.state == Closed {
			if before.refuse {
				w.limit = w.limit.Resumed()
			}
			if before.state != Closed {
				w.Log.Info("engine works again", "engine", w.Engine.Name())
			}
			w.Status.set(func(s *EngineState) { s.Healthy, s.Reason = true, "" })
		}
	case BadAnswer(m.err):
		w.breaker = w.breaker.Bad(now, m.run.ID, m.trial, rand.Float64())
	case fault.KindOf(m.err) == fault.Overloaded:
		w.breaker = w.breaker.Refused(now, m.trial, w.inFlight == 0, rand.Float64())
	case fault.KindOf(m.err) != fault.Timeout:
		w.breaker = w.breaker.Heard()
	default:
		if s := w.Status.Get(); inVain(m.took, s.Answered, s.Took) {
			w.breaker = w.breaker.Silent(now, m.run.ID, m.trial, rand.Float64())
		}
	}
	if w.breaker.opened == before.opened || w.breaker.state != Open {
		return
	}
	why := w.breaker.why(w.Engine.Name(), m.err)
	unpaid := w.unpaid
	_, w.unpaid = errors.AsType[noCredit](m.err)
	if before.state == Closed || before.refuse != w.breaker.refuse || w.unpaid && !unpaid {
		msg := "engine keeps failing: it gets no tasks for a while, then one as a test"
		if w.breaker.refuse {
			msg = "engine refuses requests: its tasks wait, and one at a time is tried"
		}
		w.Log.Warn(msg, "engine", w.Engine.Name(), "until", w.breaker.until, "task_id", m.run.ID, "trace_id", m.run.Record.TraceID(), "err", m.err)
	}
	w.Meter.Opened.WithLabelValues(w.Engine.Name()).Inc()
	w.Status.set(func(s *EngineState) { s.Healthy, s.Reason = false, why })
	w.shed(now)
	w.takeBack(c)
}

// shed gives back what the breaker lets nobody start: all, or all but one.
func (w *Worker) shed(now time.Time) {
	if w.breaker.State(now) == Closed {
		return
	}
	n, i := w.breaker.Room(now, 1, w.trials), 0
	why := " keeps failing"
	if w.breaker.refuse {
		why = " refuses requests"
	}
	w.back(w.stock.drop(n == 0, func(*run) bool { i++; return i > n }), "engine "+w.Engine.Name()+why)
}
