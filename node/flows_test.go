package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const flowPatience = 3 * time.Minute

// flowNode is a node that may fetch data from loopback, with a client for it.
func flowNode(t testing.TB, change func(*Config)) (*Node, *client.Client) {
	c := testConfig(t)
	c.Source.AllowedNets = []string{"127.0.0.1/32"}
	if change != nil {
		change(&c)
	}
	n := boot(t, c)
	api, err := client.New("http://" + n.HTTPAddr())
	require.NoError(t, err)
	return n, api
}

// mapOver returns a task that asks prompt about each of the lines 0, 1, 2 and so on.
func mapOver(t testing.TB, id string, lines int, prompt string) *task.Spec {
	data := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for i := range lines {
			fmt.Fprintln(w, i)
		}
	}))
	t.Cleanup(data.Close)
	return &task.Spec{ID: id, DataURL: data.URL, Steps: task.Steps{{Name: "all",
		Map:    &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1}, Prompt: prompt},
		Reduce: &task.Reduce{Prompt: `{{ join .parts "," }}`}}}}
}

func runFlow(t testing.TB, c *client.Client, spec *task.Spec) *wire.Task {
	_, err := c.Submit(t.Context(), spec)
	require.NoError(t, err)
	got, err := c.Wait(t.Context(), spec.ID, flowPatience)
	require.NoError(t, err)
	return got
}

func subtasksOf(t *testing.T, n *Node, id string) task.HasSubtasks {
	r, err := n.svc.Get(t.Context(), id)
	require.NoError(t, err)
	return r.Subtasks()
}

func TestAMapIsOneTaskForItsClient(t *testing.T) {
	n, c := flowNode(t, func(c *Config) { c.Engines[0].Cost = &CostConfig{Input: 1000, Output: 2000} })
	const parts = task.PartsMax + 44
	spec := mapOver(t, "many", parts, "{{ trim .part }}")
	spec.Steps[0].Reduce.Size = 200
	spec.Steps = append(spec.Steps, task.TaskStep{Prompt: "got {{ .steps.all.output }}"})
	got := runFlow(t, c, spec)
	require.Equal(t, task.Completed, got.State, "%+v", got.Error)
	var lines []string
	for i := range parts {
		lines = append(lines, fmt.Sprint(i))
	}
	all := strings.Join(lines, ",")
	require.Equal(t, []string{all, "got " + all}, got.Answers)

	x, err := c.Explain(t.Context(), "many")
	require.NoError(t, err)
	var stages []string
	for _, e := range x.Events {
		if e.Event == task.Progressed {
			stages = append(stages, e.Reason)
		}
	}
	subtasks := subtasksOf(t, n, "many")
	require.Len(t, stages, len(got.Stages))
	require.Equal(t, "parts: 300 of 300 done (subtasks "+subtasks.ID(0)+" to _299)", stages[0])
	require.Contains(t, stages[1], "merges of level 1")
	part, err := c.Get(t.Context(), subtasks.ID(17))
	require.NoError(t, err)
	require.Equal(t, []string{"17", "many"}, []string{part.Answer, part.Parent})

	list, err := c.List(t.Context(), client.Query{})
	require.NoError(t, err)
	require.Len(t, list.Tasks, 1)
	require.Equal(t, 2, rowsOf(t, n, taskIndexes...), "only the parent has a row in the indexes all and ended")
	require.Equal(t, map[string]int64{"tasks/completed": 1}, withoutBytes(counters(t, n)))

	require.Greater(t, got.Usage.PromptTokens, parts)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		report, err := c.Usage(t.Context(), client.UsageQuery{})
		require.NoError(collect, err)
		require.Len(collect, report.Totals, 1)
		total := report.Totals[0]
		assert.Equal(collect, []int64{1, int64(got.Usage.TotalTokens)}, []int64{total.Tasks, total.TotalTokens})
		assert.InDelta(collect, got.Usage.Cost, total.Cost, 1e-6)
	}, flowPatience, 20*time.Millisecond)

	require.Equal(t, fault.Conflict, fault.KindOf(c.Delete(t.Context(), subtasks.ID(0))))
	_, err = c.Submit(t.Context(), &task.Spec{ID: subtasks.ID(999), Prompt: "p"})
	require.ErrorContains(t, err, "reserved for subtasks")
	require.NoError(t, c.Delete(t.Context(), "many"))
	for i := range subtasks.Count {
		require.False(t, there(t, n, taskactor.Key(subtasks.ID(i))))
	}
	require.Equal(t, map[string]int64{"tasks/deleted": 1}, counters(t, n))
}

