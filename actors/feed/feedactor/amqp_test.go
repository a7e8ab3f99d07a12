package feedactor_test

import (
	"context"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/cluster/ports"
)

var amqpScenarios = scenarios{
	"replies": repliesAfterFailover, "shared-group": sharedGroup, "direct-reply": amqpDirectReply, "deleted-queue": amqpDeletedQueue,
	"no-ids": amqpWithoutIDs, "quorum": amqpQuorumQueue, "tls": amqpTLS, "closed-channel": amqpClosedChannel, "length-limit": amqpLengthLimit,
	"limit-renewed": amqpRenewsMessages, "limit-held": amqpHoldsMessages, "limit-dead-letter": amqpHoldsDeadLetters,
	"limit-closed-channel": amqpWaitsWithoutChannel, "no-read-right": amqpWithoutReadRight,
}

func (f *fixture) channel() *amqp.Channel { return f.server.(*brokertest.RabbitMQ).Channel() }

// amqpDirectReply also has requests with broken addresses, which must not block the others.
func amqpDirectReply(t *testing.T, f *fixture) {
	close(f.answered)
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	ch := f.channel()
	replies, err := ch.ConsumeWithContext(ctx, "amq.rabbitmq.reply-to", "", true, false, false, false, nil)
	require.NoError(t, err)
	for _, broken := range []string{"amq.rabbitmq.reply-to.x", "amq.rabbitmq.reply-to.x.y", "amq.rabbitmq.reply-to.AAAA.AAAA", "\xff"} {
		f.request(broken, "lost")
	}
	require.NoError(t, ch.Publish("", f.topic, false, false, amqp.Publishing{ReplyTo: "amq.rabbitmq.reply-to", CorrelationId: "\xff7", Body: []byte("a")}))
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 5 && len(s.Requests) == 0 })
	reply := <-replies
	require.Equal(t, "\xff7", reply.CorrelationId)
	require.Equal(t, "application/json", reply.ContentType)
	require.Contains(t, string(reply.Body), `"answer":"ask a"`)
}

func amqpDeletedQueue(t *testing.T, f *fixture) {
	f.send("a")
	f.create(f.def)
	f.has(1)
	_, err := f.channel().QueueDelete(f.topic, false, false, false)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		_, err := f.channel().QueueDeclarePassive(f.topic, true, false, false, false, nil)
		return err == nil
	}, within, 100*time.Millisecond, "the source declares it again")
	f.send("b")
	f.has(2)
}

// amqpClosedChannel: the broker closes the channel of a consumer that holds messages, here because of a second acknowledgement.
func amqpClosedChannel(t *testing.T, f *fixture) {
	f.send("a", "b")
	a, err := broker.ParseAddress(f.def.URL, "test")
	require.NoError(t, err)
	c, err := client.Consume(t.Context(), brokertest.Policy(""), a, client.Group{Name: "g", Password: brokertest.Password})
	require.NoError(t, err)
	defer c.Close()
	var got []broker.Message
	for len(got) == 0 {
		got, err = c.Fetch(t.Context(), 1)
		require.NoError(t, err)
	}
	require.NoError(t, c.Ack(t.Context(), append(got, got...)))
	require.Eventually(t, func() bool { err = c.Hold(t.Context()); return err != nil }, within, 10*time.Millisecond)
	require.ErrorContains(t, err, "unknown delivery tag", "the broker's reason")
	f.create(f.def)
	f.has(1)
	once(t, f.yard, []string{"b"})
}

// amqpWithoutIDs: equal messages are not merged, and a redelivered one is marked. Headers may have types.
func amqpWithoutIDs(t *testing.T, f *fixture) {
	ch := f.channel()
	for range 2 {
		require.NoError(t, ch.Publish("", f.topic, false, false, amqp.Publishing{Body: []byte("same"), Headers: amqp.Table{
			broker.HeaderPriority: int32(1), broker.HeaderDeadline: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
		}}))
	}
	d, _, err := ch.Get(f.topic, false)
	require.NoError(t, err)
	require.NoError(t, d.Reject(true))
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 2 })
	require.Equal(t, 2, f.prompts()["ask same"])
	var all string
	for _, spec := range f.tasks {
		all += spec
	}
	for text, n := range map[string]int{feed.MetaDigest: 2, feed.MetaRedelivered: 1, `"priority":1`: 2, "2100-01-01": 2} {
		require.Equal(t, n, strings.Count(all, text), text)
	}
}

func amqpQuorumQueue(t *testing.T, f *fixture) {
	f.topic, f.def.URL = "replicated", f.server.URL("replicated?queue_type=quorum")
	f.create(f.def)
	f.settled()
	args := amqp.Table{amqp.QueueTypeArg: "quorum"}
	if brokertest.Real() {
		args["x-delivery-limit"] = -1
	}
	_, err := f.channel().QueueDeclare(f.topic, true, false, false, false, args)
	require.NoError(t, err, "it has these arguments")
	f.send(texts(0, 1000)...)
	f.has(1000)
	f.settled()
	once(t, f.yard, texts(0, 1000))
}

// amqpLengthLimit: a queue keeps its arguments, and the source reads what it has not dropped.
func amqpLengthLimit(t *testing.T, f *fixture) {
	f.topic, f.def.URL = "short", f.server.URL("short")
	_, err := f.channel().QueueDeclare(f.topic, true, false, false, false, amqp.Table{amqp.QueueMaxLenArg: 2})
	require.NoError(t, err)
	f.send("a", "b", "c")
	f.create(f.def)
	f.has(2)
	once(t, f.yard, []string{"b", "c"})
}

// amqpTLS also has a first host that is down.
func amqpTLS(t *testing.T, f *fixture) {
	s := f.server.(*brokertest.RabbitMQ)
	down, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer down.Close()
	connect := func(params string) (broker.Consumer, error) {
		a, err := broker.ParseAddress(strings.Replace(s.SecureURL(f.topic), "@", "@"+down.Addr()+",", 1)+params, "test")
		require.NoError(t, err)
		return client.Consume(t.Context(), brokertest.Policy(s.SecretsDir), a, client.Group{Name: "g", Password: brokertest.Password})
	}
	c, err := connect(brokertest.TLSParams)
	require.NoError(t, err)
	defer c.Close()
	_, err = connect("")
	require.ErrorContains(t, err, "certificate")
}
