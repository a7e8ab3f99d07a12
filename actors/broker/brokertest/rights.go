package brokertest

import (
	"context"
	"fmt"
	"net/url"
	"regexp"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Users that have Password, and no permissions before Grant.
const (
	SourceUser = "source-user"
	SinkUser   = "sink-user"
	OtherUser  = "other-user"
)

// Rights say what a user is for. An empty field grants nothing.
type Rights struct {
	Source, Group string // a source reads this topic in this group
	DeadLetter    string // a source writes this topic
	Sink          string // a sink writes this topic
	Missing       string // only RabbitMQ: the user creates this queue
}

// Restricted is a Server with permissions.
type Restricted interface {
	Server
	// Grant gives a user exactly the permissions that docs/brokers lists for the rights.
	// A later call for the same user must include the earlier rights.
	Grant(user string, r Rights)
}

// As replaces the user in a URL of a Server.
func As(user, address string) string {
	u, _ := url.Parse(address) // A Server returns valid URLs.
	u.User = url.User(user)
	return u.String()
}

// Grant implements Restricted.
func (s *kafkaClients) Grant(user string, r Rights) {
	var all []*kadm.ACLBuilder
	allow := func(op kadm.ACLOperation, pattern kadm.ACLPattern) *kadm.ACLBuilder {
		all = append(all, kadm.NewACLs().Allow("User:"+user).AllowHosts("*").Operations(op).ResourcePatternType(pattern))
		return all[len(all)-1]
	}
	if r.Source != "" {
		allow(kadm.OpRead, kadm.ACLPatternLiteral).Topics(r.Source).Groups(r.Group)
	}
	if r.DeadLetter != "" {
		allow(kadm.OpWrite, kadm.ACLPatternLiteral).Topics(r.DeadLetter)
	}
	if r.Sink != "" {
		allow(kadm.OpWrite, kadm.ACLPatternLiteral).Topics(r.Sink)
		allow(kadm.OpRead, kadm.ACLPatternLiteral).Topics(r.Sink)
		allow(kadm.OpRead, kadm.ACLPatternPrefixed).Groups("autoglm-")
		allow(kadm.OpWrite, kadm.ACLPatternPrefixed).TransactionalIDs("autoglm-")
	}
	s.With(func(ctx context.Context, cl *kgo.Client) {
		for _, b := range all {
			results, err := kadm.NewClient(cl).CreateACLs(ctx, b)
			require.NoError(s.t, err)
			for _, result := range results {
				require.NoError(s.t, result.Err)
			}
		}
	})
}

// rocketmqACL returns the actions of ACL 2.0 by resource.
func rocketmqACL(r Rights) map[string][]string {
	acl := map[string][]string{}
	if r.Source != "" {
		acl["Topic:"+r.Source], acl["Group:"+r.Group] = []string{"Sub", "Get"}, []string{"Sub"}
	}
	for _, topic := range []string{r.DeadLetter, r.Sink} {
		if topic != "" {
			acl["Topic:"+topic] = []string{"Pub"}
		}
	}
	return acl
}

// Grant implements Restricted.
func (s *RocketMQ) Grant(user string, r Rights) { s.SetACL(user, rocketmqACL(r)) }

// Grant implements Restricted.
func (s *RabbitMQ) Grant(user string, r Rights) {
	only := func(name string) string { return fmt.Sprintf("<<%q>>", "^"+regexp.QuoteMeta(name)+"$") }
	exchange := ""
	if r.DeadLetter != "" || r.Sink != "" {
		exchange = "amq.default"
	}
	s.evaluate(`U = <<%q>>, catch rabbit_auth_backend_internal:add_user(U, <<%q>>, <<"test">>),
		rabbit_auth_backend_internal:set_permissions(U, <<"/">>, %s, %s, %s, <<"test">>)`,
		user, Password, only(r.Missing), only(exchange), only(r.Source))
}

// Grant implements Restricted.
func (s *Redis) Grant(user string, r Rights) {
	var commands, keys []string
	if r.Source != "" {
		commands = []string{"XREADGROUP", "XACK", "XADD", "XGROUP", "XAUTOCLAIM", "XCLAIM", "XINFO", "MULTI", "EXEC"}
		keys = []string{r.Source, r.DeadLetter}
	}
	if r.Sink != "" {
		commands = append(commands, "EVAL", "XADD", "XTRIM", "HMGET", "HSET", "EXPIRE")
		keys = append(keys, r.Sink, "{"+r.Sink+"}:autoglm-*")
	}
	rules := []string{"on", ">" + Password}
	for _, command := range commands {
		rules = append(rules, "+"+command)
	}
	for _, key := range keys {
		if key != "" {
			rules = append(rules, "~"+key)
		}
	}
	require.NoError(s.t, s.DB.ACLSetUser(context.Background(), user, rules...).Err())
}
