package node

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/taskservice"
)

const benchMessages = 20_000

// BenchmarkBrokers reports messages per second, including the time to connect. Run it with -benchtime 1x.
//
//	plain-read, plain-write  a loop of the broker's own client
//	consumer, producer       the clients of sources and sinks alone
//	source, sink             a node: until the tasks are durable; from stored results
//	submit                   the same tasks without a broker, which is the limit of a source
func BenchmarkBrokers(b *testing.B) {
	b.Setenv("BROKER_TEST", brokertest.Password)
	b.Setenv("SINK_TEST", brokertest.Password)
	for _, scheme := range slices.Sorted(maps.Keys(brokertest.Servers)) {
		b.Run(scheme, func(b *testing.B) {
			r := brokerBench{b, brokertest.Servers[scheme](b), testConfig(b)}
			r.config.Broker.Allow, r.config.Sink.Allow = []string{"127.0.0.1"}, []string{"127.0.0.1"}
			r.read()
			r.write()
		})
	}
}

type brokerBench struct {
	*testing.B
	server brokertest.Server
	config Config
}

// rate measures f on a new topic with some messages.
func (b brokerBench) rate(topic string, messages []broker.Record, f func(a *broker.Address, url string)) {
	b.server.Create(topic)
	if len(messages) > 0 {
		b.server.Send(topic, messages...)
	}
	a, err := broker.ParseAddress(b.server.URL(topic), "test")
	require.NoError(b, err)
	began := time.Now()
	f(a, b.server.URL(topic))
	b.ReportMetric(benchMessages/time.Since(began).Seconds(), topic+"/s")
}

func (b brokerBench) count(n *Node, q taskservice.Query) {
	require.Eventually(b, func() bool {
		count, _, err := n.svc.Count(b.Context(), q)
		return err == nil && count == benchMessages
	}, 10*time.Minute, 10*time.Millisecond)
}

func (b brokerBench) read() {
	all, specs := make([]broker.Record, benchMessages), make([]*task.Spec, benchMessages)
	for i := range all {
		all[i].Body = []byte(brokertest.Noise(100))
		specs[i] = &task.Spec{ID: fmt.Sprint("s-", i, "-", brokertest.Noise(16)), Prompt: string(all[i].Body), Metadata: map[string]string{feed.MetaSource: "s"}}
	}
	b.rate("plain-read", all, func(a *broker.Address, _ string) { b.server.Drain(a.Topic, len(all)) })
	b.rate("consumer", all, func(a *broker.Address, _ string) {
		c, err := client.Consume(b.Context(), brokertest.Policy(""), a, client.Group{Name: "g", Member: "m", Password: brokertest.Password})
		require.NoError(b, err)
		defer c.Close()
		for left := len(all); left > 0; {
			got, err := c.Fetch(b.Context(), brokertest.PlainBatch)
			require.NoError(b, err)
			if left -= len(got); len(got) > 0 {
				require.NoError(b, c.Ack(b.Context(), got))
			}
		}
	})
	b.config.Engines = stalledEngines(b)
	n := boot(b, b.config)
	b.rate("source", all, func(_ *broker.Address, url string) {
		_, err := n.feeds.Create(b.Context(), feed.SourceDefinition{Name: "s", URL: url, PasswordEnv: "BROKER_TEST", Task: &task.Spec{Prompt: "{text}"}})
		require.NoError(b, err)
		b.count(n, taskservice.Query{})
	})
	_, err := n.feeds.Say(b.Context(), "s", resourceactor.Delete{})
	require.NoError(b, err)
	halt(b, n)
	b.config.DataDir = b.TempDir()
	n = boot(b, b.config)
	b.rate("submit", nil, func(*broker.Address, string) {
		for part := range slices.Chunk(specs, brokertest.PlainBatch) {
			require.NoError(b, n.svc.Submit(b.Context(), part)[0].Err)
		}
	})
	halt(b, n)
}

func (b brokerBench) write() {
	n := boot(b, b.config) // with an engine, for the tasks of the source
	b.count(n, taskservice.Query{State: task.Completed})
	b.rate("sink", nil, func(_ *broker.Address, url string) {
		_, err := n.sinks.Create(b.Context(), sink.Definition{Name: "s", URL: url, PasswordEnv: "SINK_TEST", Every: task.Duration(time.Millisecond)})
		require.NoError(b, err)
		require.Eventually(b, func() bool {
			s, err := n.sinks.Get(b.Context(), "s")
			return err == nil && s.Count == benchMessages
		}, 10*time.Minute, 10*time.Millisecond)
	})
	halt(b, n)
	var all []broker.Record
	for i, m := range b.server.Read("sink") {
		all = append(all, broker.Record{ID: fmt.Sprint(i), Key: m.Key, Headers: m.Headers, Body: m.Body})
	}
	b.rate("plain-write", nil, func(a *broker.Address, _ string) { b.server.Send(a.Topic, all...) })
	b.rate("producer", nil, func(a *broker.Address, _ string) {
		p, err := client.Produce(b.Context(), brokertest.Policy(""), a, client.Writer{Name: "w", Epoch: 1, Password: brokertest.Password})
		require.NoError(b, err)
		defer p.Close()
		for i, part := range slices.Collect(slices.Chunk(all, brokertest.PlainBatch)) {
			require.NoError(b, p.Send(b.Context(), broker.Batch{Seq: uint64(i + 1), ID: fmt.Sprint(i + 1), Records: part}))
		}
	})
}