func TestAFlowLeavesItsQuotaToItsSubtasks(t *testing.T) {
	n, _ := flowNode(t, nil)
	require.NoError(t, quotaactor.New(n.sys.Router).Apply(t.Context(), []quota.Terms{{Tenant: "acme", Hard: quota.Limits{Running: 1}}}))
	require.Eventually(t, func() bool { _, ok := n.sys.Quota.Terms("acme"); return ok }, flowPatience, 10*time.Millisecond)
	acme := tenant.With(t.Context(), "acme")
	mustEnd(t, n, acme, mapOver(t, "few", 3, "{{ trim .part }}"))
	r, err := n.svc.Get(acme, "few")
	require.NoError(t, err)
	require.Equal(t, "0,1,2", r.Text())
	_, err = n.svc.Get(t.Context(), r.Subtasks().ID(0))
	require.Equal(t, fault.NotFound, fault.KindOf(err), "a subtask belongs to the tenant of its parent")
}

func requireSubtasks(t *testing.T, n *Node, subtasks task.HasSubtasks, from, to int, want ...task.State) {
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		for i := from; i < to; i++ {
			r, err := n.svc.Get(t.Context(), subtasks.ID(i))
			require.NoError(collect, err)
			require.Contains(collect, want, r.State)
		}
	}, flowPatience, 10*time.Millisecond)
}

func TestCancellingAMapCancelsItsParts(t *testing.T) {
	n, c := flowNode(t, func(c *Config) { c.Engines[0].Concurrency = 2 })
	_, err := c.Submit(t.Context(), mapOver(t, "hangs", 8, "#echo hang\n{{ .part }}"))
	require.NoError(t, err)
	subtasks := subtasksOf(t, n, "hangs")
	requireSubtasks(t, n, subtasks, 0, 8, task.Pending, task.Running)

	x, err := c.Explain(t.Context(), "hangs")
	require.NoError(t, err)
	require.Contains(t, x.Why.Text, "It waits for its subtasks. Parts: 0 of 8 done")
	require.Contains(t, x.Why.Text, "One of them: ")
	require.NotEqual(t, explain.ForLease, x.Why.Code)
	for state, want := range map[string]int{"pending": 0, "running": 1} {
		var list wire.List
		call(t, n, "GET", "/v1/tasks?state="+state, nil, &list)
		require.Len(t, list.Tasks, want, state)
	}

	_, err = c.Cancel(t.Context(), "hangs", "")
	require.NoError(t, err)
	requireSubtasks(t, n, subtasks, 0, 8, task.Cancelled)
}

func TestAPartThatUsedItsTriesFailsTheMap(t *testing.T) {
	_, c := flowNode(t, nil)
	spec := mapOver(t, "fails", 5, "{{ if eq .index 3 }}#echo fail=always kind=timeout\n{{ end }}{{ .part }}")
	spec.Retry = &task.Retry{Attempts: 2}
	got := runFlow(t, c, spec)
	require.Equal(t, task.Failed, got.State)
	require.Equal(t, "timeout", got.Error.Kind)
	require.True(t, strings.HasPrefix(got.Error.Message, "part 4 of 5: "), got.Error.Message)
	require.Len(t, got.Attempts, 1, "the map itself is not tried again")
}

// BenchmarkMap reports how many times faster 1,000 parts are on 16 slots than one after the other.
func BenchmarkMap(b *testing.B) {
	took := func(slots int) time.Duration {
		_, c := flowNode(b, func(c *Config) { c.Engines[0].Concurrency = slots })
		spec, began := mapOver(b, "map", 1000, "#echo latency=100ms\n{{ .part }}"), time.Now()
		require.Equal(b, task.Completed, runFlow(b, c, spec).State)
		return time.Since(began)
	}
	for b.Loop() {
		serial, parallel := took(1), took(16)
		b.ReportMetric(parallel.Seconds(), "parallel-s")
		b.ReportMetric(float64(serial)/float64(parallel), "times-faster")
	}
}
