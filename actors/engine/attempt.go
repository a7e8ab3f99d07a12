package engine

import (
	"context"
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// How one run goes: its request is made, apart from the engine's slots where that may take long; the engine is asked, which needs a slot; the answer
// is checked and brought to the task, which is tried until the lease ends.

// make begins to make the requests that there are places for.
func (w *Worker) make(c actor.Context) {
	if w.models == nil {
		return
	}
	self, root, serves := c.Self(), c.ActorSystem().Root, w.models
	w.stock.places = placesOf(w.Concurrency, w.Run.dataMax())
	for r := w.stock.toMake(); r != nil; r = w.stock.toMake() {
		ctx, cancel := context.WithTimeout(w.ctx, r.Remaining())
		r.stop = cancel
		r.OnAbort(cancel)
		began := w.Now()
		go func() {
			defer cancel()
			q, a, err := w.prepare(ctx, r, serves)
			root.Send(self, made{of: w, run: r, q: q, a: a, took: w.Now().Sub(began), err: err})
		}()
	}
}

// made puts a run whose request is made in line for a slot, or ends it.
func (w *Worker) made(c actor.Context, m made) {
	if !w.stock.made(m.run) {
		return // it was given back meanwhile
	}
	if m.err == nil {
		m.run.q, m.run.a, m.run.took = m.q, m.a, m.took
		w.stock.queue(m.run)
		return
	}
	w.unacked++
	w.spend(m.run.Work, min(makeCost, m.run.Cost))
	self, root := c.Self(), c.ActorSystem().Root
	go func() {
		w.end(m.run, m.a, m.err)
		root.Send(self, acked{w})
	}()
}

// prepare makes a run's request, with what is known of its answer so far.
func (w *Worker) prepare(ctx context.Context, r *run, serves []string) (q *Request, a task.Answer, err error) {
	defer crashed(&err)
	return w.Run.Prepare(ctx, serves, r.Work)
}

// start gives a slot to a run, or to the group that the run represents.
func (w *Worker) start(c actor.Context, r *run) {
	w.inFlight++
	trial := w.breaker.state != Closed
	if trial {
		w.trials++
	}
	if r.group == nil || len(r.group.runs) == 1 {
		w.launch(c, r, w.Engine, trial)
		return
	}
	var inputs []*embeddingInput
	for _, member := range r.group.runs {
		inputs = append(inputs, member.input)
	}
	shared := newSharedRequest(w.ctx, w.Engine, inputs)
	for i, member := range r.group.runs {
		w.launch(c, member, sharedView{w.Engine, shared, i}, trial)
	}
}

// launch runs one work in a goroutine of its own: the engine first, which frees the slot, then the
// rest.
func (w *Worker) launch(c actor.Context, r *run, engine Engine, trial bool) {
	r.Begin()
	self, root, serves := c.Self(), c.ActorSystem().Root, w.models
	r.batch = w.batches[r.Work]
	cluster.Dispatcher.Schedule(func() {
		answer, asked, err := w.ask(r, engine, serves)
		m := ran{of: w, run: r, used: answer.PromptTokens + answer.OutputTokens, said: answer.OutputTokens, asked: asked, trial: trial, err: err}
		switch {
		case err == nil:
			m.took = answer.EndedAt.Sub(answer.StartedAt)
		case !answer.StartedAt.IsZero():
			m.took, m.cut = w.Now().Sub(answer.StartedAt), !asked
		}
		if view, ok := engine.(sharedView); ok {
			last, textsMax := view.shared.leave()
			m.shares, m.textsMax = !last, textsMax
		}
		if err == nil {
			answer.Cost, answer.Currency = w.Price.Of(answer.PromptTokens, answer.OutputTokens), w.Price.Currency
		}
		stored := w.charge(r, &answer, err) // The dispatcher must know the usage before it refills the slot.
		root.Send(self, m)
		if asked && tooLong(err) && w.Elsewhere(w.Engine.Name(), r.Work) {
			err = &task.Misfit{Err: err}
		}
		if _, refused := errors.AsType[*task.Refusing](err); asked && !refused && fault.KindOf(err) == fault.Overloaded {
			err = &task.Refusing{Err: err, Always: true}
		}
		if e, ok := errors.AsType[*noEndpoint](err); ok && asked {
			err = w.passOn(self, root, r, e, err)
		}
		if err == nil {
			w.Meter.Cost.WithLabelValues(w.Engine.Name()).Add(answer.Cost)
			w.Meter.Tenants.Tokens(tenant.Of(r.ID), answer.PromptTokens, answer.OutputTokens)
			if r.Record.Line == nil && r.Record.Parent == nil { // Only the answer cache needs it.
				answer.Identity = ""
			} else if answer.Identity == "" {
				answer.Identity = w.Identity.Of(r.Record.Lane().Model, serves)
			}
			err = task.Rejected(&answer, w.check(r.Work, &answer))
		}
		w.end(r, answer, err)
		stored()
		root.Send(self, acked{w})
	})
}

// charge reports the usage of an answer to the caps of its tenant. The caller calls stored when the
// answer is in the journal, or when it never will be.
func (w *Worker) charge(r *run, a *task.Answer, err error) (stored func()) {
	if err != nil || w.Charge == nil || r.Record.Lane().Endpoint == task.EndpointTool {
		return func() {}
	}
	return w.Charge(tenant.Of(r.ID), a.Charge())
}

// ask does what needs the slot. asked tells whether the engine is what err is about.
func (w *Worker) ask(r *run, engine Engine, serves []string) (a task.Answer, asked bool, err error) {
	defer crashed(&err)
	ctx, cancel := context.WithTimeout(w.ctx, r.Remaining())
	defer cancel()
	r.OnAbort(cancel)
	q, a := r.q, r.a
	if q == nil {
		if q, a, err = w.prepare(ctx, r, serves); err != nil {
			return a, false, err
		}
	}
	if e, ok := w.Engine.(readier); ok {
		if err = e.Ready(ctx, q); err != nil {
			return a, false, err
		}
	}
	if r.IsSecond() {
		w.Meter.Hedges.WithLabelValues("started").Inc()
	}
	w.Board.Began(r.Work, w.Engine.Name())
	answered := false
	defer func() { w.Board.Ended(r.Work, answered) }()
	span := w.call(q, r.Work, r.batch)
	q.Timed = true
	err = w.withinLimit(ctx, r, func(ctx context.Context) error { return w.Run.Ask(ctx, engine, q, r.Work, &a) })
	called(span, &a, err)
	answered = err == nil
	// A stopped request says nothing about the engine, and the failure of one tool nothing about
	// the others.
	return a, err == nil || !r.Over() && q.Tool == nil && !errors.Is(err, errLeaseExpired), err
}

// withinLimit calls ask under the time limit of a run: its fixed timeout, or that of the watchdog.
// The context lease ends with the lease as it was claimed.
func (w *Worker) withinLimit(lease context.Context, r *run, ask func(context.Context) error) (err error) {
	sent := time.Now()
	if r.Limit == 0 {
		ctx, cancel := context.WithTimeout(lease, r.Timeout)
		defer cancel()
		err = ask(ctx)
	} else {
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		r.OnAbort(cancel)
		err = watchdog{w.Engine, &w.progress, Postman{w.Router, w.Meter, w.Log}.renew}.run(ctx, r.Work, ask)
	}
	if err == nil {
		w.progress.answered(sent)
	}
	return err
}

func (w *Worker) check(x *task.Work, a *task.Answer) (err error) {
	defer crashed(&err)
	if err := w.Run.Check(x.Record.FormatOr(), a); err != nil {
		return err
	}
	a.AddConfidence()
	return x.Record.CheckConditions(a)
}

// crashed turns a panic into the attempt's error: it is one task's misfortune, not
// the process'.
func crashed(err *error) {
	if r := recover(); r != nil {
		*err = fault.New(fault.Unknown, "infer.worker", "", "the attempt crashed: %v", r)
	}
}

// end brings the outcome of a run to its task, where it is the attempt's, and lets the work go: either it is recorded, or nothing more can be done here
// and its owner asks.
func (w *Worker) end(r *run, a task.Answer, err error) {
	defer r.Release()
	if err == nil && r.IsSecond() {
		a.Second = &task.Place{Node: w.Router.Self(), Engine: w.Engine.Name()}
	}
	if of, ends := Ends(r.Work, w.Meter, err, w.ctx.Err() != nil); ends {
		w.deliver(r.Work, a, of)
	}
}

func (w *Worker) deliver(x *task.Work, answer task.Answer, err error) {
	outcome := "answered"
	if err != nil {
		outcome = fault.KindOf(err).String()
	} else {
		w.Meter.Tokens.WithLabelValues(w.Engine.Name(), "prompt").Add(float64(answer.PromptTokens))
		w.Meter.Tokens.WithLabelValues(w.Engine.Name(), "output").Add(float64(answer.OutputTokens))
	}
	w.Meter.Attempts.WithLabelValues(w.Engine.Name(), outcome).Inc()
	if !x.Tell(answer, err) {
		Postman{w.Router, w.Meter, w.Log}.Bring(x, answer, err)
	}
}
