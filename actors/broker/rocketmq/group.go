package rocketmq

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// clientPrefix starts the client id of every Member.
const clientPrefix = "autoglm@"

// RetryPrefix and the name of a group are the topic with the retries of its push consumers.
const RetryPrefix = "%RETRY%"

// Member is a consumer of one topic in a group.
type Member struct {
	Group, Topic, Name string
	Tags               []string // none: all messages
}

// ID is the client id. It contains the topic, because brokers list the members of a group without their topics.
func (m Member) ID() string { return clientPrefix + m.Topic + "@" + m.Name }

// Accepts tells whether the member subscribes to a tag. A broker compares only hash codes.
func (m Member) Accepts(tag string) bool { return len(m.Tags) == 0 || slices.Contains(m.Tags, tag) }

func (m Member) expression() string {
	if len(m.Tags) == 0 {
		return "*"
	}
	return strings.Join(m.Tags, "||")
}

// Share returns the queues of the member under the default strategy of RocketMQ: consecutive ranges in the order of the client ids.
// The id occurs twice while a broker has the connection of a failed node. The member then takes both ranges.
func (m Member) Share(queues []Queue, ids []string) (own []Queue) {
	ids = slices.DeleteFunc(slices.Sorted(slices.Values(ids)), func(id string) bool {
		return strings.HasPrefix(id, clientPrefix) && !strings.HasPrefix(id, clientPrefix+m.Topic+"@")
	})
	for i, id := range ids {
		left := len(ids) - i
		n := (len(queues) + left - 1) / left
		if id == m.ID() {
			own = append(own, queues[:n]...)
		}
		queues = queues[n:]
	}
	return own
}

// Heartbeat registers the member at a broker, for two minutes or until the connection ends.
func (c *Client) Heartbeat(ctx context.Context, addr string, m Member) error {
	type object = map[string]any
	body, err := json.Marshal(object{"clientID": m.ID(), "producerDataSet": []object{}, "consumerDataSet": []object{{
		"groupName": m.Group, "consumeType": "CONSUME_ACTIVELY", "messageModel": "CLUSTERING", "consumeFromWhere": "CONSUME_FROM_FIRST_OFFSET",
		// With version 0, the subscription of another client of the group has precedence. Each pull has its own.
		// A broker removes the subscriptions that a heartbeat lacks, and push consumers in the same
		// group need that of the retry topic.
		"subscriptionDataSet": []object{
			{"topic": m.Topic, "subString": m.expression(), "expressionType": "TAG", "subVersion": 0},
			{"topic": RetryPrefix + m.Group, "subString": "*", "expressionType": "TAG", "subVersion": 0},
		},
	}}})
	if err == nil {
		_, err = c.call(ctx, addr, &Command{Code: ReqHeartbeat, Fields: Fields{}, Body: body})
	}
	return err
}

// Members returns the client ids of a group.
func (c *Client) Members(ctx context.Context, addr, group string) ([]string, error) {
	r, err := c.call(ctx, addr, &Command{Code: ReqMembers, Fields: Fields{"consumerGroup": group}})
	if err != nil {
		return nil, err
	}
	var list struct{ ConsumerIDList []string }
	if err := json.Unmarshal(r.Body, &list); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return list.ConsumerIDList, nil
}

// MembersChanged tells whether a broker has announced a change of the group since the last call.
func (c *Client) MembersChanged() bool { return c.changed.Swap(false) }

// Committed returns the offset of a group, or -1 if it has none.
func (c *Client) Committed(ctx context.Context, q Queue, group string) (int64, error) {
	r, err := c.call(ctx, q.Addr, q.request(ReqOffset, Fields{"consumerGroup": group, "setZeroIfNotFound": "false"}), NoOffset)
	if err != nil || r.Code == NoOffset {
		return -1, err
	}
	offset, err := r.Number("offset")
	if offset == 0 && r.Version < Version5 { // RocketMQ 4 also answers 0 for a new group
		offset = -1
	}
	return offset, err
}

// Commit stores the offset of the next message of a group, and waits for the response.
func (c *Client) Commit(ctx context.Context, q Queue, group string, offset int64) error {
	_, err := c.call(ctx, q.Addr, q.request(ReqCommit, Fields{"consumerGroup": group, "commitOffset": strconv.FormatInt(offset, 10)}))
	return err
}
