package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestApplySettings(t *testing.T) {
	n := boot(t, testConfig(t))
	require.NoError(t, n.applySettings(t.Context(), map[string]string{"drain": "7s", "metrics.tenants_max": "3"}))
	require.Equal(t, 7*time.Second, n.settings().Drain)
	require.Error(t, n.applySettings(t.Context(), map[string]string{"drain": "8s", "metrics.tenants_max": "0"}))
	require.Equal(t, 7*time.Second, n.settings().Drain, "all of them, or none")
	require.NoError(t, n.applySettings(t.Context(), map[string]string{"metrics.tenants_max": "3"}))
	require.Equal(t, n.cfg.Drain, n.settings().Drain, "what is gone returns to the node's own value")
}

// peek reads a value inside a component: a path of fields, through pointers and what is atomic.
func peek(t testing.TB, component any, path string) any {
	t.Helper()
	v := reflect.ValueOf(component)
	for name := range strings.SplitSeq(path, ".") {
		v = v.Elem().FieldByName(name)
		require.True(t, v.IsValid(), "%T has no %s of %s", component, name, path)
		v = reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())) // also where it is not exported
		if v.Elem().Kind() == reflect.Pointer {
			v = v.Elem()
		}
		if load := v.MethodByName("Load"); load.IsValid() {
			v = load.Call(nil)[0]
		}
	}
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	return v.Interface()
}

// inForce is what the components of a node use.
func inForce(t testing.TB, n *Node) map[string]string {
	all := map[string]string{}
	add := func(name string, v any) { all[name] = fmt.Sprintf("%+v", v) }
	for name, at := range map[string]struct {
		component any
		path      string
	}{
		"tasks": {n.sys, "tasks.current"}, "retries": {n.budget, "limits"}, "idle": {n.sys.Shards, "idle"},
		"data": {n.fetcher, "limits"}, "rules": {n.svc.Service, "settings"}, "tools": {&n.toolHost, "settings"},
		"callbacks": {n.calls, "slots.most"}, "callback timeout": {n.poster, "timeout"},
		"file size": {n.files, "bytesMax"}, "file progress": {n.files, "progress"}, "stale files": {n.janitor, "staleAfter"},
		"batches": {n.batches, "o.tuned"}, "batch drivers": {n.batches, "jobs.room.most"}, "retention": {n.sweeper, "keep"},
		"tenants": {n.meter.Tenants, "max"}, "requests": {n.api, "requests.max"}, "streams": {n.api, "streams.max"}, "bodies": {n.api, "bodies.max"},
		"stopping": {n.front, "grace"}, "api": {n.api, "lim"},
	} {
		add(name, peek(t, at.component, at.path))
	}
	tuning := peek(t, n.sys, "tuning").(dispatch.Tuning)
	add("weight of acme", tuning.Fair.Weight("acme"))
	tuning.Fair.Weight = nil
	add("scheduling", tuning)
	if tuning.Hedge {
		add("hedging", peek(t, n.sys, "board.rule"))
	}
	add("disk", n.store.Space().Reserve)
	add("memory", debug.SetMemoryLimit(-1))
	add("debug log", n.log.Enabled(context.Background(), -4))
	add("drain", n.settings().Drain) // which Run and Start read
	_, giveUp := n.callAgain(5, fault.New(fault.Unavailable, "test", "", "down"))
	add("gives up after 5 callbacks", giveUp)
	for _, e := range n.sys.Engines() {
		if tool.IsEngine(e.Name) {
			add(e.Name, e.Limit)
		}
	}
	table, err := n.table.EngineTable(t.Context())
	require.NoError(t, err)
	for _, e := range table.Engines {
		add("engine "+e.Name, e.Spec.URL)
	}
	return all
}

// otherValue makes another valid value of a setting's text.
func otherValue(text string) string {
	if b, err := strconv.ParseBool(text); err == nil && len(text) > 1 {
		return strconv.FormatBool(!b)
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return fmt.Sprint(n + 1)
	}
	if d, err := time.ParseDuration(text); err == nil {
		return max(2*d, time.Minute).String()
	}
	if n, err := parse.Size(text); err == nil {
		return fmt.Sprint(n + 1<<20)
	}
	return text
}

