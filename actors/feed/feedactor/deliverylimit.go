package feedactor

import (
	"context"
	"strings"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/task"
)

// protect returns an error if the broker may drop messages when the consumer is closed.
func (w *intake) protect(ctx context.Context) error {
	limited, ok := w.consumer.(broker.DeliveryLimited)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, brokerWithin)
	defer cancel()
	return limited.Protect(ctx)
}

// loadUnlessHeld returns the state of the source. While a paused source has messages at risk, it
// waits instead, so that the caller keeps the consumer and the pause uses up no delivery.
func (w *intake) loadUnlessHeld(ctx context.Context) (feed.State, error) {
	for logged := false; ; logged = true {
		s, err := w.load(ctx, w.ID)
		if err != nil || s.Phase != feed.Paused || s.Life != w.state.Life {
			return s, err
		}
		risk := w.protect(ctx)
		if risk == nil {
			return s, nil
		}
		if !logged {
			w.Log.Warn("a paused source keeps its unacknowledged messages", "source", w.ID, "err", risk)
		}
		if w.Wait(ctx, broker.HoldEvery); ctx.Err() != nil {
			return s, context.Cause(ctx)
		}
	}
}

// failureOf returns the error that the source shows, together with the result of protect.
func (w *intake) failureOf(err, risk error) *task.Failure {
	f := task.FailureOf(w.ID, err)
	if risk != nil {
		more := task.FailureOf(w.ID, risk)
		f.Message += "; also, " + more.Message
		f.Remedy = strings.TrimPrefix(f.Remedy+"; also, "+more.Remedy, "; also, ")
	}
	return f
}
