package taskservice

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestNumbersOfLines(t *testing.T) {
	prefix := taskactor.LinePrefix("b")
	sp := span{prefix: prefix}
	key := func(n uint64) []byte { return taskactor.LineKey("b", n) }
	after := func(n uint64) []byte { return append(key(n), 0) }
	for _, c := range []struct {
		from []byte
		back bool
		want []uint64
	}{
		{nil, false, []uint64{0, 1, 2, 3}}, {sp.start(), false, []uint64{0, 1, 2, 3}}, {after(1), false, []uint64{2, 3}}, {after(3), false, nil}, {after(math.MaxUint64), false, nil},
		{nil, true, []uint64{3, 2, 1, 0}}, {(&span{prefix: prefix, back: true}).start(), true, []uint64{3, 2, 1, 0}}, {key(2), true, []uint64{1, 0}}, {key(0), true, nil}, {key(99), true, []uint64{3, 2, 1, 0}},
	} {
		require.Equal(t, c.want, slices.Collect(numbers(c.from, prefix, 4, c.back)), "%x %v", c.from, c.back)
	}
}

func TestTextOfATask(t *testing.T) {
	escaped := json.RawMessage(`{"messages":[{"role":"user","content":"caf\u00e9\nau lait"}]}`)
	for where, r := range map[string]*task.Record{
		"prompt":   {Spec: &task.Spec{Prompt: "One CAFÉ\nau lait"}},
		"system":   {Spec: &task.Spec{System: "café\nau lait"}},
		"messages": {Spec: &task.Spec{Messages: []task.Message{{}, {Content: "café\nau lait"}}}},
		"request":  {Spec: &task.Spec{Request: escaped}},
		"steps":    {Spec: &task.Spec{Steps: task.Steps{{Prompt: "café\nau lait"}}}},
		"answer":   {Spec: &task.Spec{}, Answers: []task.Answer{{}, {Text: "Café\nau lait"}}},
		"body":     {Spec: &task.Spec{}, Answers: []task.Answer{{Body: escaped}}},
	} {
		require.True(t, hasText(r, "Café\nAU"), where)
		require.False(t, hasText(r, "tea"), where)
	}
}

// TestASearchEndsAtItsLimits with what it found, and a cursor: also where a shard did not answer in time.
func TestASearchEndsAtItsLimits(t *testing.T) {
	stuck := fault.New(fault.Timeout, "test", "", "no response")
	for name, c := range map[string]struct {
		over  bool
		items int
		rest  bool
		err   error

		more, partial bool
	}{
		"all read":              {items: 1},
		"full page":             {items: 2, rest: true, more: true},
		"time over":             {over: true, items: 1, rest: true, more: true, partial: true},
		"cut off":               {over: true, err: stuck, more: true, partial: true},
		"cut off, full":         {over: true, items: 2, err: stuck, more: true},
		"an error before that":  {err: stuck},
		"rows read, page short": {items: 1, rest: true, more: true, partial: true},
	} {
		l := look{q: Query{Limit: 2}, over: func() bool { return c.over }, rest: c.rest}
		l.found.Items = make([]Item, c.items)
		require.Equal(t, c.more, l.more(c.err), name)
		require.Equal(t, c.partial, l.found.Partial, name)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	l := look{q: Query{Limit: 2}}
	st := &stream{rows: []indexRow{{id: "a", key: []byte("a")}}, ended: true}
	require.NoError(t, l.page(ctx, []*stream{st}, nil, nil))
	require.True(t, l.rest)
}
