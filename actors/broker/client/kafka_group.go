package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	kafkaLeaveWithin = 2 * time.Second
	// kafkaTopicMark starts the metadata of a commit, and the id of the topic follows. Brokers accept commits by the name of a topic,
	// so a late commit could otherwise skip messages of a new topic with the same name.
	kafkaTopicMark = "autoglm-topic-id="
)

func kafkaMark(topicID [16]byte) string { return fmt.Sprintf("%s%x", kafkaTopicMark, topicID) }

// kafkaOffset returns a committed offset, or -1 if it belongs to another topic of the same name.
func kafkaOffset(offset int64, metadata, mark string) int64 {
	if strings.HasPrefix(metadata, kafkaTopicMark) && metadata != mark && metadata != kafkaMark([16]byte{}) { // brokers before 2.8 have no ids
		return -1
	}
	return offset
}

// kafkaRange is the state of a partition at the broker.
type kafkaRange struct {
	first, end int64 // end excludes open transactions
	committed  int64 // -1: none
}

// ranges returns the state of all partitions.
func (c *kafkaConsumer) ranges(ctx context.Context, cl *kgo.Client) (map[int32]kafkaRange, error) {
	admin := kadm.NewClient(cl)
	committed, err := admin.FetchOffsets(ctx, c.group.Name)
	if err = cmp.Or(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	firsts, err := admin.ListStartOffsets(ctx, c.Topic)
	if err = cmp.Or(err, firsts.Error()); err != nil {
		return nil, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, c.Topic)
	if err = cmp.Or(err, ends.Error()); err != nil {
		return nil, err
	}
	all := map[int32]kafkaRange{}
	for p, end := range ends[c.Topic] {
		r := kafkaRange{first: firsts[c.Topic][p].Offset, end: end.Offset, committed: -1}
		if o, ok := committed.Lookup(c.Topic, p); ok {
			r.committed = kafkaOffset(o.At, o.Metadata, c.mark)
		}
		all[p] = r
	}
	return all, nil
}

// inspect reads the id of the topic. For a new source, it also sets where partitions without an offset start.
func (c *kafkaConsumer) inspect(ctx context.Context) error {
	cl, err := c.client(kgo.MaxDecompressBatchBytes(kafkaDecompressMax))
	if err != nil {
		return err
	}
	defer cl.Close()
	c.decompressor.batch = cl.OptValue(kgo.WithDecompressor).(kgo.Decompressor) // only a client can create one with a limit
	topic, err := c.describe(ctx, cl, c.Topic)
	if err != nil {
		return err
	}
	c.partitions.Store(int32(len(topic.Partitions)))
	if c.topicID, c.mark = topic.TopicID, kafkaMark(topic.TopicID); c.group.Joined {
		return nil
	}
	all, err := c.ranges(ctx, cl)
	for p, r := range all {
		switch {
		case r.committed >= 0:
		case c.group.FromEnd:
			c.starts[p] = r.end
		default:
			c.starts[p] = r.first
		}
	}
	return err
}

// groupOptions make a static member: the next node of the source takes its partitions at once, and the broker fences the previous one.
// Both assignors revoke all partitions at a rebalance.
func (c *kafkaConsumer) groupOptions() []kgo.Opt {
	revoke := func(context.Context, *kgo.Client, map[string][]int32) {
		c.mu.Lock()
		defer c.mu.Unlock()
		clear(c.owned)
	}
	return []kgo.Opt{
		kgo.ConsumerGroup(c.group.Name), kgo.InstanceID(kafkaInstanceID(c.group.Member)), kgo.DisableAutoCommit(),
		kgo.Balancers(kafkaBalancer{kgo.RangeBalancer(), &c.partitions}, kafkaBalancer{kgo.RoundRobinBalancer(), &c.partitions}),
		kgo.HeartbeatInterval(time.Second), kgo.WithHooks(c),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { c.reportJoin(nil) }),
		kgo.OnPartitionsRevoked(revoke), kgo.OnPartitionsLost(revoke), kgo.OnOffsetsFetched(c.track), kgo.AdjustFetchOffsetsFn(c.seek),
	}
}

