package client

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// as lets the next clients of the fixture use a topic as a user with only these rights.
func (f *offsetFixture) as(user, topic string, r brokertest.Rights) {
	f.Server.(brokertest.Restricted).Grant(user, r)
	f.url = brokertest.As(user, f.URL(topic))
}

// serverFixture starts a fake, or with make brokers a real server.
func serverFixture(t *testing.T, scheme string) *offsetFixture {
	f := newOffsetFixture(t, brokertest.Servers[scheme](t))
	f.fill = func(bodies []string) { f.Send("in", brokertest.Texts(bodies...)...) }
	return f
}

func TestServerAcceptsSinkWithDocumentedRights(t *testing.T) {
	for _, scheme := range []string{broker.Kafka, broker.RocketMQ, broker.Redis} {
		t.Run(scheme, func(t *testing.T) {
			f := serverFixture(t, scheme)
			f.as(brokertest.SinkUser, "in", brokertest.Rights{Sink: "in"})
			p, err := Produce(f.ctx, f.policy, f.address(), Writer{Name: "autoglm-out", Password: brokertest.Password})
			require.NoError(t, err)
			defer p.Close()
			require.NoError(t, p.Send(f.ctx, kafkaBatch("a")))
		})
	}
}

func TestRedisNamesAMissingCommand(t *testing.T) {
	f := serverFixture(t, broker.Redis)
	for _, command := range []string{"XGROUP", "XREADGROUP", "XAUTOCLAIM", "XINFO", "MULTI", "EXEC"} {
		f.as(brokertest.SourceUser, "in", brokertest.Rights{Source: "in"})
		require.NoError(t, f.Server.(*brokertest.Redis).DB.ACLSetUser(f.ctx, brokertest.SourceUser, "-"+command).Err())
		c, err := Consume(f.ctx, f.policy, f.address(), Group{Name: "g", Member: "m", Password: brokertest.Password})
		if err == nil {
			_, err = c.Fetch(f.ctx, 1)
			_ = c.Close()
		}
		require.Contains(t, fault.RemedyOf(err), "docs/brokers/redis.md", "%s: %v", command, err)
	}
}

// The leader of the group may not describe the topic of the second source.
func TestServerOfKafkaWithGroupOfTwoUsers(t *testing.T) {
	t.Parallel()
	f := serverFixture(t, broker.Kafka)
	f.Create("other")
	bodies := f.send("a", 8)
	f.as(brokertest.OtherUser, "other", brokertest.Rights{Source: "other", Group: "g"})
	leader := f.consume(Group{Member: "1"})
	f.as(brokertest.SourceUser, "in", brokertest.Rights{Source: "in", Group: "g"})
	c := f.consume(Group{Member: "2"})
	f.expect(c, bodies)
	require.Zero(t, f.lag(c))
	require.NoError(t, c.Close())
	require.NoError(t, leader.Close())

	// Another program as the leader does not know what the source announces.
	f.Server.(kafkaLeader).Lead(brokertest.OtherUser, "other", "g", func() {
		c := f.consume(Group{Member: "2", Joined: true})
		var err error
		for err == nil {
			_, err = c.Behind(f.ctx)
		}
		require.ErrorContains(t, err, "assigns this topic to no member")
		require.Contains(t, fault.RemedyOf(err), "--group")
	})
}

type kafkaLeader interface {
	Lead(user, topic, group string, during func())
}

