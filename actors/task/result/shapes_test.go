package result_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

var rewrite = flag.Bool("rewrite", false, "write testdata/shapes.txt again")

// sample is a task with its qualified id.
type sample struct {
	id     string
	record *task.Record
}

// samples returns tasks that together set every field of a result, in all states.
func samples(t *testing.T) []sample {
	at := func(s int) time.Time { return time.Date(2026, 3, 4, 12, 0, s, 123456000, time.FixedZone("", 3600)) }
	submit := func(spec task.Spec) task.Fact {
		const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		return task.Fact{Event: task.Submitted, Spec: &spec, Model: "queue", Trace: trace}
	}
	claim := func(n uint32) task.Fact {
		return task.Fact{Event: task.Claimed, Attempt: n, Node: "n", Engine: fmt.Sprint("e", n)}
	}
	answer := func(e task.Event, a task.Answer) task.Fact { return task.Fact{Event: e, Answer: &a} }
	fail := func(e task.Event, f task.Failure) task.Fact { return task.Fact{Event: e, Error: &f, Until: at(50)} }

	prompt := submit(task.Spec{Prompt: "p"})
	steps := submit(task.Spec{Prompt: "<p>", Steps: task.Texts("s"), Model: "m", CallbackURL: "https://h.example/", RetryOf: "old",
		Metadata: map[string]string{"b": "2", "a": "<1>"}})
	line := submit(task.Spec{Request: json.RawMessage(`{"input":"x"}`), Endpoint: "/v1/embeddings"})
	line.Line = &task.Line{Batch: "/acme/batch_1", CustomID: "c"}
	step := answer(task.StepDone, task.Answer{Text: "one", Reasoning: "first", Model: "m-0", FinishReason: "stop", PromptTokens: 1,
		OutputTokens: 2, Warning: "w", DataSHA256: "aa"})
	last := answer(task.Answered, task.Answer{Text: "=two,\n\"雪\"\u2028\u0085", Reasoning: "hm", Model: "m-1", FinishReason: "length",
		PromptTokens: 3, OutputTokens: 4, Cost: 0.5, StartedAt: at(4), EndedAt: at(6), DataSHA256: "bb"})
	malformed := fail(task.AttemptFailed, task.Failure{Kind: "malformed", Message: "no JSON", Answer: "x",
		PromptTokens: 10, OutputTokens: 20})
	refused := fail(task.Refused, task.Failure{Kind: "invalid", Message: "no", Remedy: "r", Status: 400, Body: []byte(`{"error":"<e>"}`)})
	response := answer(task.Answered, task.Answer{Status: 200, PromptTokens: 5,
		Body: []byte("{\"choices\": [{\"message\":{\"content\":\"<caf\xe9\xff>\",\"reasoning_content\":\"hm\"}}]}")})
	lost := task.Fact{Event: task.CallbackLost, Attempt: 1, Until: at(55), Error: &task.Failure{Kind: "timeout", Message: "slow"}}
	cancel := task.Fact{Event: task.CancelAsked}

	var all []sample
	add := func(id string, facts ...task.Fact) {
		var r task.Record
		for i, f := range facts {
			var err error
			f.At = at(i)
			r, err = r.Apply(f)
			require.NoError(t, err, id)
		}
		all = append(all, sample{id, &r})
	}
	add("pending", prompt)
	add("waiting", prompt, claim(1), malformed)
	add("running", steps, claim(1), step, claim(2))
	add("completed", steps, claim(1), step, claim(2), malformed, claim(3), last, lost)
	add("empty", prompt, claim(1), answer(task.Answered, task.Answer{}))
	add("/acme/response", line, claim(1), response)
	add("no-body", line, claim(1), answer(task.Answered, task.Answer{Status: 204}))
	add("/acme/refused", line, claim(1), refused, task.Fact{Event: task.Retried, As: "new"})
	add("failed-step", steps, claim(1), step, claim(2), refused)
	add("cancelled", submit(task.Spec{Messages: []task.Message{{Role: "user", Content: "hi"}}}), cancel)
	cited := task.Answer{Text: "a", Details: []byte(`{"citations":[{"id":"1","title":"t","source":"s.pdf","page":2,"text":"a b"}]}`)}
	add("cited", submit(task.Spec{Prompt: "p", Collection: "c"}), claim(1), answer(task.Answered, cited))
	add("cancelled-step", steps, claim(1), step, claim(2), malformed, cancel)
	add("report", submit(task.Spec{Prompt: "p", DataURL: "https://h.example/t.csv", Report: &task.Report{}}), claim(1),
		answer(task.Answered, task.Answer{Text: "# Sales", Details: []byte(`{"title":"Sales"}`)}))
	return all
}

func marshal(t *testing.T, v any) []byte {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return b
}

// TestShapesKeepTheirBytes compares everything that clients read of a task with a recorded copy.
func TestShapesKeepTheirBytes(t *testing.T) {
	var out, table bytes.Buffer
	csv := flat.NewCSV(&table)
	require.NoError(t, csv.Header())
	for _, s := range samples(t) {
		id := tenant.Bare(s.id)
		fmt.Fprintf(&out, "# %s\ntask %s\nbrief %s\n", s.id, marshal(t, wire.TaskOf(id, s.record)), marshal(t, wire.BriefOf(id, s.record)))
		if !s.record.State.Final() {
			continue
		}
		v := result.Of(id, s.record, true)
		line, err := v.Line()
		require.NoError(t, err)
		body, err := callback.Body(s.id, *s.record)
		require.NoError(t, err)
		fmt.Fprintf(&out, "result %s\nfrom task %s\ncallback %s\n", line, marshal(t, wire.ResultFrom(wire.TaskOf(id, s.record))), body)
		row := flat.Of(&v)
		require.NoError(t, csv.Write(&row))
	}
	require.NoError(t, csv.Flush())
	fmt.Fprintf(&out, "# CSV\n%s# Parquet\n%s\n", &table, parquet.SchemaOf(flat.Row{}))

	const file = "testdata/shapes.txt"
	if *rewrite {
		require.NoError(t, os.WriteFile(file, out.Bytes(), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), out.String(), "clients read these bytes: if you added a field, run the test with -rewrite")
}
