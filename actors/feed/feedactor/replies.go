package feedactor

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// replies answers journaled requests when their tasks end, in any order. It lives as long as one consumer.
type replies struct {
	to      broker.Replier
	ended   func(ctx context.Context, whose, id string) (*task.Record, error)
	journal func(ctx context.Context, f feed.Fact) error

	ctx   context.Context // its cause is the first error
	fail  context.CancelCauseFunc
	group sync.WaitGroup
	ready chan feed.Request // without their results, so that only one batch of those is in memory
	open  atomic.Int64      // requests without a reply
}

func (r *replies) start(ctx context.Context) {
	r.ctx, r.fail = context.WithCancelCause(ctx)
	r.ready = make(chan feed.Request, feed.RequestsMax)
	r.group.Go(func() {
		for r.ctx.Err() == nil {
			if err := r.answer(); err != nil {
				r.fail(err)
			}
		}
	})
}

// stop returns when all goroutines have ended.
func (r *replies) stop() {
	r.fail(context.Canceled)
	r.group.Wait()
}

// add waits for the tasks of requests.
func (r *replies) add(all []feed.Request) {
	r.open.Add(int64(len(all)))
	for _, q := range all {
		r.group.Go(func() {
			if q.Task != "" {
				_, _ = r.ended(r.ctx, q.Tenant, q.Task) // replyTo reads it again, and handles an error
			}
			select {
			case r.ready <- q:
			case <-r.ctx.Done():
			}
		})
	}
}

// answer waits for a request that is ready, and answers it together with the others that are.
func (r *replies) answer() error {
	var all []broker.Reply
	var ids []string
	for size := 0; len(all) == 0 || len(r.ready) > 0 && size < bytesMax; {
		select {
		case q := <-r.ready:
			reply, err := r.replyTo(q)
			if err != nil {
				return err
			}
			all, ids, size = append(all, reply), append(ids, q.ID), size+reply.Size()
		case <-r.ctx.Done():
			return nil
		}
	}
	if err := r.send(all); err != nil {
		return err
	}
	defer r.open.Add(-int64(len(ids)))
	return r.journal(r.ctx, feed.Fact{Event: feed.Replied, Answered: ids})
}

func (r *replies) replyTo(q feed.Request) (broker.Reply, error) {
	if q.Task == "" {
		return q.Refusal(&task.Failure{Kind: fault.Invalid.String(), Message: q.Reason}), nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, submitWithin)
	defer cancel()
	record, err := r.ended(ctx, q.Tenant, q.Task)
	if kind := fault.KindOf(err); kind == fault.NotFound || kind == fault.Corrupt { // no later try has a result
		return q.Refusal(task.FailureOf(q.Task, err)), nil
	}
	if err != nil {
		return broker.Reply{}, err
	}
	m, err := new(sink.Encoder).Encode(q.ID, q.Task, record)
	return q.Reply(m), err
}

// send truncates replies that are too large, as a sink does.
func (r *replies) send(all []broker.Reply) (err error) {
	ctx, cancel := context.WithTimeout(r.ctx, brokerWithin)
	defer cancel()
	for again := true; again; {
		err, again = r.to.Reply(ctx, all), false
		if large, ok := errors.AsType[*broker.TooLargeError](err); ok {
			for i := range all {
				again = sink.Truncate(&all[i].Record, large.Size) || again
			}
		}
	}
	return err
}