// checksPassiveDeclarations returns the address of a proxy to RabbitMQ. It clears the passive flag
// of declarations, so that a user without a right on the queue gets the 403 of RabbitMQ 4.2.6.
func checksPassiveDeclarations(t *testing.T, upstream string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		out, err := net.Dial("tcp", upstream)
		if err != nil {
			return
		}
		defer out.Close()
		go func() { _, _ = io.Copy(client, out) }()
		const protocolHeader, frameHeader = 8, 7
		in := bufio.NewReader(client)
		for _, err = io.CopyN(out, in, protocolHeader); err == nil; {
			head, ended := in.Peek(frameHeader)
			if ended != nil {
				return
			}
			frame := make([]byte, frameHeader+binary.BigEndian.Uint32(head[3:])+1)
			_, _ = io.ReadFull(in, frame) // The next Peek reports an error.
			if method := frame[frameHeader:]; frame[0] == 1 && bytes.HasPrefix(method, []byte{0, 50, 0, 10}) {
				method[7+int(method[6])] &^= 1 // The flags follow the name of the queue.
			}
			_, err = out.Write(frame)
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().String()
}

func TestServerOfRabbitMQWithoutRightOnQueue(t *testing.T) {
	t.Parallel()
	f := serverFixture(t, broker.AMQP)
	f.as(brokertest.SinkUser, "in", brokertest.Rights{Sink: "in"})
	host := f.address().Hosts[0]
	f.url = strings.Replace(f.url, host, checksPassiveDeclarations(t, host), 1)
	require.NoError(t, f.produce().Send(f.ctx, kafkaBatch("a")))
	require.Len(t, f.Read("in"), 2)
	f.url += "-missing"
	require.Contains(t, fault.RemedyOf(f.produce().Send(f.ctx, kafkaBatch("b"))), "create the queue")

	// Without queue_type, the queue has the default type, whether or not that has a delivery limit.
	f.as(brokertest.SinkUser, "new", brokertest.Rights{Sink: "new", Missing: "new"})
	require.NoError(t, f.produce().Send(f.ctx, kafkaBatch("c")))
	f.Create("new")
	require.Len(t, f.Read("new"), 2)
}

func TestAMQPQueueArguments(t *testing.T) {
	const limit, queueType = "x-delivery-limit", amqp.QueueTypeArg
	for _, c := range []struct {
		version, queueType string
		want               []amqp.Table
	}{
		{"3.13.7", "quorum", []amqp.Table{{queueType: "quorum"}}},
		{"", "", []amqp.Table{{}}},
		{"4.2.5", "classic", []amqp.Table{{queueType: "classic"}}},
		{"4.0.0", "quorum", []amqp.Table{{queueType: "quorum", limit: int32(-1)}, {queueType: "quorum"}}},
		{"10.1", "", []amqp.Table{{limit: int32(-1)}, {}}},
	} {
		require.Equal(t, c.want, amqpQueueArguments(c.version, c.queueType), c.version)
	}
}

// TestNATSPermissions has the permissions of docs/brokers/nats.md, and users that lack one of them.
func TestNATSPermissions(t *testing.T) {
	t.Parallel()
	user := func(name string, deniedPublish, deniedSubscribe []string) *server.User {
		return &server.User{Username: name, Password: brokertest.Password, Permissions: &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: []string{"$JS.API.>", "$JS.ACK.>", "in", "dead"}, Deny: deniedPublish},
			Subscribe: &server.SubjectPermission{Allow: []string{"_INBOX.>", "requests"}, Deny: deniedSubscribe},
		}}
	}
	s := brokertest.ServeNATS(t, &server.Options{JetStream: true, StoreDir: t.TempDir(), Port: server.RANDOM_PORT, Users: []*server.User{
		user("documented", nil, nil), user("no-fetch", []string{"$JS.API.CONSUMER.MSG.NEXT.>"}, nil),
		user("no-requests", nil, []string{"requests"}),
	}})
	conn := natsMust(nats.Connect(s.ClientURL(), nats.UserInfo("documented", brokertest.Password), nats.Timeout(natsWithin)))
	defer conn.Close()
	natsMust(natsMust(jetstream.New(conn)).CreateStream(t.Context(), jetstream.StreamConfig{Name: "in", Subjects: []string{"in"}}))
	f := &offsetFixture{t: t, ctx: t.Context(), policy: brokertest.Policy("")}
	as := func(user, subject string) { f.url = fmt.Sprintf("nats://%s@%v/%s", user, s.Addr(), subject) }

	for user, subject := range map[string]string{"no-fetch": "in", "no-requests": "requests?jetstream=false"} {
		as(user, subject)
		c := f.consume(Group{})
		var err error
		for fetches := 0; err == nil && fetches < 60; fetches++ {
			_, err = c.Fetch(f.ctx, 1)
		}
		require.ErrorContains(t, err, "Permissions Violation", user)
		require.Contains(t, fault.RemedyOf(err), "docs/brokers/nats.md", user)
	}

	as("documented", "in")
	require.NoError(t, f.produce().Send(f.ctx, kafkaBatch("a")))
	c := f.consume(Group{})
	seen, _ := f.expect(c, []string{"a1", "a2"})
	require.NoError(t, c.DeadLetter(f.ctx, "dead", "s", []broker.Refused{{Message: new(seen["a1"]), Reason: "test"}}))
	require.Zero(t, f.lag(c))

	require.NoError(t, c.(broker.Replier).Reply(f.ctx, []broker.Reply{{To: broker.ReplyTo{Topic: "forbidden"}}}))
	_, err := c.Fetch(f.ctx, 1)
	require.NoError(t, err, "a forbidden reply address does not stop the source")
}
