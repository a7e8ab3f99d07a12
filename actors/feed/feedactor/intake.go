package feedactor

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	reportEvery  = 5 * time.Second  // between two reports of progress, which are rows of the journal
	finishWithin = 10 * time.Second // acknowledgements and reports, also while the driver is stopped
	submitWithin = time.Minute      // one try to submit a batch
	brokerWithin = time.Minute      // one call of a consumer
)

var (
	tries = backoff.Exponential{Min: 500 * time.Millisecond, Max: time.Minute, Jitter: 0.5}      // a broker that fails, for ever
	waits = backoff.Exponential{Min: 200 * time.Millisecond, Max: broker.HoldEvery, Jitter: 0.5} // a cluster that takes no tasks now, for ever
)

// intake works for one source under one epoch.
type intake struct {
	*Options
	*driver.Job
	load func(ctx context.Context, id string) (feed.State, error)

	state    feed.State
	consumer broker.Consumer // nil: not open
	replies  *replies        // nil: the consumer has no requests
	reader   *feed.Reader
	size     int  // messages of the next fetch
	fetched  bool // a fetch of this consumer has succeeded
	failures int  // since the latest progress; waits for a quota do not count

	total  feed.Progress // with what is not reported yet
	looked time.Time     // when the rate was computed
	count  uint64        // messages by then
}

// stopped is the error of an invalid message that stops its source.
type stopped struct{ error }

func (s stopped) Unwrap() error { return s.error }

// errChanged ends the work on a batch, because the source was paused, deleted or created anew.
var errChanged = errors.New("the source has changed")

var errRequests = fault.New(fault.Overloaded, "source.read", "", "%d requests wait for their answers, which is the maximum (requests_max)", feed.RequestsMax).
	WithRemedy("add engines, or cancel tasks whose senders do not wait any more")

// run reads messages until the source does not run any more, or its state cannot be used.
func (w *intake) run(ctx context.Context) error {
	defer w.shut()
	for {
		s, err := w.loadUnlessHeld(ctx)
		switch {
		case fault.KindOf(err) == fault.NotFound: // it was deleted
			return nil
		case err == nil && s.Phase == feed.Paused && s.Life == w.state.Life:
			w.shut()
			return w.report(ctx, feed.Fact{Event: feed.Progressed, Progress: w.idle()})
		case err != nil || s.Phase != feed.Running:
			return err
		case s.Life != w.state.Life:
			w.shut()
			w.total, w.looked, w.count = s.Progress, w.Now(), s.Progress.Messages()
		}
		w.state = s
		if err = w.consume(ctx); err == nil {
			continue
		}
		risk := w.protect(ctx)
		w.shut() // so that messages in progress are delivered again
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if errors.Is(err, errChanged) {
			continue
		}
		failure := w.failureOf(err, risk)
		if _, halt := errors.AsType[stopped](err); halt {
			w.Log.Warn("source stopped at an invalid message", "source", w.ID, "err", err)
			return w.report(ctx, feed.Fact{Event: feed.Stopped, Progress: w.idle(), Error: failure})
		}
		if reported := w.report(ctx, feed.Fact{Event: feed.Failed, Progress: w.idle(), Error: failure, Tries: w.state.Tries + 1}); reported != nil {
			return reported
		}
		if w.failures++; w.failures == 1 {
			w.Log.Warn("a source failed; it is retried until it succeeds", "source", w.ID, "err", err)
		}
		if err := w.backOff(ctx); err != nil {
			return err
		}
	}
}

// backOff waits before the next connection. A pause, a resume or a deletion ends the wait. The
// driver's own delay cannot be used, because the timer of the source ends it every few seconds.
func (w *intake) backOff(ctx context.Context) error {
	end := w.Now().Add(tries.Delay(w.failures, w.Jitter()))
	for w.Wait(ctx, end.Sub(w.Now())) {
		if s, err := w.load(ctx, w.ID); err != nil || s.Error == nil { // Each change clears the error.
			w.failures = 0
			break
		}
		if !w.Now().Before(end) {
			break
		}
	}
	return context.Cause(ctx)
}

