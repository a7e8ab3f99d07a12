package node

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// byWhom runs tasks that name no model, and counts them by engine.
func byWhom(t *testing.T, n *Node, prefix string, tasks int) map[string]int {
	t.Helper()
	id := func(i int) string { return prefix + string(rune('a'+i)) }
	for i := range tasks {
		res := call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": id(i), "prompt": "x"}, nil)
		require.Equal(t, http.StatusCreated, res.StatusCode)
	}
	by := map[string]int{}
	for i := range tasks {
		var got taskView
		call(t, n, "GET", "/v1/tasks/"+id(i)+"?wait=60s", nil, &got)
		require.Equal(t, "completed", got.State)
		by[engineOf(t, got)]++
	}
	return by
}

// TestLoadingAModelLeavesTheDefaultAlone: tasks that name no model go where they went, through loads, swaps, rollbacks and restarts.
func TestLoadingAModelLeavesTheDefaultAlone(t *testing.T) {
	var calls atomic.Int64
	c := testConfig(t)
	c.Engines[0].Models, c.Engines[0].Concurrency = []string{"tiny"}, 1 // there is room elsewhere
	n := boot(t, c)
	load := func(name string, byDefault *bool) wire.EngineEntry {
		e := change(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: name, Spec: wire.EngineSpec{URL: teller(t, name, &calls), Models: []string{name}, Default: byDefault}})
		require.Equal(t, "done", e.Change.State, e.Change.Error)
		return e
	}
	require.False(t, *load("mid", nil).Default)
	require.Equal(t, map[string]int{"echo": 20}, byWhom(t, n, "load-", 20))
	require.Equal(t, "mid", ask(t, n, "named", "mid").Answer)

	e := change(t, n, "POST", "/v1/engines/mid/swap", wire.EngineSwap{Spec: wire.EngineSpec{URL: teller(t, "mid2", &calls)}})
	require.Equal(t, 2, e.Version)
	require.Equal(t, map[string]int{"echo": 20}, byWhom(t, n, "swap-", 20))
	e = change(t, n, "POST", "/v1/engines/mid/swap", wire.EngineSwap{Canary: 50, Spec: wire.EngineSpec{URL: teller(t, "mid3", &calls)}})
	require.Equal(t, "done", e.Change.State, e.Change.Error)
	require.Equal(t, map[string]int{"echo": 20}, byWhom(t, n, "canary-", 20))
	change(t, n, "POST", "/v1/engines/mid/rollback", nil)
	e = change(t, n, "POST", "/v1/engines/mid/rollback", nil)
	require.Equal(t, 1, e.Version)
	require.Equal(t, map[string]int{"echo": 20}, byWhom(t, n, "back-", 20))
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/engines/mid/swap", wire.EngineSwap{Spec: wire.EngineSpec{Default: new(true)}}, nil).StatusCode)

	halt(t, n)
	n = boot(t, c)
	require.Eventually(t, func() bool { e, _ = engineNamed(t, n, "mid"); return e.State == "ready" }, 10*time.Second, 5*time.Millisecond)
	require.False(t, *e.Default)
	require.Equal(t, map[string]int{"echo": 20}, byWhom(t, n, "start-", 20))

	// Who takes the last one away that took them is told so, and so is who waits.
	var begun wire.Engines
	call(t, n, "DELETE", "/v1/engines/echo", nil, &begun)
	require.Equal(t, []string{"default", "tiny"}, begun.Engines[0].Change.Lost)
	require.Eventually(t, func() bool { _, there := engineNamed(t, n, "echo"); return !there }, 10*time.Second, 5*time.Millisecond)
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": "waits", "prompt": "x"}, nil).StatusCode)
	var x wire.Explanation
	call(t, n, "GET", "/v1/tasks/waits/explain", nil, &x)
	require.Equal(t, explain.ForModel, x.Why.Code)
	require.Contains(t, x.Why.Text, "It has no model, and no engine takes tasks without one; they serve mid. Load a default engine with autoglm model load --default")

	require.True(t, *load("next", nil).Default, "nobody else did")
	var got taskView
	call(t, n, "GET", "/v1/tasks/waits?wait=60s", nil, &got)
	require.Equal(t, "next", engineOf(t, got))
	require.False(t, *load("third", nil).Default)
	require.True(t, *load("fourth", new(true)).Default)
}

// TestTheConfigurationSaysWhoIsTheDefault, also by model.name.
func TestTheConfigurationSaysWhoIsTheDefault(t *testing.T) {
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: EngineEcho, Name: "a", Models: []string{"a"}, Default: new(false)}, {URL: EngineEcho, Name: "b", Models: []string{"b"}}}
	n := boot(t, c)
	require.Equal(t, map[string]int{"b": 20}, byWhom(t, n, "x-", 20))
	defaults := func() (names []string) {
		var all wire.Engines
		call(t, n, "GET", "/v1/engines", nil, &all)
		for _, e := range all.Engines {
			if *e.Default {
				names = append(names, e.Name)
			}
		}
		return names
	}
	require.Equal(t, []string{"b"}, defaults())
	halt(t, n)
	c.Model.Name = "a"
	n = boot(t, c)
	require.Equal(t, map[string]int{"a": 20}, byWhom(t, n, "y-", 20))
	require.Equal(t, []string{"a"}, defaults())
}
