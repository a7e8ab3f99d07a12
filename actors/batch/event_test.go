package batch

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestIDsOfEvents: an Idempotency-Key gives a batch the id of one that was deleted, and receivers must not take its event for a repeat.
func TestIDsOfEvents(t *testing.T) {
	at := time.Date(2026, 5, 6, 7, 8, 9, 123456789, time.UTC)
	created := func(at time.Time, dated bool) *State {
		s, err := State{}.Apply(Fact{Event: Created, At: at, Dated: dated, Header: &Header{}})
		require.NoError(t, err)
		b, err := json.Marshal(s)
		require.NoError(t, err)
		var there State
		require.NoError(t, json.Unmarshal(b, &there))
		return &there
	}
	id := IDOf("/v1/batches key")
	first := EventID(id, created(at, true))
	require.Regexp(t, `^evt_[0-9a-f]{32}$`, first)
	require.Equal(t, first, EventID(id, created(at, true)))
	require.NotEqual(t, first, EventID(id, created(at.Add(time.Hour), true)))
	require.Equal(t, "evt_"+derived("event", id), EventID(id, created(at, false)), "a batch of an old journal keeps the id that its first tries had")
}

func TestWebhookBodyKeepsItsBytes(t *testing.T) {
	s := &State{Phase: Completed, EndedAt: time.Unix(1_700_000_000, 0)}
	for id, data := range map[string]string{"b": `{"id":"b"}`, "/acme/b": `{"id":"b","tenant":"acme"}`} {
		b, err := body(id, s)
		require.NoError(t, err)
		want := `{"id":"` + EventID(id, s) + `","object":"event","created_at":1700000000,"type":"batch.completed","data":` + data + `}`
		require.Equal(t, want, string(b))
	}
}
