package client

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq"
	"github.com/open-autoglm/autoglm/actors/broker/rocketmq/fake"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func rocketmqFixture(release4 bool) func(*testing.T) *offsetFixture {
	return func(t *testing.T) *offsetFixture {
		f, _ := rocketmqFixtureWith(t, fake.Config{Release4: release4})
		return f
	}
}

func rocketmqFixtureWith(t *testing.T, config fake.Config) (*offsetFixture, *brokertest.RocketMQ) {
	s := brokertest.NewRocketMQWith(t, config)
	f := newOffsetFixture(t, s)
	f.fill = func(bodies []string) {
		var all []*primitive.Message
		for i, b := range bodies {
			all = append(all, primitive.NewMessage("in", []byte(b)).WithTag(fmt.Sprint("tag", i)))
			all[i].WithProperty(primitive.PropertyUniqueClientMessageIdKeyIndex, rand.Text())
		}
		s.Append("in", all...)
	}
	f.trim, f.deleteTopic, f.deleteGroup = func() { s.Trim("in") }, func() { s.DeleteTopic("in") }, func() { s.DeleteGroup("g") }
	return f, s
}

func TestRocketMQWithTheOfficialClient(t *testing.T) {
	f, _ := rocketmqFixtureWith(t, fake.Config{})
	compressed := strings.Repeat("雪", 5000)
	f.Send("in", broker.Record{Key: "k", Headers: []broker.Header{{Name: "h", Value: "v"}, {Name: "DELAY", Value: "0"}}, Body: []byte(compressed)})
	f.Send("in", brokertest.Texts("a", "b")...)
	seen, _ := f.expect(f.consume(Group{}), []string{compressed, "a", "b"})
	require.Equal(t, "k", seen[compressed].Key)
	require.Equal(t, []broker.Header{{Name: "h", Value: "v"}}, seen[compressed].Headers)

	require.NoError(t, f.produce().Send(f.ctx, broker.Batch{Records: brokertest.Texts("c", "d", "e", "f", "g")}))
	f.Drain("in", 8)
}

func TestRocketMQTLS(t *testing.T) {
	secrets, config := offsetCertificates(t)
	f, _ := rocketmqFixtureWith(t, fake.Config{TLS: config})
	f.checkTLS(secrets)
}

func TestRocketMQTags(t *testing.T) {
	f, _ := rocketmqFixtureWith(t, fake.Config{})
	f.send("a", 12)
	f.url += "?tags=tag4,tag5,tag6,tag7"
	c := f.consume(Group{})
	f.expect(c, strings.Fields("a4 a5 a6 a7"))
	require.Zero(t, f.lag(c))
}

func TestRocketMQRepeatsWithTheSameID(t *testing.T) {
	f, s := rocketmqFixtureWith(t, fake.Config{})
	b := broker.Batch{Records: []broker.Record{{ID: "r", Body: []byte("a"), Headers: []broker.Header{{Name: "h", Value: "\xff\x02DELAY\x019"}}}}}
	s.FailNext(rocketmq.ReqSend, rocketmq.FlushTimeout)
	require.Error(t, f.produce().Send(f.ctx, b), "the message is not durable")
	require.NoError(t, f.produce().Send(f.ctx, b))
	require.NoError(t, f.produce().Send(f.ctx, b))
	all := s.Messages("in")
	require.Len(t, all, 2)
	require.Equal(t, all[0].MsgId, all[1].MsgId)
	require.Equal(t, "\ufffd\ufffdDELAY\ufffd9", all[0].GetProperty("h"))
}

func TestRocketMQAfterLostMessages(t *testing.T) {
	f, s := rocketmqFixtureWith(t, fake.Config{})
	c := f.consume(Group{})
	f.expect(c, f.send("a", 12))
	_ = c.Close()
	s.Truncate("in", 0)
	bodies := f.send("b", 4) // below the committed offsets
	f.expect(f.consume(Group{Joined: true}), bodies)
}

func TestRocketMQFollowsAResetOffset(t *testing.T) {
	f, _ := rocketmqFixtureWith(t, fake.Config{})
	bodies, c := f.send("a", 4), f.consume(Group{})
	f.expect(c, bodies)
	f.deleteGroup()
	require.Equal(t, 4, f.lag(c))
	f.expect(c, bodies)
}

