package taskservice

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// TestABulkIsRefusedSoon while a shard has no owner, so that nobody can count what waits: not each task by itself after a wait of its own. Those that are there
// already, on a shard that answers, are repeats all the same.
func TestABulkIsRefusedSoon(t *testing.T) {
	const shards, waiting = 2, 40
	disks := persisttest.NewCluster(shards, "a")
	for i := range shards {
		disks.Lead(i, "a")
	}
	m := metrics.New(prometheus.NewRegistry())
	sys, err := actors.Start(actors.Options{Node: "a", Store: disks.Store("a"), Engines: []actors.Engine{{Engine: engine.NewEcho(engine.EchoOptions{}), Concurrency: 4}},
		Policy: taskactor.DefaultPolicy(func() float64 { return 0.5 }), Window: dispatch.DefaultWindow(), Runner: &engine.Runner{Meter: m, Now: time.Now}, Meter: m, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	defer sys.Stop()
	s := New(Options{System: sys, Shards: shards, Self: "a", Now: time.Now, Settings: Settings{TimeoutMax: time.Hour, DefaultModel: task.AnyModel}})
	<-sys.Shards.Ready()
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "default", Hard: quota.Limits{Queued: 1000}}))
	specs := func(word string) (all []*task.Spec) {
		for i := range waiting {
			all = append(all, &task.Spec{ID: fmt.Sprint(word, i), Prompt: "p"})
		}
		return all
	}
	require.Eventually(t, func() bool { _, ok := sys.Quota.Terms("default"); return ok }, 10*time.Second, time.Millisecond)
	for _, r := range s.Submit(t.Context(), specs("old")) {
		require.NoError(t, r.Err)
	}
	alive := sys.Router.ShardOf(quotaactor.Key)
	disks.Lead(1-alive, "")
	require.Eventually(t, func() bool { return sys.Quota.Admit(t.Context(), "default", 5, 1, 1) != nil }, 20*time.Second, time.Millisecond, "what was lent is used up")

	began := time.Now()
	for _, r := range s.Submit(t.Context(), append(specs("new"), specs("old")...)) {
		if r.ID[:3] == "old" && sys.Router.ShardOf(taskactor.Key(r.ID)) == alive {
			require.NoError(t, r.Err)
			require.True(t, r.Existed)
		} else {
			require.Equal(t, fault.Overloaded, fault.KindOf(r.Err), "%s: %v", r.ID, r.Err)
		}
	}
	require.Less(t, time.Since(began), 20*time.Second, "one wait for all")
}
