package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const opRocketMQWrite = "rocketmq.write"

// rocketmqProducer writes at least once. A repeated record has the same message id.
type rocketmqProducer struct {
	cl       *rocketmq.Client
	topic    string
	queues   []rocketmq.Queue
	routedAt time.Time

	deadLetters bool // A source cannot remember stored records, so the master alone confirms them.
}

func produceRocketMQ(ctx context.Context, e endpoint, w Writer) (broker.Producer, error) {
	p := &rocketmqProducer{cl: newRocketMQ(e, w.Password), topic: e.Topic}
	if err := p.route(ctx); err != nil {
		p.cl.Close()
		return nil, err
	}
	return p, nil
}

func (p *rocketmqProducer) route(ctx context.Context) (err error) {
	if time.Since(p.routedAt) < rocketmqRefreshEvery {
		return nil
	}
	if p.queues, err = p.cl.WriteQueues(ctx, p.topic); err == nil {
		p.routedAt = time.Now()
	}
	return rocketmqFailed(opRocketMQWrite, p.topic, err)
}

// Send writes to the queues concurrently, and to each queue in order. After an error it names the
// stored records. They include those that only the master has: a repeat would add duplicates there,
// and the replica copies the first message anyway when it is back.
func (p *rocketmqProducer) Send(ctx context.Context, b broker.Batch) error {
	stored, err := p.send(ctx, b.Records)
	if _, large := errors.AsType[*broker.TooLargeError](err); err == nil || large {
		return err
	}
	if p.deadLetters && rocketmq.IsUnreplicated(err) {
		return nil
	}
	return &broker.PartialError{Stored: stored, Err: err}
}

func (p *rocketmqProducer) send(ctx context.Context, all []broker.Record) (stored []string, err error) {
	if err := p.route(ctx); err != nil {
		return nil, err
	}
	messages, records := map[int][]rocketmq.Outgoing{}, map[int][]broker.Record{}
	for _, r := range all {
		if r.ID == "" { // a dead letter
			r.ID = rand.Text()
		}
		at := rocketmqQueueOf(&r, len(p.queues))
		if at < 0 || at >= len(p.queues) {
			return nil, fault.New(fault.Unavailable, opRocketMQWrite, p.topic, "the topic has no writable queue %d", at).
				WithRemedy("add queues, or use a partition from 0 to %d", len(p.queues)-1)
		}
		messages[at], records[at] = append(messages[at], rocketmqOutgoing(&r)), append(records[at], r)
	}
	var mu sync.Mutex
	var unreplicated error // Other errors have precedence.
	err = rocketmqEach(slices.Collect(maps.Keys(messages)), func(at int) error {
		sent, err := p.cl.Send(ctx, p.queues[at], messages[at])
		mu.Lock()
		defer mu.Unlock()
		for _, r := range records[at][:sent] {
			stored = append(stored, r.ID)
		}
		switch {
		case errors.Is(err, rocketmq.ErrTooLarge):
			return &broker.TooLargeError{Size: records[at][sent].Size()}
		case rocketmq.IsUnreplicated(err):
			unreplicated = err
			return nil
		}
		return rocketmqFailed(opRocketMQWrite, p.topic, err)
	})
	return stored, cmp.Or(err, rocketmqFailed(opRocketMQWrite, p.topic, unreplicated))
}

// rocketmqQueueOf hashes keys as the hash selector of the Go client does.
func rocketmqQueueOf(r *broker.Record, queues int) int {
	if r.Partition != nil {
		return *r.Partition
	}
	h := fnv.New32a()
	h.Write([]byte(cmp.Or(r.Key, r.ID)))
	return int(h.Sum32() % uint32(queues))
}

func rocketmqOutgoing(r *broker.Record) rocketmq.Outgoing {
	properties := make(map[string]string, len(r.Headers)+2)
	for _, h := range r.Headers {
		properties[h.Name] = h.Value
	}
	id := sha256.Sum256([]byte(r.ID))
	properties[primitive.PropertyUniqueClientMessageIdKeyIndex] = fmt.Sprintf("%X", id[:16])
	properties[primitive.PropertyKeys] = r.Key
	return rocketmq.Outgoing{Body: r.Body, Properties: properties}
}

// Close closes the connections.
func (p *rocketmqProducer) Close() error {
	p.cl.Close()
	return nil
}
