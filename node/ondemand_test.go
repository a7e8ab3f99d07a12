package node

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// stageEnv names a folder that the servers of childMain share. It stands for memory that holds one
// model. Files in it hold up loads and answers, and a log records both.
const stageEnv = "AUTOGLM_TEST_STAGE"

type stage struct{ dir, model string }

// enterStage runs in a server while it loads. The server ends if another one has the memory.
func enterStage(model string) stage {
	s := stage{os.Getenv(stageEnv), model}
	if s.dir == "" {
		return s
	}
	fd, err := syscall.Open(filepath.Join(s.dir, "memory"), syscall.O_CREAT|syscall.O_RDWR, 0o600)
	if err != nil || syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		s.record("overflow")
		os.Exit(4)
	}
	s.record("load")
	s.await("hold-loads")
	return s
}

func (s stage) answer(request string) {
	if s.dir == "" {
		return
	}
	if s.record("answer"); strings.Contains(request, "slow") {
		s.await("hold-answers")
	}
}

func (s stage) record(what string) {
	f, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	fmt.Fprintf(f, "%s:%s\n", what, s.model)
}

func (s stage) await(file string) {
	for _, err := os.Stat(filepath.Join(s.dir, file)); err == nil; _, err = os.Stat(filepath.Join(s.dir, file)) {
		time.Sleep(5 * time.Millisecond)
	}
}

func (s stage) hold(t *testing.T, what string) (release func()) {
	file := filepath.Join(s.dir, "hold-"+what)
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	t.Cleanup(func() { _ = os.Remove(file) })
	return func() { require.NoError(t, os.Remove(file)) }
}

func (s stage) log() []string {
	b, _ := os.ReadFile(filepath.Join(s.dir, "log")) // It is missing before the first load.
	return strings.Fields(string(b))
}

func (s stage) count(event string) int {
	return len(slices.DeleteFunc(s.log(), func(x string) bool { return x != event }))
}

// onDemandConfig has an on-demand engine for each model. Only the first one is the default.
func onDemandConfig(t *testing.T, models ...string) (Config, stage) {
	c, s := testConfig(t), stage{dir: t.TempDir()}
	c.Engines = nil
	for i, m := range models {
		c.Engines = append(c.Engines, EngineConfig{URL: EngineCommand, Name: m, Command: childCommand(t), Path: modelFile(t, m),
			Env: map[string]string{childEnv: "yes", stageEnv: s.dir}, Models: []string{m}, Concurrency: 2, Default: new(i == 0),
			EngineSettings: wire.EngineSettings{OnDemand: true}})
	}
	return c, s
}

// submitInTurn submits tasks t0, t1, … for the models in turn. Each has a single try.
func submitInTurn(t *testing.T, n *Node, count int, prompt string, models ...string) {
	var tasks []map[string]any
	for i := range count {
		tasks = append(tasks, map[string]any{"task_id": fmt.Sprint("t", i), "model": models[i%len(models)], "prompt": prompt,
			"retry": map[string]int{"attempts": 1}})
	}
	require.Less(t, call(t, n, "POST", "/v1/tasks", tasks, nil).StatusCode, 300)
}

func requireAnswers(t *testing.T, n *Node, count int, models ...string) {
	for i := range count {
		var got taskView
		call(t, n, "GET", fmt.Sprintf("/v1/tasks/t%d?wait=60s", i), nil, &got)
		require.Equal(t, models[i%len(models)], got.Answer, "task %d is %s", i, got.State)
	}
}

func awaitEngine(t *testing.T, n *Node, name string, is func(wire.EngineEntry) bool) (e wire.EngineEntry) {
	t.Helper()
	require.Eventually(t, func() bool { e, _ = engineNamed(t, n, name); return is(e) }, time.Minute, 5*time.Millisecond)
	return e
}

