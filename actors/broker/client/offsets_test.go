package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestOffsetTracker(t *testing.T) {
	for _, c := range []struct {
		next []int64
		done []int
		safe int64
	}{
		{[]int64{6, 7, 8}, nil, 5},
		{[]int64{6, 7, 8}, []int{2, 1}, 5},
		{[]int64{6, 7, 8}, []int{2, 0}, 6},
		{[]int64{6, 70, 80}, []int{1, 2, 0}, 80},
		{[]int64{6, 1, 2}, []int{0, 1}, 1},
	} {
		tracker := newOffsetTracker(5)
		for i, next := range c.next {
			tracker.add(next).done = slices.Contains(c.done, i)
		}
		require.Equal(t, c.safe != 5, tracker.advance(), c)
		require.Equal(t, c.safe, tracker.safe, c)
		require.Equal(t, c.next[2], tracker.expected())
	}
}

// offsetFixture is a server of Kafka or RocketMQ with the topic "in", which has four partitions.
type offsetFixture struct {
	brokertest.Server
	t      *testing.T
	ctx    context.Context
	policy broker.Policy
	url    string

	fill                           func(bodies []string) // writes to the partitions in turn
	trim, deleteTopic, deleteGroup func()
}

func newOffsetFixture(t *testing.T, s brokertest.Server) *offsetFixture {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	s.Create("in")
	return &offsetFixture{Server: s, t: t, ctx: ctx, url: s.URL("in"), policy: broker.Policy{Policy: credentials.Policy{Use: credentials.Brokers, Allow: []string{"127.0.0.1"}}}}
}

func withOffsetBrokers(t *testing.T, test func(*testing.T, *offsetFixture)) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *offsetFixture{"kafka": kafkaFixture, "rocketmq4": rocketmqFixture(true), "rocketmq5": rocketmqFixture(false)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t))
		})
	}
}

func (f *offsetFixture) address() *broker.Address {
	a, err := broker.ParseAddress(f.url, "test")
	require.NoError(f.t, err)
	return a
}

// try opens and closes a consumer.
func (f *offsetFixture) try(password string) error {
	c, err := Consume(f.ctx, f.policy, f.address(), Group{Name: "g", Member: "m", Password: password})
	if err == nil {
		_ = c.Close()
	}
	return err
}

func (f *offsetFixture) consume(g Group) broker.Consumer {
	g.Name, g.Member, g.Password = "g", "m"+g.Member, brokertest.Password
	c, err := Consume(f.ctx, f.policy, f.address(), g)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (f *offsetFixture) produce() broker.Producer {
	p, err := Produce(f.ctx, f.policy, f.address(), Writer{Name: "out", Password: brokertest.Password})
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = p.Close() })
	return p
}

func (f *offsetFixture) send(prefix string, n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprint(prefix, i))
	}
	f.fill(bodies)
	return bodies
}

// fetch waits for at least one message.
func (f *offsetFixture) fetch(c broker.Consumer) (all []broker.Message) {
	for len(all) == 0 {
		var err error
		all, err = c.Fetch(f.ctx, 100)
		require.NoError(f.t, err)
	}
	return all
}

// expect acknowledges messages until it has seen these bodies. No others may arrive.
func (f *offsetFixture) expect(c broker.Consumer, bodies []string) (seen map[string]broker.Message, lost uint64) {
	f.t.Helper()
	for seen = map[string]broker.Message{}; len(seen) < len(bodies); {
		all := f.fetch(c)
		for _, m := range all {
			if lost += m.Lost; m.Lost == 0 {
				require.Contains(f.t, bodies, string(m.Body))
				seen[string(m.Body)] = m
			}
		}
		require.NoError(f.t, c.Ack(f.ctx, all))
	}
	return seen, lost
}

func (f *offsetFixture) lag(c broker.Consumer) int {
	n, err := c.Behind(f.ctx)
	require.NoError(f.t, err)
	return int(n)
}

// offsetCertificates returns a folder of secrets, and a configuration for both sides that requires a certificate of the client.
func offsetCertificates(t *testing.T) (secrets string, config *tls.Config) {
	files := brokertest.NewCertificates(t)
	server, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	require.NoError(t, err)
	ca, err := os.ReadFile(files.CA)
	require.NoError(t, err)
	config = &tls.Config{Certificates: []tls.Certificate{server}, RootCAs: x509.NewCertPool(), ClientAuth: tls.RequireAnyClientCert}
	require.True(t, config.RootCAs.AppendCertsFromPEM(ca))
	return files.SecretsDir, config
}

