package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/open-autoglm/autoglm/actors/broker"
)

// kafkaFetchBytes is the compressed size of a fetch from one broker. A larger batch comes alone.
const kafkaFetchBytes = 1 << 20

var errKafkaRecreated = errors.New("the topic was deleted and created again")

// kafkaConsumer is a member of a consumer group. kafka_group.go has its membership and commits.
type kafkaConsumer struct {
	*kafkaCluster
	group   Group
	topicID [16]byte
	mark    string          // kafkaMark(topicID)
	starts  map[int32]int64 // of the partitions that had no offset when the source was new
	joined  chan error      // result of the first attempt to join

	partitions atomic.Int32 // of the topic

	cl           *kgo.Client
	running      context.Context // of cl
	stop         context.CancelCauseFunc
	decompressor kafkaDecompressor
	bufferFull   bool         // the previous poll had errKafkaBufferFull
	dead         *kafkaWriter // nil before the first dead letter

	mu    sync.Mutex // the library assigns partitions in its own goroutine
	owned map[int32]*offsetTracker
}

func consumeKafka(ctx context.Context, e endpoint, g Group) (_ broker.Consumer, err error) {
	c := &kafkaConsumer{
		kafkaCluster: &kafkaCluster{endpoint: e, password: g.Password}, group: g,
		starts: map[int32]int64{}, joined: make(chan error, 1), owned: map[int32]*offsetTracker{},
	}
	c.running, c.stop = context.WithCancelCause(context.Background())
	if err := c.inspect(ctx); err != nil {
		return nil, c.readFailed(err)
	}
	c.cl, err = c.client(append(c.groupOptions(),
		kgo.WithContext(c.running), kgo.ConsumeTopics(c.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), // commits pass the markers of transactions, so the lag reaches 0
		kgo.FetchMaxBytes(kafkaFetchBytes), kgo.WithDecompressor(&c.decompressor), kgo.FetchMaxWait(broker.FetchWait/2),
	)...)
	if err != nil {
		return nil, c.readFailed(err)
	}
	if err := c.readFailed(c.join(ctx)); err != nil {
		_ = c.Close() // the first error is the cause
		return nil, err
	}
	return c, nil
}

// Fetch returns the next records. Notices of lost and unreadable records come in addition to n.
func (c *kafkaConsumer) Fetch(ctx context.Context, n int) (all []broker.Message, err error) {
	if c.bufferFull {
		c.decompressor.used.Store(c.cl.BufferedFetchBytes())
		c.bufferFull = false
	}
	polling, cancel := context.WithTimeout(ctx, broker.FetchWait)
	defer cancel()
	for _, f := range c.cl.PollRecords(polling, n) {
		for _, t := range f.Topics {
			if t.TopicID != c.topicID && t.TopicID != [16]byte{} {
				return nil, c.readFailed(errKafkaRecreated)
			}
			for _, p := range t.Partitions {
				all = c.appendMessages(all, p)
				err = cmp.Or(err, c.handle(p))
			}
		}
	}
	if err = cmp.Or(context.Cause(ctx), err); err == nil && len(all) == 0 {
		err = c.commit(ctx)
	}
	if err != nil {
		return nil, c.readFailed(err)
	}
	return all, nil
}

