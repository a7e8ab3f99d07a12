package taskactor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// TestEachQuestionHasItsLane: the row of the queue, its counter and the attempt's time follow the step that is next, part by part.
func TestEachQuestionHasItsLane(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s := &task.Spec{Prompt: "p", DataURL: "http://d", Timeout: task.Duration(time.Minute), Steps: task.Steps{
		{Text: "plain"},
		{Prompt: "x", Model: "large"},
		{HTTP: &task.HTTPTool{URL: "http://h/", Timeout: task.Duration(2 * time.Minute)}},
		{Map: &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1}, Prompt: "{{.part}}", Model: "small"}, Reduce: &task.Reduce{Prompt: "{{join .parts \" \"}}"}, Model: "large"},
		{Wasm: &task.WasmTool{Module: "score", Timeout: task.Duration(time.Millisecond)}},
		{Prompt: "y"},
	}}
	require.NoError(t, s.Validate())
	require.True(t, s.OwnLanes())
	require.False(t, (&task.Spec{Prompt: "p", Steps: task.Steps{{Prompt: "x"}}}).OwnLanes())
	var all []string
	for _, w := range s.Lanes("m") {
		all = append(all, w.Field+"="+w.Model+"@"+w.Endpoint)
	}
	chat := "@" + task.EndpointChat
	require.Equal(t, []string{"model=m" + chat, "steps[1].model=large" + chat, "steps[2].http=http@tool", "steps[3].map.model=small" + chat, "steps[4].wasm.module=wasm:score@tool"}, all)
	alone := &task.Spec{Steps: task.Steps{{Wasm: &task.WasmTool{Module: "score"}}}}
	require.Len(t, alone.Lanes(task.AnyModel), 1, "nobody needs to serve a model that is never asked")
	alone.Model = "typo"
	require.Equal(t, "model", alone.Lanes("typo")[0].Field)

	policy := Policy{Timeout: time.Second, TimeoutMax: 90 * time.Second}
	id := tenant.Beside("/acme/x", "t")
	r, err := task.Record{}.Apply(task.Fact{Event: task.Submitted, At: now, Spec: s, Model: "m", Fair: true})
	require.NoError(t, err)
	want := []task.Lot{{Model: "m", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: "m", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: "large", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: task.ToolHTTP, Endpoint: task.EndpointTool, Tenant: "acme"},
		{Model: "small", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: "small", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: "large", Endpoint: task.EndpointChat, Tenant: "acme"}, {Model: task.ToolWasm("score"), Endpoint: task.EndpointTool, Tenant: "acme"}, {Model: "m", Endpoint: task.EndpointChat, Tenant: "acme"}}
	for i, l := range want {
		require.Equal(t, l, task.SplitQueue(r.Queue(id)), i)
		require.LessOrEqual(t, len(r.Queue(id)), task.QueueMax)
		timeout := time.Minute
		switch l.Model {
		case task.ToolHTTP:
			timeout = 90 * time.Second // its own, and no more than the node allows
		case task.ToolWasm("score"):
			timeout = time.Millisecond
		}
		require.Equal(t, timeout, policy.AttemptTimeout(&r))
		claimed, err := r.Apply(task.Fact{Event: task.Claimed, At: now, Attempt: r.Attempt + 1})
		require.NoError(t, err)
		rows := index(id, r, claimed)
		require.Equal(t, IndexReady, rows[0].Name)
		k, ok := ParseReadyKey(rows[0].Key)
		require.True(t, ok && rows[0].Delete)
		require.Equal(t, l, task.SplitQueue(k.Model), "the row that was put is taken away")
		a := task.Answer{Text: "a"}
		if i == 4 || i == 5 {
			a.Part = &task.Part{Index: i - 4, Of: 2}
		}
		f := task.Fact{Event: task.StepDone, At: now, Attempt: claimed.Attempt, Answer: &a}
		if claimed.Ends(&a) {
			f.Event = task.Answered
		}
		next, err := claimed.Apply(f)
		require.NoError(t, err)
		if i == len(want)-1 {
			require.Equal(t, task.Completed, next.State)
			break
		}
		put := index(id, claimed, next)[0]
		k, _ = ParseReadyKey(put.Key)
		require.False(t, put.Delete)
		require.Equal(t, want[i+1], task.SplitQueue(k.Model))
		require.Equal(t, "ready/5/"+k.Model, count(id, claimed, next)[len(count(id, claimed, next))-1].Name)
		r = next
	}
	require.Equal(t, 2*time.Minute, s.LongestTimeout())
}
