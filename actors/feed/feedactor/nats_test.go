package feedactor_test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
)

var natsScenarios = scenarios{
	"replies": repliesAfterFailover, "many-requests": tooManyRequests, "shared-group": sharedGroup, "plain-request": natsPlainRequest,
	"deleted-consumer": natsDeletedConsumer, "new-stream": natsNewStream, "trimmed": natsTrimmed,
}

func (f *fixture) nats() *brokertest.NATS { return f.server.(*brokertest.NATS) }

// natsDurable creates a consumer that delivers again soon, so that a test does not wait after a crash.
func natsDurable(t *testing.T, s *brokertest.NATS, topic string) {
	_, err := s.JS.CreateConsumer(t.Context(), topic, jetstream.ConsumerConfig{Durable: topic, AckWait: 2 * time.Second})
	require.NoError(t, err)
}

func natsPlainRequest(t *testing.T, f *fixture) {
	close(f.answered)
	f.def.URL, f.def.DeadLetter = f.server.URL("service.*?jetstream=false"), ""
	f.create(f.def)
	f.settled()
	for _, c := range [][2]string{{"a", `"answer":"ask a"`}, {"a", `"answer":"ask a"`}, {"{}", "no field"}} {
		reply, err := f.nats().Conn.Request("service.classify", []byte(c[0]), within)
		require.NoError(t, err)
		require.Contains(t, string(reply.Data), c[1])
	}
	require.Equal(t, 2, f.prompts()["ask a"])
}

func natsDeletedConsumer(t *testing.T, f *fixture) {
	f.send("a")
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 1 })
	require.NoError(t, f.nats().JS.DeleteConsumer(t.Context(), f.topic, f.def.Group))
	f.send("b")
	f.until("s", func(s feed.State) bool { return s.Tasks == 3 })
	once(t, f.yard, []string{"a", "b"})
}

// natsNewStream: a message with the number and the body of one in a deleted stream is another task.
func natsNewStream(t *testing.T, f *fixture) {
	f.send("a")
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 1 })
	require.NoError(t, f.nats().JS.DeleteStream(t.Context(), f.topic))
	s := f.until("s", func(s feed.State) bool { return s.Tries > 1 })
	require.Contains(t, s.Error.Remedy, "create a stream")
	f.server.Create(f.topic)
	f.send("a")
	f.until("s", func(s feed.State) bool { return s.Tasks == 2 })
	require.Equal(t, 2, f.prompts()["ask a"])
}

// natsTrimmed also starts at the end.
func natsTrimmed(t *testing.T, f *fixture) {
	f.send("old")
	f.def.From = feed.FromEnd
	f.create(f.def)
	f.settled()
	f.disconnect()
	f.send("a", "b", "c")
	stream, err := f.nats().JS.Stream(t.Context(), f.topic)
	require.NoError(t, err)
	require.NoError(t, stream.Purge(t.Context(), jetstream.WithPurgeKeep(1)))
	f.say("s", resourceactor.Resume{})
	f.has(1)
	once(t, f.yard, []string{"c"})
}
