package fake

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
)

// SetACL adds an access key with the secret key of the cluster. The list has its actions by
// resource, as in ACL 2.0: Pub, Sub and Get on Topic:NAME and Group:NAME.
func (c *Cluster) SetACL(accessKey string, acl map[string][]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acls[accessKey] = acl
}

// need says that a request needs one of the actions on a resource.
type need struct {
	resource string
	actions  []string
}

// needs returns what RocketMQ 5.3 checks for a request to a broker.
func needs(r *rocketmq.Command) (all []need) {
	add := func(kind, name string, actions ...string) {
		if !strings.HasPrefix(name, rocketmq.RetryPrefix) {
			all = append(all, need{kind + ":" + name, actions})
		}
	}
	both := func(actions ...string) {
		add("Topic", r.Fields["topic"], actions...)
		add("Group", r.Fields["consumerGroup"], actions...)
	}
	switch r.Code {
	case rocketmq.ReqSend:
		add("Topic", r.Fields["topic"], "Pub")
	case rocketmq.ReqSendBatch:
		add("Topic", r.Fields["b"], "Pub")
	case rocketmq.ReqMinOffset, rocketmq.ReqMaxOffset:
		add("Topic", r.Fields["topic"], "Get")
	case rocketmq.ReqPull:
		both("Sub")
	case rocketmq.ReqOffset:
		both("Sub", "Get")
	case rocketmq.ReqCommit:
		both("Sub", "Update")
	case rocketmq.ReqMembers:
		add("Group", r.Fields["consumerGroup"], "Sub", "Get")
	case rocketmq.ReqHeartbeat:
		var data heartbeatData
		_ = json.Unmarshal(r.Body, &data) // The handler refuses an invalid body.
		for _, d := range data.ConsumerDataSet {
			add("Group", d.GroupName, "Sub")
			for _, s := range d.SubscriptionDataSet {
				add("Topic", s.Topic, "Sub")
			}
		}
	}
	return all
}

// refuse returns the response to a request that is not allowed, or nil.
func (c *Cluster) refuse(r *rocketmq.Command) *rocketmq.Command {
	key := r.Fields["AccessKey"]
	acl, limited := c.acls[key]
	if key != c.AccessKey && !limited || r.Fields["Signature"] != r.Signature(c.SecretKey) {
		return failure(rocketmq.NoPermission, "the signature is wrong")
	}
	for _, n := range needs(r) {
		if limited && !slices.ContainsFunc(n.actions, func(action string) bool { return slices.Contains(acl[n.resource], action) }) {
			return failure(rocketmq.NoPermission, "User:%s has no permission to access %s", key, n.resource)
		}
	}
	return nil
}