func (c *kafkaConsumer) appendMessages(all []broker.Message, p kgo.FetchPartition) []broker.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := cmp.Or(c.owned[p.Partition], newOffsetTracker(-1)) // a partition that was just revoked gets no commit
	prefix := strconv.Itoa(int(p.Partition)) + "-"
	position := func(offset int64) string { return prefix + strconv.FormatInt(offset, 10) }
	for _, r := range p.Records {
		if from, to := t.expected(), min(r.Offset, p.LogStartOffset); 0 <= from && from < to {
			all = append(all, broker.Message{Position: position(from), Lost: uint64(to - from), Raw: t.add(to)})
		}
		if r.Attrs.IsControl() { // the end of a transaction
			t.skip(r.Offset + 1)
			continue
		}
		m := broker.Message{
			Position: position(r.Offset), Stamp: c.mark + "@" + strconv.FormatInt(r.Timestamp.UnixMilli(), 10),
			Key: string(r.Key), Body: r.Value, Raw: t.add(r.Offset + 1),
		}
		for _, h := range r.Headers {
			m.Headers = append(m.Headers, broker.Header{Name: h.Key, Value: string(h.Value)})
		}
		all = append(all, m)
	}
	if large, ok := errors.AsType[*kgo.ErrDecompressTooLarge](p.Err); ok {
		all = append(all, broker.Message{
			Position: position(large.Offset), Stamp: c.mark, Raw: t.add(large.NextOffset),
			Unread: fmt.Sprintf("the decompressed batch with the offsets %d to %d has more than %d bytes", large.Offset, large.NextOffset-1, kafkaDecompressMax),
		})
	}
	return all
}

// handle returns the error of a partition, unless reading can continue.
func (c *kafkaConsumer) handle(p kgo.FetchPartition) error {
	if large, ok := errors.AsType[*kgo.ErrDecompressTooLarge](p.Err); ok {
		c.cl.SetOffsets(map[string]map[int32]kgo.EpochOffset{c.Topic: {p.Partition: {Epoch: large.Epoch, Offset: large.NextOffset}}})
		return nil
	}
	if errors.Is(p.Err, errKafkaBufferFull) {
		c.bufferFull = true
		return nil
	}
	if _, rewound := errors.AsType[*kgo.ErrDataLoss](p.Err); rewound || errors.Is(p.Err, context.DeadlineExceeded) {
		return nil
	}
	return p.Err
}

// Ack commits each partition up to its first message that is not acknowledged.
func (c *kafkaConsumer) Ack(ctx context.Context, done []broker.Message) error {
	for i := range done {
		done[i].Raw.(*offsetAck).done = true
	}
	return c.readFailed(c.commit(ctx))
}

// DeadLetter writes with an idempotent producer.
func (c *kafkaConsumer) DeadLetter(ctx context.Context, topic, source string, all []broker.Refused) error {
	if c.dead != nil && c.dead.topic != topic {
		_, c.dead = c.dead.Close(), nil
	}
	if c.dead == nil {
		w := &kafkaWriter{kafkaCluster: c.kafkaCluster, topic: topic}
		if err := w.open(ctx); err != nil {
			return err
		}
		c.dead = w
	}
	return sendDeadLetters(ctx, c.dead, source, all)
}

// Hold only reports fencing. The library sends heartbeats however long a message takes.
func (c *kafkaConsumer) Hold(context.Context) error { return c.readFailed(context.Cause(c.running)) }

// Behind returns the lag of the group in all partitions. It also detects an unreachable cluster, which a poll does not report.
func (c *kafkaConsumer) Behind(ctx context.Context) (lag int64, err error) {
	topic, err := c.describe(ctx, c.cl, c.Topic)
	if err == nil && topic.TopicID != c.topicID {
		err = errKafkaRecreated
	}
	if err == nil {
		err = c.checkAssignment(ctx, int32(len(topic.Partitions)))
	}
	if err != nil {
		return 0, c.readFailed(err)
	}
	all, err := c.ranges(ctx, c.cl)
	if kerr.IsRetriable(err) { // a partition without a leader does not stop the others
		return -1, nil
	}
	for _, r := range all {
		lag += max(0, r.end-max(r.first, r.committed))
	}
	return lag, c.readFailed(err)
}

// Close leaves the group.
func (c *kafkaConsumer) Close() error {
	member, _ := c.cl.GroupMetadata()
	stopped := c.running.Err() != nil
	c.stop(kgo.ErrClientClosed)
	c.cl.Close()
	if c.dead != nil {
		_ = c.dead.Close() // it cannot fail
	}
	if member == "" || stopped {
		return nil
	}
	return c.leave(member)
}

func (c *kafkaConsumer) readFailed(err error) error {
	if err != nil {
		err = cmp.Or(context.Cause(c.running), err)
	}
	return c.failed("kafka.read", c.Topic, err)
}
