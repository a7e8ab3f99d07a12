package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The leader of a group assigns the partitions of all members, but it skips each topic that it may
// not describe. A source therefore sends the number of its partitions when it joins, after this
// prefix in its user data. Other leaders ignore the user data.
const kafkaPartitionsMark = "autoglm-partitions="

// kafkaBalancer is an assignor that also assigns the topics of sources that it cannot describe.
type kafkaBalancer struct {
	kgo.GroupBalancer
	partitions *atomic.Int32 // of this member's topic
}

// JoinGroupMetadata implements kgo.GroupBalancer.
func (b kafkaBalancer) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	plain := b.GroupBalancer.JoinGroupMetadata(topics, owned, generation)
	var meta kmsg.ConsumerMemberMetadata
	if meta.ReadFrom(plain) != nil {
		return plain
	}
	meta.UserData = strconv.AppendInt([]byte(kafkaPartitionsMark), int64(b.partitions.Load()), 10)
	return meta.AppendTo(nil)
}

// MemberBalancer implements kgo.GroupBalancer.
func (b kafkaBalancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	inner, topics, err := b.GroupBalancer.MemberBalancer(members)
	standard, ok := inner.(kgo.GroupMemberBalancerOrError)
	if err != nil || !ok {
		return inner, topics, err
	}
	plan := kafkaPlan{standard, map[string]int32{}}
	for _, m := range members {
		var meta kmsg.ConsumerMemberMetadata
		if meta.ReadFrom(m.ProtocolMetadata) != nil || len(meta.Topics) != 1 {
			continue
		}
		count, marked := strings.CutPrefix(string(meta.UserData), kafkaPartitionsMark)
		if n, err := strconv.ParseUint(count, 10, 16); marked && err == nil { // 16 bits bound the plan.
			plan.announced[meta.Topics[0]] = max(plan.announced[meta.Topics[0]], int32(n))
		}
	}
	return plan, topics, nil
}

// kafkaPlan makes the assignment of one rebalance.
type kafkaPlan struct {
	kgo.GroupMemberBalancerOrError
	announced map[string]int32 // partitions by topic, as the members say
}

// BalanceOrError is what the library calls. What the leader knows itself has precedence.
func (p kafkaPlan) BalanceOrError(described map[string]int32) (kgo.IntoSyncAssignment, error) {
	all := maps.Clone(p.announced)
	for topic, n := range described {
		all[topic] = cmp.Or(n, all[topic])
	}
	return p.GroupMemberBalancerOrError.BalanceOrError(all)
}

// checkAssignment announces new partitions. It fails if the leader has skipped the topic.
func (c *kafkaConsumer) checkAssignment(ctx context.Context, partitions int32) error {
	if c.partitions.Swap(partitions) != partitions {
		c.cl.ForceRebalance()
	}
	c.mu.Lock()
	idle := len(c.owned) == 0
	c.mu.Unlock()
	if !idle {
		return nil
	}
	groups, err := kadm.NewClient(c.cl).DescribeGroups(ctx, c.group.Name)
	member, _ := c.cl.GroupMetadata()
	if err != nil || !kafkaSkipped(groups[c.group.Name], member, c.Topic) {
		return err
	}
	return fault.New(fault.Unavailable, "kafka.read", c.Topic,
		"the leader of the consumer group %s assigns this topic to no member, probably because it may not describe it", c.group.Name).
		WithRemedy("allow the users of all members of the group to describe this topic, or create the source with its own --group")
}

// kafkaSkipped reports whether the member is in a stable group in which nobody reads the topic.
func kafkaSkipped(g kadm.DescribedGroup, member, topic string) bool {
	joined := slices.ContainsFunc(g.Members, func(m kadm.DescribedGroupMember) bool { return m.MemberID == member })
	return g.State == "Stable" && joined && len(g.AssignedPartitions()[topic]) == 0
}