// kafkaInstanceID replaces the characters that Kafka does not allow.
func kafkaInstanceID(member string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '.'
	}, member)
}

// OnGroupManageError implements kgo.HookGroupManageError. A fenced member stops, because the library would join again and fence its successor.
func (c *kafkaConsumer) OnGroupManageError(err error) {
	if errors.Is(err, kerr.FencedInstanceID) {
		c.stop(err)
	}
	c.reportJoin(err)
}

func (c *kafkaConsumer) reportJoin(err error) {
	select {
	case c.joined <- err:
	default:
	}
}

// join waits for the first assignment and commits the start offsets. Only a member can commit in a group that has members.
func (c *kafkaConsumer) join(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case err := <-c.joined:
		if err != nil {
			return err
		}
	}
	return kafkaRetry(ctx, func() error { return c.commitOffsets(ctx, c.starts) })
}

// track starts to track the assigned partitions.
func (c *kafkaConsumer) track(_ context.Context, _ *kgo.Client, r *kmsg.OffsetFetchResponse) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			offset := kafkaOffset(p.Offset, *cmp.Or(p.Metadata, new("")), c.mark)
			if start, ok := c.starts[p.Partition]; ok && offset < 0 {
				offset = start
			}
			c.owned[p.Partition] = newOffsetTracker(offset)
		}
	}
	return nil
}

// seek makes the library start at the offsets of track.
func (c *kafkaConsumer) seek(_ context.Context, all map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range all[c.Topic] {
		switch t := c.owned[p]; {
		case t == nil:
			return nil, fmt.Errorf("the broker returned no offset for partition %d", p)
		case t.committed < 0:
			all[c.Topic][p] = kgo.NewOffset().AtStart()
		default:
			all[c.Topic][p] = kgo.NewOffset().At(t.committed)
		}
	}
	return all, nil
}

// commit stores the acknowledged offsets. A rebalance is no error: the next owner of a partition reads these messages again.
func (c *kafkaConsumer) commit(ctx context.Context) error {
	offsets, trackers := map[int32]int64{}, map[int32]*offsetTracker{}
	c.mu.Lock()
	for p, t := range c.owned {
		if t.advance() {
			offsets[p], trackers[p] = t.safe, t
		}
	}
	c.mu.Unlock()
	if err := cmp.Or(c.commitOffsets(ctx, offsets), context.Cause(c.running)); kafkaRebalancing(err) {
		return nil
	} else if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for p, t := range trackers {
		t.committed = offsets[p]
	}
	return nil
}

// commitOffsets sends the request itself, because the library's commit waits for the end of a rebalance.
func (c *kafkaConsumer) commitOffsets(ctx context.Context, offsets map[int32]int64) error {
	if len(offsets) == 0 {
		return nil
	}
	topic := kmsg.OffsetCommitRequestTopic{Topic: c.Topic, TopicID: c.topicID}
	for p, offset := range offsets {
		partition := kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Partition, partition.Offset, partition.Metadata = p, offset, &c.mark
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.InstanceID, request.Topics = c.group.Name, new(kafkaInstanceID(c.group.Member)), []kmsg.OffsetCommitRequestTopic{topic}
	request.MemberID, request.Generation = c.cl.GroupMetadata()
	r, err := request.RequestWith(ctx, c.cl)
	if err != nil {
		return err
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// leave frees the partitions for other members, which the library does not do for a static member. The member id protects a successor.
func (c *kafkaConsumer) leave(member string) error {
	cl, err := c.client(kgo.RequestRetries(0))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), kafkaLeaveWithin)
	defer cancel()
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group, request.MemberID = c.group.Name, member
	request.Members = []kmsg.LeaveGroupRequestMember{{MemberID: member, InstanceID: new(kafkaInstanceID(c.group.Member))}}
	_, err = request.RequestWith(ctx, cl)
	return err
}