// TestEachDynamicSettingHasAnEffect on the components of a running node, and is undone when it is taken back.
func TestEachDynamicSettingHasAnEffect(t *testing.T) {
	c := testConfig(t)
	c.Tools.WasmDir = t.TempDir()
	var log bytes.Buffer
	n, err := New(c, NewLogger(&log, c.Log))
	require.NoError(t, err)
	require.NoError(t, n.Start(t.Context()))
	t.Cleanup(func() { halt(t, n) })

	values := map[string]string{"scheduling.priorities": PrioritiesWeighted, "scheduling.weights": "acme=3", "scheduling.hedge": "4", "callback.attempts": "3", "tools.wasm_memory_max": "64MiB",
		"webhook.urls": "http://example.com/hook", "log.level": "debug", "model.name": "other", "engines": `[{"url":"echo","name":"second"}]`, "task.backoff_min": "15ms"}
	beside := map[string]map[string]string{ // without them a setting means nothing
		"scheduling.ratio":         {"scheduling.priorities": PrioritiesWeighted},
		"scheduling.hedge_after":   {"scheduling.hedge": "4"},
		"scheduling.hedge_percent": {"scheduling.hedge": "4"},
		"task.retry_floor":         {"task.retry_percent": "10"},
		"task.retry_window":        {"task.retry_percent": "10"},
	}
	own := n.cfg.Texts()
	for _, key := range slices.Sorted(maps.Keys(own)) {
		t.Run(key, func(t *testing.T) {
			require.NoError(t, n.applySettings(t.Context(), beside[key]))
			before := inForce(t, n)
			change := map[string]string{key: values[key]}
			if change[key] == "" {
				change[key] = otherValue(own[key])
			}
			require.NotEqual(t, own[key], change[key], "give it another value above")
			maps.Copy(change, beside[key])
			require.NoError(t, n.applySettings(t.Context(), change))
			require.Eventually(t, func() bool { return !maps.Equal(before, inForce(t, n)) }, 10*time.Second, time.Millisecond, "it has no effect")
			require.NoError(t, n.applySettings(t.Context(), beside[key]))
			require.EventuallyWithT(t, func(c *assert.CollectT) { assert.Equal(c, before, inForce(t, n)) }, 10*time.Second, time.Millisecond, "it is not taken back")
		})
	}
}

// TestSettingsChangeUnderLoad: whatever becomes of scheduling and batching meanwhile, each task is asked for once.
func TestSettingsChangeUnderLoad(t *testing.T) {
	var asked atomic.Int64
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: teller(t, "one", &asked), Concurrency: 16}}
	n := boot(t, c)
	const count, changes = 600, 60
	for i := range count {
		res := call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": fmt.Sprint("t", i), "prompt": "p", "priority": i % 5}, nil)
		require.Equal(t, http.StatusCreated, res.StatusCode)
		if i%(count/changes) == 0 {
			x := i / (count / changes)
			require.NoError(t, n.applySettings(t.Context(), map[string]string{
				"scheduling.priorities": []string{PrioritiesStrict, PrioritiesWeighted}[x%2], "scheduling.weights": fmt.Sprintf("default=%d", 1+x%3), "scheduling.ageing": fmt.Sprint(x%4, "s"),
				"batch.size_max": fmt.Sprint(1 + x%7), "batch.age_max": fmt.Sprint(x%3, "ms"), "batch.prefix_affinity": fmt.Sprint(x%3 == 0), "batch.length_buckets": fmt.Sprint(x%5 == 0),
				"task.retry_percent": fmt.Sprint(x % 2 * 50), "task.timeout": fmt.Sprint(30+x%20, "s")}))
		}
	}
	for i := range count {
		var got taskView
		call(t, n, "GET", fmt.Sprintf("/v1/tasks/t%d?wait=60s", i), nil, &got)
		require.Equal(t, "completed", got.State)
		require.Len(t, got.Attempts, 1)
	}
	require.EqualValues(t, count, asked.Load())
}

