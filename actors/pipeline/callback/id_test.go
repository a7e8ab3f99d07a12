package callback

import (
	"encoding/json"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

// TestIDsOfCallbacks: one id over all tries, whichever node has read the task's journal, and another one for another task of the same id.
func TestIDsOfCallbacks(t *testing.T) {
	at := time.Date(2026, 5, 6, 7, 8, 9, 123000, time.UTC)
	life := func(at time.Time, dated bool) []task.Fact {
		return []task.Fact{{Event: task.Submitted, At: at, Dated: dated, Spec: &task.Spec{Prompt: "p", CallbackURL: "http://c"}}, {Event: task.Claimed, At: at.Add(time.Second), Attempt: 1},
			{Event: task.Answered, At: at.Add(2 * time.Second), Answer: &task.Answer{Text: "a"}}}
	}
	idOf := func(facts ...task.Fact) string {
		b, err := task.EncodeFacts(facts)
		require.NoError(t, err)
		facts, err = task.DecodeFacts(b)
		require.NoError(t, err)
		r := apply(t, task.Record{}, facts...)
		b, err = json.Marshal(r) // as it goes to another node
		require.NoError(t, err)
		var there task.Record
		require.NoError(t, json.Unmarshal(b, &there))
		d, err := Of("t1", &there, time.Now())
		require.NoError(t, err)
		return d.ID
	}
	first := idOf(life(at, true)...)
	require.Regexp(t, `^msg_[0-9a-f]{32}$`, first)
	require.Equal(t, first, idOf(append(life(at, true), task.Fact{Event: task.CallbackLost, At: at.Add(time.Hour), Attempt: 1, Error: &task.Failure{}})...), "at the second try")
	require.NotEqual(t, first, idOf(life(at.Add(time.Microsecond), true)...), "another task has the id of the deleted one")
	require.Equal(t, "msg_628b49d96dcde97a430dd4f597705899", idOf(life(at, false)...), "a task of an old journal keeps the id that its first tries had")
}

// TestBodiesAreUTF8, though an engine's response that was stored is not.
func TestBodiesAreUTF8(t *testing.T) {
	b, err := Body("t1", task.Record{State: task.Completed, Answers: []task.Answer{{Body: []byte("{\"text\":\"caf\xe9\"}")}}})
	require.NoError(t, err)
	require.True(t, utf8.Valid(b))
	require.Contains(t, string(b), "caf\uFFFD")
}
