package engine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func embeddingWork(id, body string) *task.Work {
	spec := &task.Spec{Endpoint: task.EndpointEmbeddings, Request: json.RawMessage(body)}
	return &task.Work{ID: id, Timeout: time.Minute, Record: task.Record{Model: "m", Tries: 1, Spec: spec}}
}

func TestWhichEmbeddingsShareARequest(t *testing.T) {
	const plain = `{"input":"b","dimensions":8}`
	for name, c := range map[string]struct {
		body   string
		change func(*task.Work)
		shares bool
	}{
		"another text":    {body: plain, shares: true},
		"a list of texts": {body: `{"dimensions":8,"input":["b","c"]}`, shares: true},
		"another option":  {body: `{"input":"b","dimensions":4}`},
		"tokens":          {body: `{"input":[1,2],"dimensions":8}`},
		"no texts":        {body: `{"input":[],"dimensions":8}`},
		"no input":        {body: `{"dimensions":8}`},
		"a long text":     {body: `{"input":"` + strings.Repeat("b", truncatedRaw) + `","dimensions":8}`},
		"another tenant":  {body: plain, change: func(w *task.Work) { w.ID = "/bea/b" }},
		"another model":   {body: plain, change: func(w *task.Work) { w.Record.Model = "n" }},
		"a second try":    {body: plain, change: func(w *task.Work) { w.Record.Tries = 2 }},
		"a short timeout": {body: plain, change: func(w *task.Work) { w.Timeout = time.Second }},
	} {
		other := embeddingWork("b", c.body)
		if c.change != nil {
			c.change(other)
		}
		s := newStock(1)
		s.add([]*task.Work{embeddingWork("a", `{"input":"a","dimensions":8}`), other}, time.Time{})
		require.Equal(t, c.shares, len(s.ready) == 1, name)
	}
}

func TestWhenAGroupStarts(t *testing.T) {
	now, s, n := time.Unix(1000, 0), newStock(1), 0
	add := func(count int) {
		for range count {
			n++
			s.add([]*task.Work{embeddingWork(fmt.Sprint("t", n), `{"input":"a"}`)}, now)
		}
	}
	add(1)
	require.NotNil(t, s.start(now, unbounded), "a single task at an idle engine does not wait")
	add(1)
	require.Nil(t, s.start(now, unbounded), "the engine is busy, so more tasks may come")
	require.Equal(t, now.Add(gatherGap), s.gatherEnds)
	add(groupTextsMax + 1)
	require.Len(t, s.start(now, unbounded).group.runs, groupTextsMax, "a full group does not wait")

	require.Len(t, s.drop(false, func(r *run) bool { return r.ID == "t66" }), 1)
	require.Equal(t, "t67", s.ready[0].ID, "the next run represents the group")
	began := now
	for s.start(now, unbounded) == nil {
		add(1)
		now = now.Add(gatherGap / 2)
	}
	require.Equal(t, gatherMax, now.Sub(began), "a steady flow of tasks does not delay a group without end")
}

func TestResponsesThatCannotBeSplit(t *testing.T) {
	one := &embeddingInput{raw: json.RawMessage(`"a"`), texts: []json.RawMessage{json.RawMessage(`"a"`)}}
	for _, data := range []string{`[{"index":0}]`, `[{"index":0},{"index":0}]`, `[{"index":0},{"index":2}]`,
		`[{"index":-1},{}]`, `[null,{}]`, `[1,2]`} {
		_, err := splitEmbeddings(&Response{Raw: json.RawMessage(`{"data":` + data + `}`)}, []*embeddingInput{one, one})
		require.Equal(t, fault.Malformed, fault.KindOf(err), data)
	}
	parts, err := splitEmbeddings(&Response{PromptTokens: 5,
		Raw: json.RawMessage(`{"data":[{"embedding":[1]},{"embedding":[2]}],"usage":{}}`)},
		[]*embeddingInput{one, one})
	require.NoError(t, err, "without indexes the order counts")
	require.JSONEq(t, `{"data":[{"embedding":[2],"index":0}],"usage":{"prompt_tokens":2,"total_tokens":2}}`, string(parts[1].Raw))
}