func (f *offsetFixture) checkTLS(secrets string) {
	f.policy.SecretsDir = secrets
	require.ErrorContains(f.t, f.try(brokertest.Password), "unknown authority")
	f.url += brokertest.TLSParams
	require.NoError(f.t, f.produce().Send(f.ctx, broker.Batch{ID: "1", Records: brokertest.Texts("hello")}))
	f.expect(f.consume(Group{}), []string{"hello"})
}

func TestOffsetsStopAtAnUnacknowledgedMessage(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		bodies := f.send("a", 12)
		c := f.consume(Group{})
		require.Equal(t, 12, f.lag(c))
		all := f.fetch(c)
		require.NoError(t, c.Ack(f.ctx, all[1:]))
		_ = c.Close()
		for _, m := range all[3:] { // the first three are one partition
			bodies = slices.DeleteFunc(bodies, func(b string) bool { return b == string(m.Body) })
		}
		c = f.consume(Group{Joined: true})
		seen, _ := f.expect(c, bodies)
		again := seen[string(all[0].Body)]
		require.Equal(t, all[0].Position+all[0].Stamp, again.Position+again.Stamp)
		require.Zero(t, f.lag(c))
	})
}

func TestOffsetsFromEndAndExpiredGroup(t *testing.T) {
	withOffsetBrokers(t, func(_ *testing.T, f *offsetFixture) {
		old := f.send("old", 6)
		_ = f.consume(Group{FromEnd: true}).Close()
		later := f.send("later", 6)
		c := f.consume(Group{FromEnd: true, Joined: true})
		f.expect(c, later)
		_ = c.Close()
		f.deleteGroup()
		f.expect(f.consume(Group{FromEnd: true, Joined: true}), slices.Concat(old, later))
	})
}

func TestOffsetsOfTrimmedTopic(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		c := f.consume(Group{})
		f.expect(c, f.send("read", 4))
		_ = c.Close()
		f.send("lost", 10)
		f.trim()
		kept := f.send("kept", 4)
		c = f.consume(Group{Joined: true})
		require.Equal(t, 4, f.lag(c))
		_, lost := f.expect(c, kept)
		require.EqualValues(t, 10, lost)
	})
}

// The acknowledgement of a message of the old topic must not skip one of the new topic.
func TestOffsetsOfRecreatedTopic(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		bodies := f.send("a", 4)
		c := f.consume(Group{})
		before, _ := f.expect(c, bodies)
		f.send("b", 4)
		held := f.fetch(c)
		f.deleteTopic()
		f.Create("in")
		bodies = f.send("a", 16)
		_ = c.Ack(f.ctx, held) // it may fail
		_ = c.Close()
		after, _ := f.expect(f.consume(Group{Joined: true}), bodies)
		require.Equal(t, before["a0"].Position, after["a0"].Position)
		require.NotEqual(t, before["a0"].Stamp, after["a0"].Stamp)
	})
}

func TestOffsetsRebalance(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		bodies := f.send("a", 8)
		first := f.consume(Group{Member: "1"})
		held := f.fetch(first)
		second := f.consume(Group{Member: "2", Joined: true}) // it joins although the first one is busy
		taken := f.fetch(second)
		require.LessOrEqual(t, len(taken), 4, "half of the partitions")
		require.NoError(t, first.Ack(f.ctx, held))
		_ = second.Close() // without an acknowledgement

		missing := slices.Concat(bodies, f.send("b", 8))
		for all := held; ; {
			for _, m := range all {
				missing = slices.DeleteFunc(missing, func(b string) bool { return b == string(m.Body) })
			}
			if len(missing) == 0 {
				return
			}
			all = f.fetch(first)
			require.NoError(t, first.Ack(f.ctx, all))
		}
	})
}

// Sources have the same group by default.
func TestOffsetsOfOneGroupWithTwoTopics(t *testing.T) {
	withOffsetBrokers(t, func(_ *testing.T, f *offsetFixture) {
		f.Create("other")
		f.url = f.URL("other")
		f.consume(Group{Member: "1"})
		f.url = f.URL("in")
		f.send("old", 4)
		c := f.consume(Group{Member: "2", FromEnd: true})
		f.expect(c, f.send("a", 8))
	})
}