// consume reads batch after batch until the source may have changed, or something fails.
func (w *intake) consume(ctx context.Context) error {
	if w.consumer == nil {
		if err := w.open(ctx); err != nil {
			return err
		}
	}
	for {
		if err := w.interrupted(ctx); err != nil {
			return err
		}
		if w.replies != nil && w.replies.open.Load() >= feed.RequestsMax {
			if err := w.wait(ctx, errRequests, 1); err != nil {
				return err
			}
			continue
		}
		if err := w.progress(ctx); err != nil {
			return err
		}
		fetching, cancel := context.WithTimeout(ctx, brokerWithin)
		n := min(w.size, w.state.Def.Batch)
		all, err := w.consumer.Fetch(fetching, n)
		cancel()
		if err != nil {
			return err
		}
		w.size = nextSize(n, len(all), bytesOf(all))
		if len(all) > 0 {
			select {
			case <-w.Changed(): // while it waited for messages
				err = w.runs(ctx)
			default:
			}
			if err == nil {
				err = w.settle(ctx, all)
			}
			if err != nil {
				return err
			}
		}
		w.fetched = true
		w.Succeeded()
		select { // only after a fetch: the source's timer may fire faster than a busy node loads the state
		case <-w.Changed():
			return nil
		default:
		}
	}
}

// open connects to the broker, and continues with the requests that have no reply yet.
func (w *intake) open(ctx context.Context) (err error) {
	if w.reader, err = feed.NewReader(w.state.Def); err != nil {
		return err
	}
	opening, cancel := context.WithTimeout(ctx, brokerWithin)
	defer cancel()
	if w.consumer, err = w.Open(opening, &w.state); err != nil {
		return err
	}
	w.total.Joined, w.fetched, w.size = true, false, sizeFirst
	w.looked, w.count = w.Now(), w.total.Messages()
	if to, ok := w.consumer.(broker.Replier); ok {
		life := w.state.Life
		w.replies = &replies{to: to, ended: w.Ended, journal: func(ctx context.Context, f feed.Fact) error {
			_, err := w.journal(ctx, life, f)
			return err
		}}
		w.replies.start(ctx)
		w.replies.add(w.state.Requests)
	}
	return nil
}

// interrupted returns an error when the driver was stopped, or replies cannot be sent.
func (w *intake) interrupted(ctx context.Context) error {
	if w.replies != nil && ctx.Err() == nil {
		return context.Cause(w.replies.ctx)
	}
	return context.Cause(ctx)
}

// runs returns errChanged when the source does not run any more.
func (w *intake) runs(ctx context.Context) error {
	s, err := w.loadUnlessHeld(ctx)
	if err == nil && (s.Phase != feed.Running || s.Life != w.state.Life) || fault.KindOf(err) == fault.NotFound {
		return errChanged
	}
	if err == nil {
		w.state = s
	}
	return err // the notice of a change does not come again
}

// progress reports the totals if they have changed, every reportEvery.
func (w *intake) progress(ctx context.Context) error {
	if w.Now().Sub(w.looked) < reportEvery && w.state.Joined {
		return nil
	}
	if w.state.Error != nil && !w.fetched { // The report clears the error, and a login proves little.
		return nil
	}
	if err := w.measure(ctx); err != nil {
		return err
	}
	if w.failures > 0 {
		w.Log.Info("a source succeeds again", "source", w.ID, "failures", w.failures)
		w.failures = 0
	}
	if w.total == w.state.Progress && w.state.Error == nil {
		return nil
	}
	return w.report(ctx, feed.Fact{Event: feed.Progressed, Progress: new(w.total)})
}

// measure updates the lag and the rate in the totals.
func (w *intake) measure(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, brokerWithin)
	defer cancel()
	behind, err := w.consumer.Behind(ctx)
	if err != nil {
		return err
	}
	now, n := w.Now(), w.total.Messages()
	w.total.Behind, w.total.Rate = behind, math.Round(10*float64(n-w.count)/max(now.Sub(w.looked), reportEvery).Seconds())/10
	w.looked, w.count = now, n
	return nil
}

// idle returns the totals of a source that reads nothing now.
func (w *intake) idle() *feed.Progress {
	total := w.total
	total.Rate = 0
	return &total
}

// report journals what was done.
func (w *intake) report(ctx context.Context, f feed.Fact) error {
	s, err := w.journal(ctx, w.state.Life, f)
	if err == nil {
		w.state = s
	}
	return err
}

// journal is safe for many goroutines.
func (w *intake) journal(ctx context.Context, life string, f feed.Fact) (feed.State, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishWithin)
	defer cancel()
	return entity.Answer[feed.State](w.Router.Ask(ctx, Key(w.ID), Report{Epoch: w.Epoch, Life: life, Fact: f}))
}

// shut closes the consumer, if it is open. Messages that were not acknowledged are delivered again.
func (w *intake) shut() {
	if w.replies != nil {
		w.replies.stop()
		w.replies = nil
	}
	if v, ok := w.consumer.(broker.Volatile); ok {
		w.total.Lost += v.Unacknowledged()
	}
	if w.consumer != nil {
		if err := w.consumer.Close(); err != nil {
			w.Log.Debug("the connection of a source was not closed correctly", "source", w.ID, "err", err)
		}
		w.consumer = nil
	}
}
