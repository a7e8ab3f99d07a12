package fake

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

// saveEvery is the default of flushConsumerOffsetInterval.
const saveEvery = 5 * time.Second

type offsetKey struct {
	group string
	queue *queue // a topic that is created again has no offsets
}

// SaveOffsets lets the current offsets survive Kill.
func (c *Cluster) SaveOffsets() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.save()
}

func (c *Cluster) save() { c.saved, c.savedAt = maps.Clone(c.offsets), time.Now() }

// DeleteGroup deletes the offsets of a group.
func (c *Cluster) DeleteGroup(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.offsets, func(k offsetKey, _ int64) bool { return k.group == group })
	c.save()
}

func (c *Cluster) offset(s *session, r *rocketmq.Command) *rocketmq.Command {
	q := c.queue(r.Fields["topic"], s.broker, number(r, "queueId"))
	if q == nil {
		return noQueue()
	}
	key := offsetKey{r.Fields["consumerGroup"], q}
	offset, known := c.offsets[key]
	switch {
	case r.Code == rocketmq.ReqCommit:
		if c.offsets[key] = number(r, "commitOffset"); time.Since(c.savedAt) >= saveEvery {
			c.save()
		}
		return &rocketmq.Command{}
	case r.Code == rocketmq.ReqMinOffset:
		offset = q.first
	case r.Code == rocketmq.ReqMaxOffset:
		offset = q.end()
	case !known && (q.first > 0 || !c.Release4 && r.Fields["setZeroIfNotFound"] == "false"):
		return failure(rocketmq.NoOffset, "the group has no offset")
	}
	return &rocketmq.Command{Fields: rocketmq.Fields{"offset": fmt.Sprint(offset)}}
}

// Subscriptions returns the topics of the latest heartbeat of a group. As on a real broker, each
// heartbeat removes the subscriptions that it lacks.
func (c *Cluster) Subscriptions(group string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.subscriptions[group]))
}

type heartbeatData struct {
	ClientID        string
	ConsumerDataSet []struct {
		GroupName           string
		SubscriptionDataSet []struct{ Topic string }
	}
}

func (c *Cluster) heartbeat(s *session, r *rocketmq.Command) *rocketmq.Command {
	var data heartbeatData
	if err := json.Unmarshal(r.Body, &data); err != nil {
		return failure(rocketmq.SystemError, "%v", err)
	}
	s.client = data.ClientID
	for _, d := range data.ConsumerDataSet {
		c.subscriptions[d.GroupName] = nil
		for _, sub := range d.SubscriptionDataSet {
			c.subscriptions[d.GroupName] = append(c.subscriptions[d.GroupName], sub.Topic)
		}
		if !slices.Contains(s.groups, d.GroupName) {
			s.groups = append(s.groups, d.GroupName)
			c.announce(s.broker, d.GroupName)
		}
	}
	return &rocketmq.Command{}
}

func (c *Cluster) listMembers(s *session, group string) *rocketmq.Command {
	var ids []string
	for _, m := range c.members(s.broker, group) {
		ids = append(ids, m.client)
	}
	body, err := json.Marshal(map[string]any{"consumerIdList": ids})
	if err != nil || len(ids) == 0 {
		return failure(rocketmq.SystemError, "the group has no members")
	}
	return &rocketmq.Command{Body: body}
}

func (c *Cluster) leave(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.sessions, s)
	for _, group := range s.groups {
		c.announce(s.broker, group)
	}
}

func (c *Cluster) announce(broker int, group string) {
	for _, m := range c.members(broker, group) {
		c.running.Go(func() {
			c.write(m, &rocketmq.Command{Code: rocketmq.ReqMembersChanged, Flag: rocketmq.FlagOneWay, Fields: rocketmq.Fields{"consumerGroup": group}})
		})
	}
}

func (c *Cluster) members(broker int, group string) (all []*session) {
	for s := range c.sessions {
		if s.broker == broker && slices.Contains(s.groups, group) {
			all = append(all, s)
		}
	}
	return all
}
