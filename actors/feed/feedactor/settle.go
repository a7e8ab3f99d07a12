package feedactor

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// reasonMax bounds the reason of a dead letter, which may quote the message, in bytes.
const reasonMax = 512

// outcome is the messages of a batch that need no further try.
type outcome struct {
	done     []broker.Message
	bad      []broker.Refused
	requests []feed.Request
}

func (o *outcome) accept(m *broker.Message, whose, id string) {
	if o.done = append(o.done, *m); m.ReplyTo.Topic != "" {
		q := feed.NewRequest(m.ReplyTo)
		q.Tenant, q.Task = whose, id
		o.requests = append(o.requests, q)
	}
}

func (o *outcome) refuse(m *broker.Message, why error) {
	o.bad = append(o.bad, broker.Refused{Message: m, Reason: broker.Line(fault.Shown(why), reasonMax)})
}

// discard marks the refused messages as done.
func (o *outcome) discard() {
	for _, r := range o.bad {
		if o.done = append(o.done, *r.Message); r.Message.ReplyTo.Topic != "" {
			q := feed.NewRequest(r.Message.ReplyTo)
			q.Reason = r.Reason
			o.requests = append(o.requests, q)
		}
	}
	o.bad = nil
}

// settle makes tasks of messages, however long that takes, and acknowledges them.
func (w *intake) settle(ctx context.Context, all []broker.Message) error {
	orders := make([]feed.Order, 0, len(all))
	open := make([]*broker.Message, 0, len(all)) // those that orders are of
	out := outcome{done: make([]broker.Message, 0, len(all))}
	for i := range all {
		m := &all[i]
		if m.Lost > 0 {
			w.Log.Warn("the broker deleted messages before they were read", "source", w.ID, "position", m.Position, "count", m.Lost)
			w.total.Lost += m.Lost
			out.done = append(out.done, *m)
		} else if o, err := w.reader.Read(m); err != nil {
			out.refuse(m, err)
		} else {
			orders, open = append(orders, o), append(open, m)
		}
	}
	for failures := 1; ; failures++ {
		var later error
		left := 0
		for i, err := range w.submit(ctx, orders) {
			switch {
			case err == nil:
				w.total.Tasks++
				out.accept(open[i], cmp.Or(orders[i].Tenant, tenant.Of(w.ID)), orders[i].Spec.ID)
			case isInvalid(err):
				out.refuse(open[i], err)
			default:
				later = cmp.Or(later, err)
				orders[left], open[left] = orders[i], open[i]
				left++
			}
		}
		if left < len(orders) {
			failures = 1
		}
		blocked, err := w.finish(ctx, &out)
		if _, halt := errors.AsType[stopped](blocked); err != nil || halt || blocked != nil && w.protect(ctx) == nil {
			return cmp.Or(err, blocked)
		}
		if left == 0 && blocked == nil {
			return nil
		}
		orders, open, out = orders[:left], open[:left], outcome{bad: out.bad}
		if err := w.wait(ctx, cmp.Or(blocked, later), failures); err != nil {
			return err
		}
	}
}

// submit makes tasks durable. What is too much together may not be alone.
func (w *intake) submit(ctx context.Context, orders []feed.Order) []error {
	if len(orders) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, submitWithin)
	defer cancel()
	whose := tenant.Of(w.ID)
	errs := w.Submit(ctx, whose, orders)
	for i, err := range errs {
		if len(orders) > 1 && fault.KindOf(err) == fault.TooLarge {
			errs[i] = w.Submit(ctx, whose, orders[i:i+1])[0]
		}
	}
	if w.state.Def.Task == nil || !slices.ContainsFunc(errs, isInvalid) {
		return errs
	}
	// If the cluster refuses the source's own task, for example because its model was removed, the messages are not at fault and must wait.
	why := w.Check(tenant.With(ctx, whose), w.state.Def)
	for i := range errs {
		switch {
		case !isInvalid(errs[i]):
		case why != nil:
			errs[i] = fault.New(fault.Unavailable, "source.read", "", "the task of the source cannot run now: %s", fault.Shown(why))
		default: // the cause may have ended before the check
			errs[i] = w.Submit(ctx, whose, orders[i:i+1])[0]
		}
	}
	return errs
}

