package feedactor_test

import (
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// fixture is a node and a topic of its own on a shared server.
type fixture struct {
	*yard
	server brokertest.Server
	topic  string
	def    feed.SourceDefinition // reads the topic
}

func newFixture(t *testing.T, s brokertest.Server, topic string) *fixture {
	f := &fixture{newYard(t), s, topic, ask(s.URL(topic))}
	f.def.Group, f.def.DeadLetter = topic, topic+"_dead"
	s.Create(topic)
	return f
}

func (f *fixture) send(bodies ...string) { f.server.Send(f.topic, brokertest.Texts(bodies...)...) }

// settled waits until the source has nothing left to do.
func (f *fixture) settled() feed.State {
	f.t.Helper()
	return f.until("s", func(s feed.State) bool { return s.Joined && s.Behind == 0 && s.Error == nil && s.Rate == 0 })
}

// read waits for at least n messages of a topic.
func (f *fixture) read(topic string, n int) (all []broker.Message) {
	f.t.Helper()
	require.Eventually(f.t, func() bool { all = f.server.Read(topic); return len(all) >= n }, within, 50*time.Millisecond)
	return all
}

type scenarios map[string]func(*testing.T, *fixture)

// TestEveryBroker runs the same scenarios against one server of each broker, and those that are specific to it.
func TestEveryBroker(t *testing.T) {
	specific := map[string]scenarios{broker.AMQP: amqpScenarios, broker.NATS: natsScenarios, broker.Redis: redisScenarios}
	for scheme, start := range brokertest.Servers {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			all := scenarios{
				"dead-letters": deadLetters, "large-dead-letter": largeDeadLetter, "stop": stopAtInvalid, "pause": pauseAndResume,
				"keys": keysAndHeaders, "wrong-password": wrongPassword,
			}
			if _, ok := s.(brokertest.Restricted); ok {
				all["rights"] = documentedRights
			}
			maps.Copy(all, specific[scheme])
			brokertest.Together(t, all, func(t *testing.T, name string) *fixture { return newFixture(t, s, name) })
			t.Run("failures", func(t *testing.T) { eachMessageIsOneTask(t, newFixture(t, s, "failures")) })
		})
	}
}

// TestReadsBetweenWakeUps: on a slow node, the timer of a source fires again before the driver has loaded its state.
func TestReadsBetweenWakeUps(t *testing.T) {
	f := newFixture(t, brokertest.NewNATS(t), "slow")
	f.wakes.Store(true)
	f.send(texts(0, 10)...)
	f.create(f.def)
	f.has(10)
}

func texts(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprint("m", i))
	}
	return all
}

// once checks that each message is one task.
func once(t *testing.T, y *yard, messages []string) {
	t.Helper()
	got := y.prompts()
	for _, m := range messages {
		require.Equal(t, 1, got["ask "+m], m)
	}
	require.Len(t, got, len(messages))
}

func ask(url string) feed.SourceDefinition {
	return feed.SourceDefinition{Name: "s", URL: url, PasswordEnv: "BROKER_TEST", Task: &task.Spec{Prompt: "ask {text}"}}
}

func header(m broker.Message, name string) string {
	value, _ := m.Header(name)
	return value
}

// eachMessageIsOneTask, although the cluster refuses tasks for a while, answers get lost after tasks are durable, the source moves to another node
// and the broker crashes.
func eachMessageIsOneTask(t *testing.T, f *fixture) {
	if s, ok := f.server.(*brokertest.NATS); ok {
		natsDurable(t, s, f.topic)
	}
	all := texts(0, 2000)
	f.send(all[:1000]...)
	f.fail = func(call int) (before, after error) {
		switch call % 7 {
		case 2:
			return fault.New(fault.Overloaded, "test", "", "the quota is used up"), nil
		case 4:
			return nil, fault.New(fault.Timeout, "test", "", "the answer got lost")
		}
		return nil, nil
	}
	f.create(f.def)
	f.has(100)
	f.moved()
	f.has(500)
	f.server.Kill()
	f.server.Start()
	f.send(all[1000:]...)
	f.has(1500)
	f.moved()
	f.has(len(all))
	f.settled()
	f.feeds.Stop()
	once(t, f.yard, all)
	require.Positive(t, f.repeats, "answers got lost")
}

func deadLetters(t *testing.T, f *fixture) {
	f.server.Create(f.def.DeadLetter)
	f.def.Task = nil
	f.send(`{"prompt":"ask a"}`, `{"promt":"ask b"}`, "no JSON", `{"task_id":"x","prompt":"ask c"}`)
	f.create(f.def)
	f.has(2)
	f.send(`{"task_id":"x","prompt":"ask d"}`, `{"prompt":"ask e"}`)
	f.until("s", func(s feed.State) bool { return s.Tasks == 3 && s.Invalid == 3 && s.Behind == 0 })
	once(t, f.yard, []string{"a", "c", "e"})
	dead := map[string]string{}
	for _, m := range f.read(f.def.DeadLetter, 3) {
		dead[string(m.Body)] = header(m, broker.HeaderReason)
		require.Equal(t, "s", header(m, broker.HeaderSource))
	}
	require.Contains(t, dead[`{"promt":"ask b"}`], "promt")
	require.Contains(t, dead["no JSON"], "JSON")
	require.Contains(t, dead[`{"task_id":"x","prompt":"ask d"}`], "another body")
}

