package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/member"
)

// TestToolsOfANode: by the API, each kind of step, and what is refused.
func TestToolsOfANode(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles modules: ten times slower with the race detector")
	}
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"path":%q,"got":%s}`, r.URL.RequestURI(), b)
	}))
	t.Cleanup(shop.Close)
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: EngineEcho, Name: "one", Models: []string{"glm"}}, {URL: EngineEcho, Name: "two", Models: []string{"large"}}}
	c.Tools.AllowedNets = []string{"127.0.0.1"}
	c.Tools.WasmDir, c.Tools.WasmMemoryMax = t.TempDir(), 128<<20
	const source = "../actors/tool/wasmtool/testdata/module"
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", filepath.Join(c.Tools.WasmDir, "score.wasm"), source)
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0", "GOFLAGS=")
	said, err := build.CombinedOutput()
	require.NoError(t, err, string(said))
	n := boot(t, c)
	require.Eventually(t, func() bool {
		return !slices.ContainsFunc(n.sys.Engines(), func(e engine.EngineState) bool { return len(e.Models) == 0 })
	}, 30*time.Second, time.Millisecond)

	steps := []any{
		map[string]any{"name": "get", "http": map[string]any{"url": shop.URL + "/{{ urlquery .prompt }}", "body": map[string]any{"q": "{{ .steps.first.output }}"}}},
		map[string]any{"name": "score", "wasm": map[string]any{"module": "score", "input": "score {{ .steps.get.json.got.q }}"}},
		map[string]any{"name": "say", "prompt": "{{ .steps.score.json.words }} words", "model": "large"},
		"and?"}
	var got wire.Task
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": "all", "prompt": "a b", "model": "glm", "steps": steps}, nil).StatusCode)
	for !got.State.Final() {
		require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/tasks/all?wait=20s", nil, &got).StatusCode)
	}
	require.Equal(t, task.Completed, got.State, "%+v", got.Error)
	require.Equal(t, []string{"a b", `{"path":"/a%20b","got":{"q":"a b"}}`, `{"words":2}`, "2 words", "and?"}, got.Answers)
	var engines []string
	for _, a := range got.Attempts {
		engines = append(engines, a.Engine)
	}
	require.Equal(t, []string{"one", "tools-http", "tools-wasm", "two", "one"}, engines)

	for field, step := range map[string]map[string]any{
		"steps[0].model":           {"prompt": "x", "model": "typo"},
		"steps[0].wasm.module":     {"wasm": map[string]any{"module": "missing"}},
		"timeout":                  {"http": map[string]any{"url": "http://h/", "timeout": "20h"}},
		"steps[0].http.url":        {"http": map[string]any{"url": "http://{{ .prompt }}/"}},
		"steps[0].map.model":       {"map": map[string]any{"over": "data", "split": map[string]any{"by": "lines", "size": 1}, "prompt": "x", "model": "typo"}, "reduce": map[string]any{"prompt": "x"}},
		"steps[0].wasm.memory_mb":  {"wasm": map[string]any{"module": "score", "memory_mb": 5000}},
		"steps[0].response_format": {"http": map[string]any{"url": "http://h/"}, "response_format": map[string]any{"type": "xml"}},
	} {
		spec := map[string]any{"prompt": "x", "data_url": "http://d/", "steps": []any{step}}
		var p wire.Problem
		require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/tasks", spec, &p).StatusCode, field)
		require.Contains(t, p.Key, field)
		require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/schedules", map[string]any{"name": "bad", "cron": "@daily", "task": spec}, &p).StatusCode, field)
		require.Contains(t, p.Key, field)
	}
	var p wire.Problem
	large := map[string]any{"prompt": "x", "steps": []any{"first?", map[string]any{"wasm": map[string]any{"module": "score", "memory_mb": 129}}}}
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/tasks", large, &p).StatusCode)
	require.Equal(t, "steps[1].wasm.memory_mb", p.Key)
	require.Contains(t, p.Remedy, "use at most 128")
	var models struct{ Data []struct{ ID string } }
	require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/models", nil, &models).StatusCode)
	for _, m := range models.Data {
		require.NotContains(t, m.ID, "http")
		require.NotContains(t, m.ID, "wasm")
	}
}

// TestATenantLeavesSlotsOfTools to others, where there are enough.
func TestATenantLeavesSlotsOfTools(t *testing.T) {
	for slots, want := range map[int]int{1: 0, 3: 0, 4: 1, 15: 1, 32: 4} {
		c := testConfig(t)
		c.Tools.HTTPConcurrency, c.Tools.WasmConcurrency, c.Tools.WasmDir = slots, slots, t.TempDir()
		n := &Node{cfg: c}
		n.effective.Store(&n.cfg)
		all, err := n.startTools()
		require.NoError(t, err)
		for _, stop := range n.stops {
			t.Cleanup(stop)
		}
		resized := []string{"tools-http", "tools-wasm"}
		all = slices.DeleteFunc(all, func(e actors.Engine) bool { return !slices.Contains(resized, e.Engine.Name()) })
		require.Len(t, all, 2)
		for _, e := range all {
			require.Equal(t, want, e.Spare, "%s, of %d", e.Engine.Name(), slots)
		}
	}
}

func TestAnAddedKindOfToolNeedsAllLiveNodes(t *testing.T) {
	peer := func(name, tools string, alive bool) member.Known {
		return member.Known{Member: members.Member{Name: name, Version: "v1", Tools: tools}, Alive: alive}
	}
	all := []member.Known{peer("new", "search sql", true), peer("old", "search sqlite", true), peer("down", "", false)}
	require.NoError(t, toolGate(all, "search"))
	require.Regexp(t, `a step of the kind sql is not supported by these nodes: old \(v1\)($|[^,])`, toolGate(all, "sql"))
}
