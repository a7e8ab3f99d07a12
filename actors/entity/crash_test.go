package entity_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/supervise"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/node/guide/bank"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// lines is a buffer for many goroutines.
type lines struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}

// TestABehaviorThatPanicsIsLoggedWithItsStack: who wrote the kind finds the line.
func TestABehaviorThatPanicsIsLoggedWithItsStack(t *testing.T) {
	out := &lines{}
	s, err := supervise.New(supervise.Options{Log: slog.New(slog.NewTextHandler(out, nil))})
	require.NoError(t, err)
	w := newWorldWith(t, kind(), cluster.Options{Strategy: s})
	_, err = w.ask("a", boom{})
	require.ErrorContains(t, err, "boom")
	require.Eventually(t, func() bool { return bytes.Contains([]byte(out.String()), []byte("actor stopped")) }, 20*time.Second, time.Millisecond)
	require.Contains(t, out.String(), "reason=boom")
	require.Contains(t, out.String(), "entity_test.behave.")
}

// TestAnOwnerThatDoesNotKnowTheKind runs an older program: the entity may exist, so it is not NotFound.
func TestAnOwnerThatDoesNotKnowTheKind(t *testing.T) {
	nodes := 0
	c := clustertest.New(t, 2, 1, func() []cluster.Kind {
		if nodes++; nodes == 1 { // the owner
			return nil
		}
		return bank.Kinds()
	})
	key := persistence.Key{Kind: "account", ID: "alice"}
	_, err := c.Router(1).Command(t.Context(), key, cluster.Command{Type: "Get", Body: json.RawMessage("{}")})
	require.Equal(t, fault.Unavailable, fault.KindOf(err), "%v", err)
	require.ErrorContains(t, err, "is not registered")
	_, err = c.Router(1).Ask(t.Context(), key, bank.Get{})
	require.Equal(t, fault.Unavailable, fault.KindOf(err), "%v", err)
	_, err = c.Router(1).Command(t.Context(), persistence.Key{Kind: "acount", ID: "alice"}, cluster.Command{Type: "Get"})
	require.Equal(t, fault.NotFound, fault.KindOf(err), "nobody knows it: %v", err)
}