// isInvalid tells whether a task would be refused again. A conflict with the version of a node goes away.
func isInvalid(err error) bool {
	switch fault.KindOf(err) {
	case fault.Invalid, fault.TooLarge, fault.Refused, fault.NotFound:
		return true
	case fault.Conflict:
		f, ok := errors.AsType[*fault.Error](err)
		return !ok || f.Op != "node.knows"
	}
	return false
}

// finish acknowledges messages, also while the driver is stopped: their tasks are durable. Refused messages go where the definition says.
// If they cannot, they stay in out, and blocked says why. Valid messages are acknowledged anyway.
func (w *intake) finish(ctx context.Context, out *outcome) (blocked, err error) {
	if len(out.bad) > 0 {
		if blocked = w.dispose(ctx, out.bad); blocked == nil {
			w.total.Invalid += uint64(len(out.bad))
			out.discard()
		}
	}
	if len(out.requests) > 0 {
		if err := w.report(ctx, feed.Fact{Event: feed.Requested, Requests: out.requests}); err != nil {
			return blocked, err
		}
		w.replies.add(out.requests)
	}
	if len(out.done) == 0 {
		return blocked, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishWithin)
	defer cancel()
	return blocked, w.consumer.Ack(ctx, out.done)
}

// dispose returns nil when invalid messages may be acknowledged.
func (w *intake) dispose(ctx context.Context, bad []broker.Refused) error {
	first := cmp.Or(broker.Line(bad[0].Message.Position, reasonMax), "without an id")
	w.Log.Debug("messages of a source are invalid", "source", w.ID, "count", len(bad), "first", first, "reason", bad[0].Reason)
	switch def := w.state.Def; def.Invalid {
	case feed.InvalidStop:
		return stopped{fault.New(fault.Invalid, "source.read", "", "message %s is not a valid task: %s", first, bad[0].Reason).
			WithRemedy("remove the message, or move the consumer group past it, and resume the source; or create the source again with --invalid dead-letter")}
	case feed.InvalidDeadLetter:
		ctx, cancel := context.WithTimeout(ctx, brokerWithin)
		defer cancel()
		return w.consumer.DeadLetter(ctx, def.DeadLetter, def.Name, bad)
	}
	return nil
}

// wait holds messages for which there is no room now. It returns errChanged when the source does not run any more.
func (w *intake) wait(ctx context.Context, why error, failures int) error {
	risk := w.protect(ctx)
	// A new connection would use up a delivery of the messages at risk. The source therefore goes
	// on with the messages in its memory, even if the broker has closed the channel.
	unlessAtRisk := func(err error) error {
		if risk != nil {
			return context.Cause(ctx)
		}
		return err
	}
	if err := unlessAtRisk(w.interrupted(ctx)); err != nil {
		return err
	}
	if w.state.Error == nil || w.Now().Sub(w.looked) >= reportEvery {
		if err := unlessAtRisk(w.measure(ctx)); err != nil {
			return err
		}
		failure := w.failureOf(why, risk)
		err := w.report(ctx, feed.Fact{Event: feed.Failed, Error: failure, Tries: w.state.Tries + 1, Progress: new(w.total)})
		if fault.KindOf(err) == fault.Conflict { // other errors have the same cause, such as a full disk
			if err := cmp.Or(w.runs(ctx), unlessAtRisk(err)); err != nil {
				return err
			}
		}
	}
	if w.Wait(ctx, min(waits.Delay(failures, w.Jitter()), broker.HoldEvery)) {
		if err := w.runs(ctx); err != nil {
			return err
		}
	}
	if err := unlessAtRisk(w.interrupted(ctx)); err != nil {
		return err
	}
	holding, cancel := context.WithTimeout(ctx, brokerWithin)
	defer cancel()
	return unlessAtRisk(w.consumer.Hold(holding))
}
