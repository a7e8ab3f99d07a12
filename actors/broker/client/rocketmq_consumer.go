package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

const (
	rocketmqBufferMax  = 16 << 20             // bytes that are pulled and not fetched; also the bytes after which a Fetch returns
	rocketmqContentMax = 16 << 20             // bytes of a decompressed body
	rocketmqLinger     = 5 * time.Millisecond // a Fetch waits this long for further pulls, because a pull has only 32 messages
	rocketmqIdleMin    = time.Second          // between two empty pulls, if a broker does not hold them
)

// rocketmqConsumer is a member of a consumer group. rocketmq_group.go has its membership and commits.
// Each owned queue has one pull, which is running, waits in pulls, or is current.
type rocketmqConsumer struct {
	cl     *rocketmq.Client
	member rocketmq.Member

	queues      []rocketmq.Queue // of the topic
	online      []rocketmq.Queue // those with a master
	owned       map[rocketmq.Queue]*rocketmqQueue
	heartbeatAt time.Time
	balanced    bool

	pulls    chan *rocketmqPull
	current  *rocketmqPull // has messages that are not fetched yet
	buffered atomic.Int64  // bytes of the pulls that have returned
	running  context.Context
	stop     context.CancelFunc
	pulling  sync.WaitGroup
}

// rocketmqQueue is a queue that this member reads.
type rocketmqQueue struct {
	rocketmq.Queue
	*offsetTracker
	stale bool // someone else has changed the offset at the broker
	reset bool // the broker has moved the offset, so the next commit replaces any other
}

type rocketmqPull struct {
	rocketmq.Pulled
	queue   *rocketmqQueue
	dropped bool // the buffer was full
	err     error
}

func consumeRocketMQ(ctx context.Context, e endpoint, g Group) (broker.Consumer, error) {
	c := &rocketmqConsumer{cl: newRocketMQ(e, g.Password), member: rocketmq.Member{Group: g.Name, Topic: e.Topic, Name: g.Member}, pulls: make(chan *rocketmqPull)}
	if tags := e.Params.Get("tags"); tags != "" {
		c.member.Tags = strings.Split(tags, ",")
	}
	c.running, c.stop = context.WithCancel(context.Background())
	err := c.heartbeat(ctx)
	if err == nil && !g.Joined {
		err = c.commitStart(ctx, g.FromEnd)
	}
	if err != nil {
		_ = c.Close() // it cannot fail
		return nil, c.failed(err)
	}
	return c, nil
}

// Fetch returns messages of the queues in the order in which their pulls return.
func (c *rocketmqConsumer) Fetch(ctx context.Context, n int) (all []broker.Message, err error) {
	if err = c.heartbeat(ctx); err == nil {
		err = c.rebalance(ctx)
	}
	if err == nil {
		all, err = c.collect(ctx, n)
	}
	if err == nil && len(all) == 0 {
		err = c.commit(ctx) // of messages with other tags
	}
	return all, c.failed(err)
}

