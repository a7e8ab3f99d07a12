package sinkactor

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	pollMin      = 200 * time.Millisecond // between two looks for results
	pollMax      = time.Second            // when there are none
	writeWithin  = time.Minute            // one try to write a batch, connecting included
	reportWithin = 10 * time.Second       // what was written is journaled within, or it is written again
)

// tries is how a destination that fails is tried again, for ever.
var tries = backoff.Exponential{Min: 500 * time.Millisecond, Max: time.Minute, Jitter: 0.5}

// delivery works for one sink under one epoch, until the first error.
type delivery struct {
	*Options
	*driver.Job
	stored *sync.Map // of all sinks of the node, by id: the sorted ids of the records that a broker has of a failed batch

	dest     Destination     // nil: not open
	producer broker.Producer // instead of dest, for a broker
	life     string          // of the sink that dest, hand and ahead are of
	hand     *batch          // read, and maybe planned: it need not be read again
	grown    time.Time       // since when the batch that is not planned yet has a result; zero: it has none
	ahead
}

// ahead is how far results were looked at that the sink does not want; it is not journaled each time.
type ahead struct {
	cursor string
	of     string // State.Cursor that it is ahead of
	count  int    // results in between
	since  time.Time
}

// destError is trouble of the destination, rather than of this cluster.
type destError struct{ error }

func (e destError) Unwrap() error { return e.error }

// run delivers until the sink does not run any more, or something fails. The sink keeps what its destination said.
func (d *delivery) run(ctx context.Context) error {
	defer d.shut()
	for {
		s, err := d.get(ctx)
		if fault.KindOf(err) == fault.NotFound {
			d.stored.Delete(d.ID)
			return nil // it was deleted
		}
		if err != nil || s.Phase != sink.Running {
			return err
		}
		s, err = d.deliver(ctx, s)
		var trouble destError
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.As(err, &trouble):
			if d.Failed != nil {
				d.Failed()
			}
			if _, err := d.report(ctx, &s, sink.Fact{Event: sink.FailedTry, Error: task.FailureOf(d.ID, trouble.error), Tries: s.Tries + 1}); err != nil {
				return err
			}
			return backoff.Asked(fault.New(fault.Unavailable, "sink.deliver", d.ID, "%w", trouble.error), tries.Delay(s.Tries+1, d.Jitter()))
		case err != nil:
			return err
		}
	}
}

// deliver writes batch after batch until the sink does not run any more, or something fails; then the state is the newest that is known.
func (d *delivery) deliver(ctx context.Context, s sink.State) (sink.State, error) {
	if d.life != s.Life {
		d.shut()
		d.life, d.hand, d.ahead, d.grown = s.Life, nil, ahead{}, time.Time{}
	}
	for poll := pollMin; s.Phase == sink.Running; {
		var said []sink.Fact
		if s.Next != nil {
			if err := d.write(ctx, &s); err != nil {
				return s, err
			}
			said = append(said, sink.Fact{Event: sink.Delivered, Seq: s.Next.Seq, At: d.Now()})
		}
		then, err := s.After(said)
		if err != nil {
			return s, err
		}
		next, wait, gathered := d.plan(ctx, &then)
		if said = append(said, next...); len(said) > 0 {
			if s, err = d.report(ctx, &s, said...); err != nil {
				return s, err
			}
			poll = pollMin
		}
		if gathered != nil {
			return s, gathered
		}
		d.Succeeded() // its batch was written, or it has none
		if wait == 0 {
			if len(said) > 0 {
				continue
			}
			wait = poll
			poll = min(poll*3/2, pollMax)
		}
		if d.Wait(ctx, wait) || ctx.Err() != nil {
			return s, nil // run looks at what has changed
		}
	}
	return s, nil
}

// plan looks for the next batch and returns what is to be journaled of it: nothing when there is none yet. wait is how long it grows.
func (d *delivery) plan(ctx context.Context, s *sink.State) (facts []sink.Fact, wait time.Duration, err error) {
	from, skipped := s.Cursor, 0
	if d.ahead.of == s.Cursor && d.ahead.cursor != "" {
		from, skipped = d.ahead.cursor, d.ahead.count
	}
	b, err := d.gather(ctx, s.Def, from)
	if err != nil {
		return nil, 0, err
	}
	skipped += b.looked - len(b.items)
	switch {
	case len(b.items) == 0:
		now, since := d.Now(), d.ahead.since
		if d.ahead.of != s.Cursor || since.IsZero() {
			since = now
		}
		if b.upTo != s.Cursor {
			d.ahead = ahead{cursor: b.upTo, of: s.Cursor, count: skipped, since: since}
			if skipped >= skipMax || now.Sub(since) >= skipAfter {
				facts = []sink.Fact{{Event: sink.SkippedOver, Cursor: b.upTo, At: now}}
			}
		}
		return facts, 0, nil
	case !b.full:
		now := d.Now()
		if d.grown.IsZero() {
			d.grown = now
		}
		// Old is what ended long ago, or was seen long ago: the clock that it ended by may be ahead.
		if left := time.Duration(s.Def.Every) - max(now.Sub(b.oldest), now.Sub(d.grown)); left > 0 {
			return nil, left, nil
		}
	}
	d.grown = time.Time{}
	p := &sink.Plan{Seq: s.Seq + 1, UpTo: b.upTo, Rows: len(b.items), Newest: b.newest}
	d.hand, b.seq = b, p.Seq
	return []sink.Fact{{Event: sink.Planned, Plan: p, At: d.Now()}}, 0, nil
}

// write brings the batch that is planned to the destination.
func (d *delivery) write(ctx context.Context, s *sink.State) (err error) {
	b := d.hand
	if d.hand = nil; b == nil || b.seq != s.Next.Seq || b.upTo != s.Next.UpTo {
		if b, err = d.gatherAgain(ctx, s); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, writeWithin, fault.New(fault.Timeout, "sink.write", d.ID, "the destination did not accept a batch within %v", writeWithin))
	defer cancel()
	if broker.IsURL(s.Def.URL) {
		if err := d.publish(ctx, s.Def, b); err != nil {
			return destError{err}
		}
		return nil
	}
	if d.dest == nil {
		if d.dest, err = d.Open(ctx, s.Def, s.Life); err != nil {
			return destError{err}
		}
	}
	if err := d.dest.Write(ctx, s.Object(b.seq), b.items); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return destError{err}
	}
	return nil
}

// shut closes the destination, if it is open.
func (d *delivery) shut() {
	for _, c := range []io.Closer{d.dest, d.producer} {
		if c == nil {
			continue
		}
		if err := c.Close(); err != nil {
			d.Log.Debug("destination of a sink was not closed correctly", "sink", d.ID, "err", err)
		}
	}
	d.dest, d.producer = nil, nil
}

func (d *delivery) get(ctx context.Context) (sink.State, error) {
	return entity.Answer[sink.State](d.Router.Ask(ctx, Key(d.ID), Get{}))
}

// report journals what was done, and returns what is true now. What was written is worth a while: it is reported although ctx ends.
func (d *delivery) report(ctx context.Context, s *sink.State, facts ...sink.Fact) (sink.State, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportWithin)
	defer cancel()
	now, err := entity.Answer[sink.State](d.Router.Ask(ctx, Key(d.ID), Report{Epoch: d.Epoch, Life: s.Life, Facts: facts}))
	if err != nil {
		return *s, err
	}
	return now, nil
}