func TestOnDemandModelsTakeTurns(t *testing.T) {
	t.Parallel()
	c, s := onDemandConfig(t, "a", "b", "c")
	n := boot(t, c)
	require.NoError(t, n.WaitEngines(t.Context()))
	e := awaitEngine(t, n, "b", func(e wire.EngineEntry) bool { return e.State == "unloaded" })
	require.True(t, e.Engines[0].Healthy)
	var models struct{ Data []struct{ ID string } }
	call(t, n, "GET", "/v1/models", nil, &models)
	require.Contains(t, models.Data, struct{ ID string }{"c"})
	require.Empty(t, s.log(), "nothing is loaded without a task")

	s.hold(t, "loads")
	submitInTurn(t, n, 60, "p", "a", "b", "c")
	var why struct{ Why struct{ Code, Text string } }
	require.Eventually(t, func() bool { // At least one of the two waits for another model.
		return slices.ContainsFunc([]string{"t1", "t2"}, func(id string) bool {
			call(t, n, "GET", "/v1/tasks/"+id+"/explain", nil, &why)
			return strings.Contains(why.Why.Text, "It is loaded after ")
		})
	}, time.Minute, 5*time.Millisecond)
	require.Equal(t, "model_loading", why.Why.Code)
	awaitEngine(t, n, "c", func(e wire.EngineEntry) bool { return e.Engines[0].OnDemand.Waiting == 20 })
	halt(t, n)

	s = stage{dir: t.TempDir()}
	for i := range c.Engines {
		c.Engines[i].Env[stageEnv] = s.dir
	}
	n = boot(t, c)
	requireAnswers(t, n, 60, "a", "b", "c")
	for _, m := range []string{"a", "b", "c"} {
		require.LessOrEqual(t, s.count("load:"+m), 2, s.log())
		require.Equal(t, 20, s.count("answer:"+m))
		require.Zero(t, s.count("overflow:"+m))
		require.Contains(t, metricsText(t, n), fmt.Sprintf("autoglm_engine_circuit_opened_total{engine=\"%s-0\"} 0", m))
	}
	require.Regexp(t, `autoglm_engine_loads_total{engine="b",outcome="loaded"} [12]\n`, metricsText(t, n))
	require.Equal(t, "a", ask(t, n, "unnamed", "").Answer)
}

func TestAnInteractiveRequestWaitsOnlyForRunningAnswers(t *testing.T) {
	t.Parallel()
	c, s := onDemandConfig(t, "a", "b")
	n := boot(t, c)
	release := s.hold(t, "answers")
	submitInTurn(t, n, 12, "slow", "a")
	require.Eventually(t, func() bool { return s.count("answer:a") == 2 }, time.Minute, 5*time.Millisecond)
	awaitEngine(t, n, "a", func(e wire.EngineEntry) bool { return e.Engines[0].Ahead == 2 })

	answered := make(chan int, 1)
	go func() {
		res, err := http.Post("http://"+n.HTTPAddr()+"/v1/chat/completions", "application/json",
			strings.NewReader(`{"model": "b", "messages": [{"role": "user", "content": "p"}]}`))
		if err != nil {
			close(answered)
			return
		}
		defer res.Body.Close()
		answered <- res.StatusCode
	}()
	awaitEngine(t, n, "a", func(e wire.EngineEntry) bool { return e.State == "draining" && e.Engines[0].Ahead == 0 })
	release()
	require.Equal(t, http.StatusOK, <-answered)
	require.Equal(t, []string{"load:a", "answer:a", "answer:a", "load:b", "answer:b"}, s.log()[:5])
	requireAnswers(t, n, 12, "a")
}

