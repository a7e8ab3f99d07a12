package settings

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

var start = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

// grow applies a change for each set of values.
func grow(t *testing.T, s State, urls []string, sets ...map[string]string) State {
	t.Helper()
	for _, values := range sets {
		now := s.Current()
		next, err := s.apply(event{What: changed, Revision: &Revision{Number: now.Number + 1, At: start, Values: values, Changed: changedKeys(now.Values, values)}, URLs: urls})
		require.NoError(t, err)
		s = next
	}
	return s
}

func TestWhatIsKept(t *testing.T) {
	small, large := map[string]string{"a": "1"}, map[string]string{"a": strings.Repeat("x", valuesBytes-1)}
	for name, c := range map[string]struct {
		each  map[string]string
		count int
		want  int
	}{
		"few":                    {small, 3, 3},
		"more than RevisionsMax": {small, RevisionsMax + 5, RevisionsMax},
		"more than historyBytes": {large, 20, historyBytes / valuesBytes},
		"one":                    {large, 1, 1},
	} {
		s := State{}
		for range c.count {
			s = grow(t, s, []string{"https://a/"}, c.each)
		}
		require.Len(t, s.Revisions, c.want, name)
		require.Len(t, s.Hooks, c.want, "%s: a webhook goes with its revision", name)
		require.EqualValues(t, c.count, s.Current().Number, name)
		b, err := json.Marshal(s)
		require.NoError(t, err)
		require.Less(t, len(b), historyBytes+valuesBytes, name)
	}
}

func TestApplyLeavesTheOlderStateAlone(t *testing.T) {
	before := grow(t, State{}, []string{"https://a/", "https://b/"}, map[string]string{"a": "1"})
	text, err := json.Marshal(before)
	require.NoError(t, err)
	one := grow(t, before, nil, map[string]string{"a": "2"})
	two := grow(t, before, nil, map[string]string{"a": "3"})
	_, err = before.apply(event{What: told, Hook: &Hook{Revision: 1, URL: "https://a/"}})
	require.NoError(t, err)
	after, err := json.Marshal(before)
	require.NoError(t, err)
	require.Equal(t, string(text), string(after))
	require.Equal(t, []string{"2", "3"}, []string{one.Current().Values["a"], two.Current().Values["a"]})
}

func TestWebhooksThatAreDue(t *testing.T) {
	s := grow(t, State{}, []string{"https://a/", "https://b/"}, map[string]string{"a": "1"})
	require.Equal(t, start, s.due())
	say := func(h Hook) {
		var err error
		s, err = s.apply(event{What: told, Hook: &h})
		require.NoError(t, err)
	}
	say(Hook{Revision: 1, URL: "https://a/", Tries: 1, Next: start.Add(time.Hour)})
	say(Hook{Revision: 1, URL: "https://b/", Tries: 1, Next: start.Add(time.Minute)})
	require.Equal(t, start.Add(time.Minute), s.due())
	say(Hook{Revision: 1, URL: "https://b/", Tries: 2})
	require.Equal(t, start.Add(time.Hour), s.due())
	say(Hook{Revision: 1, URL: "https://b/", Tries: 2}) // once more
	say(Hook{Revision: 1, URL: "https://a/", Tries: 2})
	require.True(t, s.due().IsZero())
}

func TestEventsThatCannotHappen(t *testing.T) {
	s := grow(t, State{}, nil, map[string]string{"a": "1"})
	for _, e := range []event{{}, {What: changed}, {What: told}, {What: changed, Revision: &Revision{Number: 1}}, {What: changed, Revision: &Revision{Number: 3}}} {
		_, err := s.apply(e)
		require.Equal(t, fault.Corrupt, fault.KindOf(err), "%+v", e)
	}
}

func TestFind(t *testing.T) {
	s := State{}
	for range RevisionsMax + 1 {
		s = grow(t, s, nil, map[string]string{"a": "1"})
	}
	for number, want := range map[uint64]string{0: "", 2: "", RevisionsMax + 1: "", 1: "the oldest one is 2", RevisionsMax + 2: "the newest one is 101"} {
		r, err := s.Find(number)
		if want == "" {
			require.NoError(t, err)
			require.Equal(t, number, r.Number)
			continue
		}
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.NotFound, fault.KindOf(err))
	}
}

func TestEdits(t *testing.T) {
	before := map[string]string{"a": "1", "b": "2"}
	for name, c := range map[string]struct {
		edit    Edit
		want    map[string]string
		changed []string
	}{
		"nothing":       {Edit{}, before, nil},
		"the same":      {Edit{Set: map[string]string{"a": "1"}}, before, nil},
		"set":           {Edit{Set: map[string]string{"a": "3", "c": ""}}, map[string]string{"a": "3", "b": "2", "c": ""}, []string{"a", "c"}},
		"unset":         {Edit{Unset: []string{"b", "x"}}, map[string]string{"a": "1"}, []string{"b"}},
		"set and unset": {Edit{Set: map[string]string{"c": "3"}, Unset: []string{"a"}}, map[string]string{"b": "2", "c": "3"}, []string{"a", "c"}},
	} {
		after := c.edit.values(before)
		require.Equal(t, c.want, after, name)
		require.Equal(t, c.changed, changedKeys(before, after), name)
		require.Equal(t, map[string]string{"a": "1", "b": "2"}, before, name)
	}
	require.Equal(t, map[string]string{"a": "1"}, (&Edit{Set: map[string]string{"a": "1"}}).values(nil))
}

func TestTheBodyOfAWebhook(t *testing.T) {
	r := Revision{Number: 7, At: start, Note: "n", By: "k", Values: map[string]string{"engines": "secret"}, Changed: []string{"engines"}}
	b, err := body(&r)
	require.NoError(t, err)
	const rest = `","object":"event","created_at":1772600767,"type":"config.changed","data":{"revision":7,"changed":["engines"]}}`
	require.Equal(t, `{"id":"`+r.EventID()+rest, string(b))
	other := r
	other.At = other.At.Add(1) // of a cluster that was restored
	require.NotEqual(t, r.EventID(), other.EventID())
}
