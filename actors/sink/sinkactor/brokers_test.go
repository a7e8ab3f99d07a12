package sinkactor_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/dest"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// topicFixture is a node and a topic of its own on a shared server.
type topicFixture struct {
	yard
	server brokertest.Server
	topic  string
	def    sink.Definition
	policy dest.Policy
	wrong  atomic.Bool  // the node has a wrong password
	lose   atomic.Int64 // confirmations that get lost
}

// lossy reports an error after the broker has stored a batch.
type lossy struct {
	broker.Producer
	lose *atomic.Int64
}

func (l lossy) Send(ctx context.Context, b broker.Batch) error {
	if err := l.Producer.Send(ctx, b); err != nil || l.lose.Add(-1) < 0 {
		return err
	}
	return errors.New("the confirmation got lost")
}

func newTopicFixture(t *testing.T, s brokertest.Server, topic string) *topicFixture {
	f := &topicFixture{server: s, topic: topic, def: sink.Definition{Name: "s", URL: s.URL(topic), PasswordEnv: "SINK_TEST", Rows: 10, Every: task.Duration(time.Millisecond)}}
	f.policy = dest.Policy{Allow: []string{"127.0.0.1"}, Env: func(string) (string, bool) {
		if f.wrong.Load() {
			return "swordfish", true
		}
		return brokertest.Password, true
	}}
	f.begin(t, sinkactor.Options{Check: f.policy.Check, Produce: func(ctx context.Context, d *sink.Definition, writer string, epoch uint64) (broker.Producer, error) {
		p, err := f.policy.Produce(ctx, d, writer, epoch)
		if err != nil {
			return nil, err
		}
		return lossy{p, &f.lose}, nil
	}})
	s.Create(topic)
	return f
}

func (f *topicFixture) start() { f.create(func(d *sink.Definition) { *d = f.def }) }

// failing waits for an error after at least so many tries.
func (f *topicFixture) failing(tries int) sink.State {
	return f.until("s", func(s sink.State) bool { return s.Tries >= tries })
}

// results waits for n results, and returns their messages by task id.
func (f *topicFixture) results(n int) map[string][]broker.Message {
	f.delivered("s", n)
	got := map[string][]broker.Message{}
	for _, m := range f.server.Read(f.topic) {
		id := header(m, broker.HeaderID)
		got[id] = append(got[id], m)
	}
	require.Equal(f.t, n, len(got))
	return got
}

func header(m broker.Message, name string) string {
	value, _ := m.Header(name)
	return value
}

// TestEveryBroker runs the same scenarios against one server of each broker, and those that are specific to it.
func TestEveryBroker(t *testing.T) {
	type scenarios = map[string]func(*testing.T, *topicFixture)
	specific := map[string]scenarios{
		broker.AMQP:  {"exchange": amqpExchange, "full-queue": amqpFullQueue},
		broker.NATS:  {"stream-limit": natsStreamLimit},
		broker.Redis: {"fenced": redisFenced, "maxlen": redisMaxLen},
	}
	for scheme, start := range brokertest.Servers {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			all := scenarios{"headers": keysAndHeaders, "wrong-password": wrongPassword,
				"repeats": func(t *testing.T, f *topicFixture) {
					repeatedBatches(t, f, scheme != broker.AMQP && scheme != broker.RocketMQ)
				},
				"oversized": func(t *testing.T, f *topicFixture) {
					oversizedResult(t, f, 2*brokertest.MessageMax, scheme != broker.Redis)
				},
			}
			maps.Copy(all, specific[scheme])
			brokertest.Together(t, all, func(t *testing.T, name string) *topicFixture { return newTopicFixture(t, s, name) })
		})
	}
}

// repeatedBatches: a broker drops duplicates, or they have the same result id.
func repeatedBatches(t *testing.T, f *topicFixture, deduplicates bool) {
	f.lose.Store(2)
	f.fill(0, 50)
	f.start()
	f.until("s", func(s sink.State) bool { return s.Tries > 0 || s.Count > 0 })
	f.moved()
	ids, total := map[string]bool{}, 0
	for id, copies := range f.results(50) {
		for _, m := range copies {
			require.Contains(t, string(m.Body), `"answer":"answer `+id+`"`)
			ids[header(m, broker.HeaderResultID)] = true
			total++
		}
	}
	require.Len(t, ids, 50)
	require.Equal(t, deduplicates, total == 50, "%d messages", total)
}