func TestEnginesOfTheConfigurationChange(t *testing.T) {
	var first, second atomic.Int64
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: teller(t, "first", &first), Name: "gpu"}}
	n := boot(t, c)
	require.Equal(t, "first", ask(t, n, "a", "m").Answer)

	use := func(engines ...EngineConfig) error {
		c := Default()
		c.Engines = engines
		return n.applySettings(t.Context(), map[string]string{"engines": c.Texts()["engines"], "drain": "7s"})
	}
	nobody, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer nobody.Close()
	gone := EngineConfig{URL: "http://" + nobody.Addr(), Name: "gpu"}
	require.ErrorContains(t, use(gone, EngineConfig{URL: EngineEcho}), "gpu")
	require.Equal(t, c.Drain, n.settings().Drain, "all settings, or none")
	require.Equal(t, "first", ask(t, n, "b", "m").Answer, "the old engine stays")
	_, there := engineNamed(t, n, "echo")
	require.False(t, there)

	require.NoError(t, use(EngineConfig{URL: teller(t, "second", &second), Name: "gpu"}))
	got := ask(t, n, "c", "m")
	require.Equal(t, []string{"second", "gpu.2"}, []string{got.Answer, engineOf(t, got)})
	require.Equal(t, 7*time.Second, n.settings().Drain)

	require.NoError(t, use(EngineConfig{URL: EngineEcho, Models: []string{"m"}}))
	require.Equal(t, "Country code of Peru", ask(t, n, "d", "m").Answer)
	_, there = engineNamed(t, n, "gpu")
	require.False(t, there)

	require.NoError(t, n.applySettings(t.Context(), nil))
	require.Equal(t, "first", ask(t, n, "e", "m").Answer)

	change(t, n, "DELETE", "/v1/engines/gpu", nil)
	require.NoError(t, n.applySettings(t.Context(), map[string]string{"drain": "7s"}))
	_, there = engineNamed(t, n, "gpu")
	require.False(t, there, "what was unloaded over the API does not return with another change")
}

// TestAnEngineThatTakesLong goes on starting when the change is given up, and is there at the next try.
func TestAnEngineThatTakesLong(t *testing.T) {
	var asked atomic.Int64
	ready := make(chan struct{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		<-ready
		if r.URL.Path == "/v1/models" {
			fmt.Fprint(w, `{"data":[{"id":"m"}]}`)
		} else {
			fmt.Fprint(w, `{"model":"m","choices":[{"message":{"content":"slow"},"finish_reason":"stop"}]}`)
		}
	}))
	defer s.Close()
	n := boot(t, testConfig(t))
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error)
	values := map[string]string{"engines": s.URL}
	go func() { result <- n.applySettings(ctx, values) }()
	require.Eventually(t, func() bool { return asked.Load() > 0 }, 10*time.Second, time.Millisecond)
	cancel()
	require.ErrorContains(t, <-result, "still starting")
	require.Equal(t, "echo", engineOf(t, ask(t, n, "a", "")))
	close(ready)
	require.NoError(t, n.applySettings(t.Context(), values))
	require.NotEqual(t, "echo", engineOf(t, ask(t, n, "b", "")))
}

// TestANodeBeginsWithChangedSettings that it is given before it starts.
func TestANodeBeginsWithChangedSettings(t *testing.T) {
	n, err := New(testConfig(t), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, n.applySettings(t.Context(), map[string]string{"engines": `[{"url":"echo","name":"changed"}]`, "task.attempts": "2"}))
	require.NoError(t, n.Start(t.Context()))
	t.Cleanup(func() { halt(t, n) })
	require.Equal(t, "changed", engineOf(t, ask(t, n, "a", "")))
	require.Equal(t, 2, peek(t, n.sys, "tasks.current").(taskactor.Policy).Attempts)
	require.NoError(t, n.applySettings(t.Context(), nil))
	require.Equal(t, "echo", engineOf(t, ask(t, n, "b", "")))
}