func TestOffsetsAfterClosedConnections(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		bodies := f.send("a", 8)
		c, p := f.consume(Group{}), f.produce()
		held := f.fetch(c)
		f.Kill()
		ctx, cancel := context.WithTimeout(f.ctx, 200*time.Millisecond)
		defer cancel()
		require.Equal(t, fault.Unavailable, fault.KindOf(p.Send(ctx, broker.Batch{ID: "1", Records: brokertest.Texts("x")})))
		require.Equal(t, fault.Unavailable, fault.KindOf(c.Ack(f.ctx, held)))
		_, _ = c.Close(), p.Close()
		f.Start()
		f.expect(f.consume(Group{Joined: true}), bodies)
	})
}

func TestOffsetBrokersRefuse(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		require.Contains(t, fault.RemedyOf(f.try("wrong")), "password")
		f.url = f.URL("missing")
		require.Contains(t, fault.RemedyOf(f.try(brokertest.Password)), "create the topic")

		f.url = f.URL("in")
		f.policy.Allow = f.address().Hosts // without the ports that the server advertises
		require.Equal(t, fault.Refused, fault.KindOf(f.try(brokertest.Password)))
		p, err := Produce(f.ctx, f.policy, f.address(), Writer{Name: "out", Password: brokertest.Password})
		if err == nil {
			defer p.Close()
			err = p.Send(f.ctx, broker.Batch{Records: brokertest.Texts("x")})
		}
		require.Equal(t, fault.Refused, fault.KindOf(err))
	})
}

func TestOffsetBrokersPartition(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		var records []broker.Record
		var bodies []string
		for i := range 60 {
			bodies = append(bodies, fmt.Sprint(i))
			records = append(records, broker.Record{ID: bodies[i], Key: fmt.Sprint("k", i%20), Body: []byte(bodies[i])})
			if i >= 40 {
				records[i].Partition = new(3)
			}
		}
		p := f.produce()
		require.NoError(t, p.Send(f.ctx, broker.Batch{ID: "1", Records: records}))
		seen, _ := f.expect(f.consume(Group{}), bodies)
		partition := func(i int) string {
			position := seen[bodies[i]].Position
			return position[:strings.LastIndex(position, "-")]
		}
		used := map[string]bool{}
		for i := range 20 {
			used[partition(i)] = true
			require.Equal(t, records[i].Key, seen[bodies[i]].Key)
			require.Equal(t, partition(i), partition(i+20))
			require.Contains(t, []string{"3", "broker-b-1"}, partition(i+40))
		}
		require.Len(t, used, 4)
		require.Contains(t, fault.RemedyOf(p.Send(f.ctx, broker.Batch{ID: "2", Records: []broker.Record{{Partition: new(4)}}})), "0 to 3")
	})
}

func TestOffsetBrokersOversized(t *testing.T) {
	withOffsetBrokers(t, func(t *testing.T, f *offsetFixture) {
		large := strings.Repeat("x", brokertest.MessageMax+1)
		require.Equal(t, &broker.TooLargeError{Size: len(large)}, f.produce().Send(f.ctx, broker.Batch{ID: "1", Records: brokertest.Texts("small", large)}))

		require.NoError(t, f.consume(Group{}).DeadLetter(f.ctx, "new_topic", "s", []broker.Refused{
			{Reason: "small", Message: &broker.Message{Key: "k", Body: []byte("a")}},
			{Reason: "body", Message: &broker.Message{Body: []byte(large)}},
			{Reason: "header", Message: &broker.Message{Body: []byte("b"), Headers: []broker.Header{{Name: "h", Value: large}}}},
		}))
		var got []string
		for _, m := range f.Read("new_topic") {
			reason, _ := m.Header(broker.HeaderReason)
			size, _ := m.Header(broker.HeaderTruncated)
			got = append(got, fmt.Sprintf("%s/%s/%.1s/%s", reason, m.Key, m.Body, size))
		}
		require.ElementsMatch(t, []string{"small/k/a/", fmt.Sprint("body//x/", len(large)), "header//b/1"}, got)
	})
}