// largeDeadLetter: an invalid message that fits into the broker only without its long reason does not block the source.
func largeDeadLetter(t *testing.T, f *fixture) {
	f.server.Create(f.def.DeadLetter)
	body := `{"` + brokertest.Noise(brokertest.MessageMax-400) + `":1}`
	f.send(body)
	f.send("a")
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 1 && s.Invalid == 1 && s.Behind == 0 })
	m := f.read(f.def.DeadLetter, 1)[0]
	require.True(t, strings.HasPrefix(body, string(m.Body)))
	require.Equal(t, len(m.Body) < len(body), header(m, broker.HeaderTruncated) != "")
	require.Contains(t, header(m, broker.HeaderReason), "no field")
}

// stopAtInvalid: the message stays at the broker, although later ones are acknowledged.
func stopAtInvalid(t *testing.T, f *fixture) {
	f.def.Invalid, f.def.DeadLetter = feed.InvalidStop, ""
	f.send(append([]string{"a", "{}"}, texts(0, 10)...)...)
	f.create(f.def)
	for range 2 {
		s := f.until("s", func(s feed.State) bool { return s.Phase == feed.Paused })
		require.Contains(t, s.Error.Message, "not a valid task")
		f.say("s", resourceactor.Resume{})
	}
}

// pauseAndResume: messages that wait for a quota return to the broker at a pause.
func pauseAndResume(t *testing.T, f *fixture) {
	var room atomic.Bool
	f.fail = func(int) (before, after error) {
		if !room.Load() {
			before = fault.New(fault.Overloaded, "test", "", "the quota is used up")
		}
		return before, nil
	}
	all := texts(0, 20)
	f.def.Invalid, f.def.DeadLetter = feed.InvalidDrop, ""
	f.create(f.def)
	f.settled()
	f.send(all[:10]...)
	f.until("s", func(s feed.State) bool { return s.Error != nil && s.Behind > 0 && s.Tries > 1 })
	f.disconnect()
	room.Store(true)
	f.send(append(texts(10, 20), "{}")...)
	f.say("s", resourceactor.Resume{})
	f.until("s", func(s feed.State) bool { return s.Tasks >= 20 && s.Invalid == 1 && s.Behind == 0 })
	once(t, f.yard, all)
	f.say("s", resourceactor.Delete{})
	_, err := f.feeds.Get(t.Context(), "s")
	require.Equal(t, fault.NotFound, fault.KindOf(err))
}

// keysAndHeaders arrive in the task. Equal keys and bodies are different messages.
func keysAndHeaders(t *testing.T, f *fixture) {
	same := broker.Record{Key: "k", Body: []byte("same")}
	f.server.Send(f.topic, same, same, broker.Record{Key: "customer-7", Body: []byte("x"), Headers: []broker.Header{
		{Name: broker.HeaderID, Value: "given"}, {Name: broker.HeaderPriority, Value: "high"},
	}})
	f.create(f.def)
	f.until("s", func(s feed.State) bool { return s.Tasks == 3 })
	require.Equal(t, 2, f.prompts()["ask same"])
	f.def.Name = "second"
	_, err := f.feeds.Create(t.Context(), f.def)
	require.ErrorContains(t, err, "reads the same messages")
	require.JSONEq(t, `{"task_id":"given","prompt":"ask x","priority":2,"metadata":{"source":"s","source_key":"customer-7"}}`, f.tasks["given"])
}

func wrongPassword(t *testing.T, f *fixture) {
	a, err := broker.ParseAddress(f.def.URL, "test")
	require.NoError(t, err)
	_, err = client.Consume(t.Context(), brokertest.Policy(""), a, client.Group{Name: f.topic, Member: "m", Password: "swordfish"})
	require.Contains(t, fault.RemedyOf(err), "password", "%v", err)
	require.NotContains(t, err.Error(), "swordfish")
}

// sharedGroup: a second consumer joins the group and leaves it with unacknowledged messages.
func sharedGroup(t *testing.T, f *fixture) {
	a, err := broker.ParseAddress(f.def.URL, "test")
	require.NoError(t, err)
	all := texts(0, 100)
	f.send(all...)
	other, err := client.Consume(t.Context(), brokertest.Policy(""), a, client.Group{Name: f.topic, Member: "other", Password: brokertest.Password})
	require.NoError(t, err)
	for held := []broker.Message(nil); len(held) == 0; {
		held, err = other.Fetch(t.Context(), 10)
		require.NoError(t, err)
	}
	f.create(f.def)
	f.has(50)
	_ = other.Close()
	f.has(len(all))
	once(t, f.yard, all)
}