func (c *rocketmqConsumer) collect(ctx context.Context, n int) (all []broker.Message, err error) {
	timer := time.NewTimer(broker.FetchWait)
	defer timer.Stop()
	for size := 0; len(all) < n && size < rocketmqBufferMax; {
		if c.current == nil {
			select {
			case c.current = <-c.pulls:
			case <-timer.C:
				return all, nil
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		if c.current.err != nil {
			return nil, c.current.err
		}
		if m, ok := c.next(); ok {
			if all, size = append(all, m), size+m.Size(); len(all) == 1 {
				timer.Reset(rocketmqLinger)
			}
		}
	}
	return all, nil
}

// next takes one message of the current pull. After the last one, it starts the next pull of the queue.
func (c *rocketmqConsumer) next() (m broker.Message, ok bool) {
	p, q := c.current, c.current.queue
	owned := c.owned[q.Queue] == q
	for owned && len(p.Messages) > 0 {
		stored := &p.Messages[0]
		if p.Messages = p.Messages[1:]; c.member.Accepts(stored.Properties[primitive.PropertyTags]) {
			return q.message(stored), true
		}
	}
	c.current = nil
	c.buffered.Add(-p.Bytes)
	if !owned {
		return m, false
	}
	if !p.dropped {
		from := q.expected()
		next, lost := rocketmqContinue(from, p.Pulled)
		if q.reset = q.reset || p.Moved; lost > 0 {
			m = broker.Message{Position: q.position(from), Lost: lost, Raw: q.add(next)}
		} else {
			q.skip(next)
		}
	}
	c.pull(q)
	return m, m.Lost > 0
}

// rocketmqContinue returns the offset of the next pull, and how many unread messages have expired. from is -1 for a group without an offset.
func rocketmqContinue(from int64, p rocketmq.Pulled) (next int64, lost uint64) {
	switch {
	case p.Moved && from > p.Max: // the broker has lost data; its suggestion, the end, would skip new messages
		return p.Min, 0
	case p.Moved && 0 <= from && from < p.Min:
		return max(p.Min, p.Next), uint64(p.Min - from)
	}
	return p.Next, 0
}

// pull starts the next pull of a queue.
func (c *rocketmqConsumer) pull(q *rocketmqQueue) {
	offset := max(q.expected(), 0)
	c.pulling.Go(func() {
		p, idle := &rocketmqPull{queue: q}, time.After(rocketmqIdleMin)
		p.Pulled, p.err = c.cl.Pull(c.running, q.Queue, c.member, offset)
		if p.err == nil && p.Next == offset && !p.Moved {
			select {
			case <-idle:
			case <-c.running.Done():
			}
		}
		if before := c.buffered.Add(p.Bytes) - p.Bytes; before >= rocketmqBufferMax {
			c.buffered.Add(-p.Bytes)
			p.Pulled, p.dropped = rocketmq.Pulled{}, true
		}
		select {
		case c.pulls <- p:
		case <-c.running.Done():
		}
	})
}

func (q *rocketmqQueue) position(offset int64) string {
	return fmt.Sprintf("%.64s-%d-%d", q.Broker, q.ID, offset)
}

func (q *rocketmqQueue) message(s *rocketmq.Stored) broker.Message {
	m := broker.Message{
		Position: q.position(s.Offset), Stamp: fmt.Sprintf("%s/%d/%s", q.Broker, s.StoredAt, s.Properties[primitive.PropertyUniqueClientMessageIdKeyIndex]),
		Key: strings.TrimSpace(s.Properties[primitive.PropertyKeys]), Raw: q.add(s.Offset + 1),
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if !broker.IsRocketMQSystemProperty(name) {
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: s.Properties[name]})
		}
	}
	var err error
	if m.Body, err = s.Content(rocketmqContentMax); err != nil {
		m.Body, m.Unread = s.Body, err.Error()
	}
	return m
}

// Ack commits each queue up to its first message that is not acknowledged.
func (c *rocketmqConsumer) Ack(ctx context.Context, done []broker.Message) error {
	for i := range done {
		done[i].Raw.(*offsetAck).done = true
	}
	return c.failed(c.commit(ctx))
}

// DeadLetter sends ordinary messages, because the dead-letter queue of a group cannot carry a reason.
func (c *rocketmqConsumer) DeadLetter(ctx context.Context, topic, source string, all []broker.Refused) error {
	return sendDeadLetters(ctx, &rocketmqProducer{cl: c.cl, topic: topic, deadLetters: true}, source, all)
}

// Hold keeps the membership in the group.
func (c *rocketmqConsumer) Hold(ctx context.Context) error { return c.failed(c.heartbeat(ctx)) }

// Behind returns the lag of the group in all queues.
func (c *rocketmqConsumer) Behind(ctx context.Context) (int64, error) {
	if len(c.online) < len(c.queues) {
		return -1, nil
	}
	var lag atomic.Int64
	err := rocketmqEach(c.online, func(q rocketmq.Queue) error {
		committed, err := c.cl.Committed(ctx, q, c.member.Group)
		if err != nil {
			return err
		}
		if own := c.owned[q]; own != nil {
			own.compare(committed)
		}
		first, end, err := c.cl.Bounds(ctx, q)
		lag.Add(max(0, end-max(first, committed)))
		return err
	})
	return lag.Load(), c.failed(err)
}

// Close ends the pulls and leaves the group.
func (c *rocketmqConsumer) Close() error {
	c.stop()
	c.pulling.Wait()
	c.cl.Close()
	return nil
}

func (c *rocketmqConsumer) failed(err error) error {
	return rocketmqFailed("rocketmq.read", c.member.Topic, err)
}