func TestRocketMQTakesOverFromAConnectedNode(t *testing.T) {
	f, _ := rocketmqFixtureWith(t, fake.Config{})
	bodies := f.send("a", 8)
	f.fetch(f.consume(Group{}))
	f.expect(f.consume(Group{Joined: true}), bodies)
}

func TestRocketMQBoundsItsBuffer(t *testing.T) {
	const queues, size = 48, 1 << 20
	f, s := rocketmqFixtureWith(t, fake.Config{})
	s.CreateTopic("in", queues/2)
	f.send(strings.Repeat("x", size), queues)
	c := f.consume(Group{}).(*rocketmqConsumer)
	require.NoError(t, c.rebalance(f.ctx))
	returned, kept := make([]*rocketmqPull, queues), 0
	for i := range returned {
		returned[i] = <-c.pulls
		kept += len(returned[i].Messages)
	}
	require.Equal(t, rocketmqBufferMax/size, kept)
	for _, p := range returned {
		go func() { c.pulls <- p }()
	}
	for seen := map[string]bool{}; len(seen) < queues; {
		all := f.fetch(c)
		require.LessOrEqual(t, len(all), rocketmqBufferMax/size)
		for _, m := range all {
			seen[m.Position] = true
		}
		require.NoError(t, c.Ack(f.ctx, all))
	}
}

func TestRocketMQNameServers(t *testing.T) {
	f, s := rocketmqFixtureWith(t, fake.Config{NoAutoCreate: true})
	down, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer down.Close()
	f.url = fmt.Sprintf("rocketmq://autoglm@%s,%s/in", down.Addr(), s.NameServer)
	require.NoError(t, f.try(brokertest.Password))
	f.url += "_missing"
	_, err = Produce(f.ctx, f.policy, f.address(), Writer{Password: brokertest.Password})
	require.Contains(t, fault.RemedyOf(err), "create the topic")
	f.url = fmt.Sprintf("rocketmq://autoglm@%s/in", s.Brokers[0])
	require.Contains(t, fault.RemedyOf(f.try(brokertest.Password)), "name server")
}

// With ACL 2.0, Sub on the topic is not enough to read its offsets.
func TestRocketMQNamesTheRightForOffsets(t *testing.T) {
	f, s := rocketmqFixtureWith(t, fake.Config{})
	s.SetACL("sub", map[string][]string{"Topic:in": {"Sub"}, "Group:g": {"Sub"}})
	f.url = brokertest.As("sub", f.url)
	require.Contains(t, fault.RemedyOf(f.try(brokertest.Password)), "Get on the topic")
}

func TestServerOfRocketMQKeepsRetrySubscription(t *testing.T) {
	f := serverFixture(t, broker.RocketMQ)
	f.as(brokertest.SourceUser, "in", brokertest.Rights{Source: "in", Group: "g"})
	f.consume(Group{})
	require.Equal(t, []string{"%RETRY%g", "in"}, f.Server.(interface{ Subscriptions(string) []string }).Subscriptions("g"))
}

func TestServerOfRocketMQWithoutReplica(t *testing.T) {
	var f *offsetFixture
	if brokertest.Real() {
		f = newOffsetFixture(t, brokertest.NewRealRocketMQWithoutReplica(t))
	} else {
		f, _ = rocketmqFixtureWith(t, fake.Config{Release4: true, NoReplica: true})
	}
	var b broker.Batch
	var ids []string
	for i := range 10 { // Each record needs its own request.
		ids = append(ids, fmt.Sprint("r", i))
		b.Records = append(b.Records, broker.Record{ID: ids[i], Body: make([]byte, 300<<10)})
	}
	p := f.produce()
	err := p.Send(f.ctx, b)
	require.ErrorContains(t, err, "its replica is not available")
	require.Contains(t, fault.RemedyOf(err), "start the replica")
	var partial *broker.PartialError
	require.ErrorAs(t, err, &partial)
	require.ElementsMatch(t, ids, partial.Stored)
	require.NoError(t, p.Send(f.ctx, broker.Batch{}), "the sink repeats the batch without the stored records")

	require.NoError(t, f.consume(Group{}).DeadLetter(f.ctx, "in", "s", []broker.Refused{{Message: &broker.Message{Body: []byte("a")}}}))
	var count int
	require.Eventually(t, func() bool { count = len(f.Read("in")); return count > len(ids) }, time.Minute, 50*time.Millisecond)
	require.Equal(t, len(ids)+1, count)
}
