package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// field follows keys of objects and positions in lists.
func field(v any, path ...any) any {
	for _, step := range path {
		if at, ok := step.(int); ok {
			v = v.([]any)[at]
		} else {
			object, _ := v.(map[string]any)
			v = object[step.(string)]
		}
	}
	return v
}

// awaitField repeats a request until the response has a field, and returns the response.
func awaitField(t *testing.T, get func() map[string]any, name string) map[string]any {
	t.Helper()
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		response := get()
		if response[name] != nil {
			return response
		}
		require.Less(t, time.Since(began), time.Minute, "%v", response)
	}
}

func TestATenantManagesOnlyItsOwnJobs(t *testing.T) {
	l := bootLocked(t, func(c *Config) { c.Encryption.KeyFile = keyFile(t) })
	acmeKey, otherKey := l.key("acme", "submit"), l.key("other", "submit")
	acme := func(method, path string, body any) map[string]any { return l.ask(acmeKey, method, path, body, 200) }
	id, _ := runJob(t, l.n, "acme", secretWord, acme)
	job, rows := "/v1/batches/"+id, "/v1/files/"+acme("GET", "/v1/batches/"+id, nil)["input_file_id"].(string)+"/rows"
	require.Equal(t, secretWord, field(acme("GET", rows+"?sort=a", nil), "data", 0, "cells", 0))
	cell := field(acme("GET", job+"/rows?sort=c&prompts=true", nil), "data", 0, "answers", 1)
	require.Equal(t, "C B "+secretWord, field(cell, "prompt"))
	require.Equal(t, "C B "+secretWord, acme("GET", "/v1/tasks/"+field(cell, "task").(string), nil)["answer"])
	require.Empty(t, inClear(t, l.n.dataPath(bulkDir)))
	listed := field(acme("GET", "/v1/tasks?excerpts=true&batch="+id, nil), "tasks", 0)
	require.Equal(t, []any{"B " + secretWord, "B " + secretWord}, []any{field(listed, "prompt"), field(listed, "answer")})
	require.Empty(t, acme("GET", "/v1/tasks?report=true", nil)["tasks"])

	name := map[string]any{"name": "Customers"}
	l.ask(otherKey, "GET", rows+"?sort=a", nil, 404)
	l.ask(otherKey, "GET", job+"?latest=true", nil, 404)
	l.ask(otherKey, "POST", job+"/name", name, 404)
	l.ask(otherKey, "DELETE", job, nil, 404)
	acme("POST", job+"/name", name)

	edit := func(question string) map[string]any {
		return map[string]any{"table": map[string]any{"questions": []any{map[string]any{"column": "city", "question": "B {a}"},
			map[string]any{"column": "d", "question": question}}}}
	}
	refusal := l.ask(acmeKey, "POST", job+"/retry", edit("D {citty}"), 400)["error"]
	require.Equal(t, []any{"table.questions[1].question", "unknown_column", "city"},
		[]any{field(refusal, "param"), field(refusal, "code"), field(refusal, "suggestion")})
	run := awaitRun(t, acme("POST", job+"/retry", edit("D {city}"))["id"].(string), acme)
	latest := awaitField(t, func() map[string]any { return acme("GET", job+"?latest=true", nil) }, "row_counts")
	require.Equal(t, []any{run["id"], "Customers", "t.csv", 1.0},
		[]any{latest["id"], latest["name"], latest["filename"], field(latest, "row_counts", "total")})
	require.Len(t, acme("GET", "/v1/batches?latest=true", nil)["data"], 1)
	require.Len(t, acme("GET", "/v1/batches", nil)["data"], 2)
	acme("DELETE", job, nil)
	require.Empty(t, acme("GET", "/v1/batches", nil)["data"])
	require.Empty(t, acme("GET", "/v1/tasks", nil)["tasks"])
}

func TestAJobSaysWhyItWaits(t *testing.T) {
	clock, c := &shifted{}, testConfig(t)
	c.Engines = []EngineConfig{{Name: "gpu", URL: "unix://" + t.TempDir() + "/none", Models: []string{"glm"}}}
	n := boot(t, c, WithClock(clock.now))
	ask := func(method, path string, body any) (out map[string]any) {
		require.Equal(t, 200, call(t, n, method, path, body, &out).StatusCode, "%v", out)
		return out
	}
	in, err := n.files.Put(t.Context(), file.PutOptions{Filename: "t.csv", Purpose: file.PurposeBatch}, strings.NewReader("a\nx\n"))
	require.NoError(t, err)
	job := "/v1/batches/" + ask("POST", "/v1/batches", map[string]any{"input_file_id": tenant.Bare(in.ID), "table": chained})["id"].(string)
	get := func() map[string]any { return ask("GET", job, nil) }
	awaitField(t, get, "in_progress_at")
	clock.forward(3 * time.Second)
	require.Equal(t, "engine_down", field(awaitField(t, get, "why"), "why", "code"))
	require.Equal(t, "paused", field(ask("POST", job+"/pause", nil), "why", "code"))
}

func TestChangingASchedule(t *testing.T) {
	n := boot(t, testConfig(t))
	ask := func(status int, method, path string, body any) (out map[string]any) {
		t.Helper()
		require.Equal(t, status, call(t, n, method, "/v1/schedules"+path, body, &out).StatusCode, "%v", out)
		return out
	}
	plan := func(name, cron string) map[string]any {
		return map[string]any{"name": name, "cron": cron, "task": map[string]any{"prompt": "x"}}
	}
	ask(404, "PUT", "/s", plan("s", "@yearly"))
	ask(201, "POST", "", plan("s", "@yearly"))
	ask(200, "POST", "/s/run", nil)
	changed := ask(200, "PUT", "/s", plan("s", "7 3 2 2 *"))
	require.Contains(t, field(changed, "upcoming", 0), "-02-02T03:07")
	require.EqualValues(t, 1, changed["fired"])
	require.Equal(t, "cron", ask(422, "PUT", "/s", plan("s", "soon"))["key"])
	require.Equal(t, "name", ask(422, "PUT", "/s", plan("other", "@daily"))["key"])
	ask(200, "POST", "/s/pause", nil)
	changed = ask(200, "PUT", "/s", plan("s", "@daily"))
	require.Equal(t, []any{"paused", "@daily", []any{}}, []any{changed["status"], changed["cron"], changed["upcoming"]})
}