func keysAndHeaders(t *testing.T, f *topicFixture) {
	f.def.Format, f.def.Key, f.def.Headers = sink.FormatText, "c-{metadata.customer}", map[string]string{"note": "{state}: {metadata.note}"}
	f.feed.end(0, "a", time.Unix(1, 0), map[string]string{"customer": "7", "note": "雪\r\nother: 1"})
	f.feed.add(0, "empty", time.Unix(2, 0), &task.Record{State: task.Cancelled, Spec: &task.Spec{}})
	f.start()
	got := f.results(2)
	m := got["a"][0]
	require.Equal(t, []string{"c-7", "answer a", "completed: 雪  other: 1"}, []string{m.Key, string(m.Body), header(m, "note")})
	require.Equal(t, "cancelled", header(got["empty"][0], broker.HeaderState))
}

func oversizedResult(t *testing.T, f *topicFixture, size int, limited bool) {
	f.fill(0, 2)
	f.feed.add(0, "large", time.Unix(1, 0), &task.Record{State: task.Completed, Spec: &task.Spec{}, Answers: []task.Answer{{Text: brokertest.Noise(size)}}})
	f.fill(2, 2)
	f.start()
	got := f.results(5)
	for id, copies := range got {
		require.Equal(t, limited && id == "large", header(copies[0], broker.HeaderTruncated) != "", id)
	}
	if limited {
		require.JSONEq(t, `{"task_id":"large","state":"completed","truncated":true}`, string(got["large"][0].Body))
	}
}

func wrongPassword(t *testing.T, f *topicFixture) {
	f.wrong.Store(true)
	f.fill(0, 1)
	f.start()
	e := f.failing(1).Error
	require.Contains(t, e.Remedy, "password", e.Message)
	require.NotContains(t, e.Message, "swordfish")
	f.wrong.Store(false)
	f.results(1)
}

// amqpExchange: results wait for a missing exchange, which closes the channel, and for a missing binding.
func amqpExchange(t *testing.T, f *topicFixture) {
	f.def.URL, f.def.Key = f.server.URL("unused?exchange=results"), "task.{state}"
	f.fill(0, 3)
	f.feed.add(0, "unbound", time.Unix(2, 0), &task.Record{State: task.Cancelled, Spec: &task.Spec{}})
	f.start()
	require.Contains(t, f.failing(1).Error.Remedy, "create the exchange")
	ch := f.server.(*brokertest.RabbitMQ).Channel()
	require.NoError(t, ch.ExchangeDeclare("results", "topic", true, false, false, false, nil))
	require.NoError(t, ch.QueueBind(f.topic, "task.completed", "results", false, nil))
	require.Contains(t, f.failing(f.failing(1).Tries+2).Error.Remedy, "bind a queue")
	require.NoError(t, ch.QueueBind(f.topic, "task.cancelled", "results", false, nil))
	for id, copies := range f.results(4) {
		require.Len(t, copies, 1, id)
	}
}

func amqpFullQueue(t *testing.T, f *topicFixture) {
	_, err := f.server.(*brokertest.RabbitMQ).Channel().QueueDeclare("full", true, false, false, false, amqp.Table{amqp.QueueMaxLenArg: 1, amqp.QueueOverflowArg: "reject-publish"})
	require.NoError(t, err)
	f.def.URL = f.server.URL("full")
	f.fill(0, 3)
	f.start()
	s := f.failing(1)
	require.Contains(t, s.Error.Remedy, "length limit")
	require.Zero(t, s.Count)
}

func natsStreamLimit(t *testing.T, f *topicFixture) {
	_, err := f.server.(*brokertest.NATS).JS.UpdateStream(t.Context(), jetstream.StreamConfig{Name: f.topic, MaxMsgSize: 2000})
	require.NoError(t, err)
	oversizedResult(t, f, 3000, true)
}

// redisFenced: an old owner cannot write after the new one, and a failed batch does not count as written.
func redisFenced(t *testing.T, f *topicFixture) {
	send := func(epoch, seq uint64) error {
		p, err := f.policy.Produce(t.Context(), &f.def, "w", epoch)
		require.NoError(t, err)
		defer p.Close()
		return p.Send(t.Context(), broker.Batch{Seq: seq, ID: fmt.Sprint(seq), Records: brokertest.Texts("x")})
	}
	db := f.server.(*brokertest.Redis).DB
	require.NoError(t, db.Set(t.Context(), f.topic, "no stream", 0).Err())
	require.Error(t, send(9, 1))
	require.NoError(t, db.Del(t.Context(), f.topic).Err())
	require.NoError(t, errors.Join(send(9, 1), send(10, 1), send(10, 2)))
	require.ErrorContains(t, send(9, 1), "FENCED")
	require.Len(t, f.server.Read(f.topic), 2)
}

func redisMaxLen(t *testing.T, f *topicFixture) {
	f.def.URL, f.def.Rows = f.def.URL+"?maxlen=10", 100
	f.fill(0, 300)
	f.start()
	f.delivered("s", 300)
	kept := f.server.Read(f.topic)
	require.Less(t, len(kept), 200)
	require.Equal(t, strconv.Itoa(299), header(kept[len(kept)-1], broker.HeaderID))
}
