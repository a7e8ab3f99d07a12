package node

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

var chained = map[string]any{"reuse": true, "questions": []any{
	map[string]any{"column": "b", "question": "B {a}"}, map[string]any{"column": "c", "question": "C {b}"}}}

// runJob runs the chained questions about one cell through ask, which calls the API as the tenant.
// It returns the id of the job and the number of its new questions.
func runJob(t *testing.T, n *Node, tenantName, cell string, ask func(method, path string, body any) map[string]any) (string, float64) {
	t.Helper()
	in, err := n.files.Put(tenant.With(t.Context(), tenantName), file.PutOptions{Filename: "t.csv", Purpose: file.PurposeBatch},
		strings.NewReader("a\n"+cell+"\n"))
	require.NoError(t, err)
	estimate := ask("POST", "/v1/files/"+tenant.Bare(in.ID)+"/estimate", chained)
	id := ask("POST", "/v1/batches", map[string]any{"input_file_id": tenant.Bare(in.ID), "table": chained})["id"].(string)
	asked := awaitRun(t, id, ask)["job"].(map[string]any)["plan"].(map[string]any)["new"].(float64)
	require.InDelta(t, estimate["new"], asked, 0)
	return id, asked
}

func awaitRun(t *testing.T, id string, ask func(method, path string, body any) map[string]any) map[string]any {
	t.Helper()
	for {
		b := ask("GET", "/v1/batches/"+id, nil)
		if b["status"] == "completed" {
			return b
		}
		require.Contains(t, []any{"validating", "in_progress", "finalizing"}, b["status"], "%v", b)
		time.Sleep(10 * time.Millisecond)
	}
}

func TestTheAnswerCacheIsEncryptedAndPrivate(t *testing.T) {
	clock := &shifted{}
	l := bootLocked(t, func(c *Config) { c.Encryption.KeyFile, c.Retention.Answers = keyFile(t), time.Hour }, WithClock(clock.now))
	as := func(key string) func(string, string, any) map[string]any {
		return func(method, path string, body any) map[string]any { return l.ask(key, method, path, body, 200) }
	}
	acmeKey, otherKey := l.key("acme", "submit"), l.key("other", "submit")
	acme, other := as(acmeKey), as(otherKey)
	asks := func(want int, tenantName string, ask func(string, string, any) map[string]any) string {
		t.Helper()
		id, asked := runJob(t, l.n, tenantName, secretWord, ask)
		require.EqualValues(t, want, asked)
		return id
	}
	id := asks(2, "acme", acme)
	asks(0, "acme", acme)
	asks(2, "other", other)

	correction := map[string]any{"cells": []any{map[string]any{"row": 1, "column": "b", "value": secretWord}}}
	l.ask(otherKey, "POST", "/v1/batches/"+id+"/cells", correction, 404)
	l.ask(otherKey, "GET", "/v1/batches/"+id+"/rows", nil, 404)
	l.ask(otherKey, "GET", "/v1/batches/"+id+"/evaluation", nil, 404)
	l.ask(acmeKey, "GET", "/v1/batches/"+id+"/evaluation", nil, 409) // It has no known answers.
	l.ask(acmeKey, "GET", "/v1/batches/"+id+"/rows?state=done", nil, 400)
	run := awaitRun(t, acme("POST", "/v1/batches/"+id+"/cells", correction)["id"].(string), acme)
	page := acme("GET", "/v1/batches/"+id+"/rows", nil)
	require.Equal(t, run["id"], page["batch"])
	require.Equal(t, []any{map[string]any{"state": "corrected", "values": []any{secretWord}},
		map[string]any{"state": "answered", "values": []any{"C " + secretWord}}}, page["data"].([]any)[0].(map[string]any)["answers"])

	require.EqualValues(t, 2, other("DELETE", "/v1/answers", nil)["deleted"])
	asks(2, "other", other)
	asks(0, "acme", acme)
	clock.forward(2 * time.Hour)
	sweep(t, l.n)
	require.Zero(t, rowsOf(t, l.n, tenant.Index("answers", "other")))
	asks(1, "acme", acme) // The correction stays.
	halt(t, l.n)
	require.Empty(t, inClear(t, l.n.cfg.DataDir))
}

func TestASwappedModelIsAskedAgain(t *testing.T) {
	var one, two atomic.Int64
	c := testConfig(t)
	c.Engines = []EngineConfig{{Name: "gpu", URL: teller(t, "one", &one), Models: []string{"glm"}}}
	n := boot(t, c)
	asked := func() float64 {
		_, asked := runJob(t, n, tenant.Default, "x", func(method, path string, body any) (out map[string]any) {
			require.Equal(t, 200, call(t, n, method, path, body, &out).StatusCode, "%v", out)
			return out
		})
		return asked
	}
	require.EqualValues(t, 2, asked())
	halt(t, n)
	n = boot(t, c)
	require.Zero(t, asked(), "a restart keeps the identity")
	change(t, n, "POST", "/v1/engines/gpu/swap", wire.EngineSwap{Spec: wire.EngineSpec{URL: teller(t, "two", &two)}})
	require.EqualValues(t, 2, asked())
	require.Zero(t, asked())
}

func TestALineWithoutAnEngineIsAResult(t *testing.T) {
	n := boot(t, testConfig(t))
	// The cells differ, but have the same answer, so one of their second questions needs no engine.
	in := upload(t, n, "t.csv", "a\nx\n\"#echo latency=1ms\nx\"\n")
	ask := func(method, path string, body any) (out map[string]any) {
		require.Equal(t, 200, call(t, n, method, path, body, &out).StatusCode, "%v", out)
		return out
	}
	table := map[string]any{"questions": []any{
		map[string]any{"column": "b", "question": "{a}"}, map[string]any{"column": "c", "question": "C {b}"}}}
	id := ask("POST", "/v1/batches", map[string]any{"input_file_id": in, "table": table})["id"].(string)
	require.EqualValues(t, 1, awaitRun(t, id, ask)["job"].(map[string]any)["supplied"])
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Equal(c, 2, strings.Count(content(t, n, "/v1/results?batch="+id), `"answer":"C x"`))
	}, time.Minute, 20*time.Millisecond)
}