func TestAModelThatFailsToLoadBlocksNoOther(t *testing.T) {
	t.Parallel()
	c, _ := onDemandConfig(t, "a", "broken")
	n := boot(t, c)
	submitInTurn(t, n, 1, "p", "broken")
	e := awaitEngine(t, n, "broken", func(e wire.EngineEntry) bool { return strings.Contains(e.Reason, "the model failed to load") })
	require.Equal(t, "down", e.State)
	require.Contains(t, e.Reason, "this is no model")
	require.Equal(t, "a", ask(t, n, "other", "a").Answer)

	repaired := wire.EngineSwap{Spec: wire.EngineSpec{Path: modelFile(t, "repaired")}, Canary: 10}
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/engines/broken/swap", repaired, nil).StatusCode)
	repaired.Canary = 0
	e = change(t, n, "POST", "/v1/engines/broken/swap", repaired)
	require.Equal(t, "done", e.Change.State, e.Change.Error)
	require.False(t, e.Former.Loaded)
	requireAnswers(t, n, 1, "repaired")
}

func TestOnDemandEnginesAreChangedOverTheAPI(t *testing.T) {
	t.Parallel()
	c, s := onDemandConfig(t, "a")
	c.Model.OnDemandMemory = 1 << 30
	n := boot(t, c)
	spec := wire.EngineSpec{Path: modelFile(t, "b"), Command: childCommand(t), Env: c.Engines[0].Env,
		EngineSettings: wire.EngineSettings{OnDemand: true, Memory: "2GiB"}}
	e := change(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: "b", Spec: spec})
	require.Contains(t, e.Change.Error, "memory is 2GiB, but model.on_demand_memory is only 1GiB")
	spec.Memory = "much"
	res := call(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: "b", Spec: spec}, nil)
	require.Equal(t, http.StatusUnprocessableEntity, res.StatusCode)
	spec.Memory = "1GiB"
	require.Equal(t, "unloaded", change(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: "b", Spec: spec}).State)
	halt(t, n)

	n = boot(t, c)
	require.Empty(t, s.log())
	require.Equal(t, "b", ask(t, n, "first", "b").Answer)
	change(t, n, "DELETE", "/v1/engines/b", nil)
	require.Equal(t, "a", ask(t, n, "second", "a").Answer)
	require.Equal(t, []string{"load:b", "answer:b", "load:a", "answer:a"}, s.log())
}

func TestNodesDivideOnDemandModels(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("two nodes")
	}
	dir, names := filepath.Join(t.TempDir(), "pki"), []string{"n1", "n2"}
	require.NoError(t, pki.Init(dir, pki.InitOptions{Nodes: names}))
	seed, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer seed.Close()
	var nodes []*Node
	var releases []func()
	started := make(chan error, len(names))
	for i, name := range names {
		c, s := onDemandConfig(t, "a", "b")
		c.Cluster.Identity, c.Cluster.Listen = filepath.Join(dir, "nodes", name), []string{seed.Addr(), "127.0.0.1:0"}[i]
		c.Cluster.Join, c.Cluster.Expect, c.Cluster.Replicas, c.Access.Keys = []string{seed.Addr()}, len(names), 1, KeysOff
		n, err := New(c, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		t.Cleanup(func() { halt(t, n) })
		nodes, releases = append(nodes, n), append(releases, s.hold(t, "loads"))
		go func() { started <- n.Start(t.Context()) }()
	}
	for range names {
		require.NoError(t, <-started)
	}
	require.Eventually(t, func() bool { ready, _ := nodes[0].svc.Ready(); return ready }, time.Minute, 10*time.Millisecond)
	submitInTurn(t, nodes[0], 20, "p", "a", "b")
	require.Eventually(t, func() bool { // Each node sees the tasks of all shards, and loads another model.
		var loading []string
		for _, n := range nodes {
			for _, e := range n.table.Status() {
				if d := e.OnDemand; d != nil && d.State == "loading" && d.Waiting == 10 {
					loading = append(loading, e.Models[0])
				}
			}
		}
		return len(loading) == 2 && loading[0] != loading[1]
	}, time.Minute, 10*time.Millisecond)
	for _, release := range releases {
		release()
	}
	requireAnswers(t, nodes[1], 20, "a", "b")
}
