package feedactor_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
)

// grant lets the source use a user with only these rights.
func (f *fixture) grant(user string, r brokertest.Rights) {
	f.server.(brokertest.Restricted).Grant(user, r)
	f.def.URL = brokertest.As(user, f.def.URL)
}

// failing waits for an error that contains the text, in lower case.
func (f *fixture) failing(text string) feed.State {
	f.t.Helper()
	return f.until("s", func(s feed.State) bool {
		return s.Error != nil && strings.Contains(strings.ToLower(s.Error.Message+" "+s.Error.Remedy), text)
	})
}

// retry makes a failing source try again at once.
func (f *fixture) retry() {
	f.say("s", resourceactor.Pause{})
	f.say("s", resourceactor.Resume{})
}

// documentedRights adds the rights one by one. The source says what it lacks, and loses nothing.
func documentedRights(t *testing.T, f *fixture) {
	f.server.Create(f.def.DeadLetter)
	f.server.Create("rights_other")
	f.grant(brokertest.SourceUser, brokertest.Rights{Source: "rights_other", Group: "rights_other"})
	f.send("a")
	f.create(f.def)
	f.failing(remedyWord(f))

	rights := brokertest.Rights{Source: f.topic, Group: f.def.Group}
	f.grant(brokertest.SourceUser, rights)
	f.retry()
	f.has(1)
	f.settled()

	f.send("{}")
	require.Zero(t, f.failing(remedyWord(f)).Invalid)
	rights.DeadLetter = f.def.DeadLetter
	f.grant(brokertest.SourceUser, rights)
	f.retry()
	f.until("s", func(s feed.State) bool { return s.Invalid > 0 && s.Behind == 0 && s.Error == nil })
	require.Equal(t, "{}", string(f.read(f.def.DeadLetter, 1)[0].Body))
}

// remedyWord is a part of the remedy for a missing right.
func remedyWord(f *fixture) string {
	if strings.HasPrefix(f.def.URL, broker.Kafka) || strings.HasPrefix(f.def.URL, broker.Redis) {
		return "allow the user"
	}
	return "permissions"
}

func amqpWithoutReadRight(_ *testing.T, f *fixture) {
	f.grant(f.topic, brokertest.Rights{DeadLetter: f.def.DeadLetter})
	f.create(f.def)
	f.failing("docs/brokers/rabbitmq.md")
}

// unreadable is a consumer whose login works, and whose fetches fail.
type unreadable struct{ broker.Consumer }

func (unreadable) Fetch(context.Context, int) ([]broker.Message, error) {
	return nil, errors.New("refused")
}
func (unreadable) Behind(context.Context) (int64, error) { return 0, nil }
func (unreadable) Close() error                          { return nil }

// TestFailingSourceBacksOff checks that neither the source's timer nor a login shortens the delays.
func TestFailingSourceBacksOff(t *testing.T) {
	y := newYard(t)
	var mu sync.Mutex
	var opened []time.Time
	y.open = func(now time.Time) broker.Consumer {
		mu.Lock()
		defer mu.Unlock()
		opened = append(opened, now)
		return unreadable{}
	}
	y.create(ask("redis://127.0.0.1/unused"))
	y.until("s", func(s feed.State) bool { return s.Tries >= 8 })
	mu.Lock()
	times := slices.Clone(opened)
	mu.Unlock()
	for i := range 7 { // The jitter of the yard halves each delay. A slow machine only adds to it.
		require.GreaterOrEqual(t, times[i+1].Sub(times[i]), 250*time.Millisecond<<i, "after failure %d", i+1)
	}
}
