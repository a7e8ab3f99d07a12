package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch/recipe"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func recipeBody(question string) map[string]any {
	return map[string]any{"table": map[string]any{"questions": []any{map[string]any{"column": "b", "question": question}}}}
}

func TestSavedRecipes(t *testing.T) {
	l := bootLocked(t, func(c *Config) { c.Encryption.KeyFile = keyFile(t) })
	acme, reader, other := l.key("acme", "submit"), l.key("acme", "read"), l.key("other", "submit")
	const path = "/v1/recipes/clean"
	l.ask(reader, "PUT", path, recipeBody("{a}"), 403)
	l.ask(acme, "PUT", path, recipeBody("old {a}"), 200)
	saved := l.ask(acme, "PUT", path, recipeBody(secretWord+" {a}"), 200)
	require.Equal(t, saved, l.ask(acme, "PUT", path, saved, 200), "the same recipe changes nothing")
	require.Equal(t, recipeBody(secretWord + " {a}")["table"], l.ask(reader, "GET", path, nil, 200)["table"])
	require.Len(t, l.ask(reader, "GET", "/v1/recipes", nil, 200)["recipes"], 1)
	require.Empty(t, l.ask(other, "GET", "/v1/recipes", nil, 200)["recipes"])
	l.ask(other, "GET", path, nil, 404)
	l.ask(other, "DELETE", path, nil, 404)
	l.ask(acme, "PUT", "/v1/recipes/Clean", recipeBody("{a}"), 422)
	l.ask(acme, "PUT", path, recipeBody("no column"), 422)
	l.ask(acme, "PUT", path, map[string]any{}, 422)
	l.ask(acme, "PUT", path, recipeBody("{a}"+strings.Repeat("x", recipe.BytesMax)), 413)

	in, err := l.n.files.Put(tenant.With(t.Context(), "acme"), file.PutOptions{Filename: "t.csv", Purpose: file.PurposeBatch},
		strings.NewReader("a\nx\n"))
	require.NoError(t, err)
	request := map[string]any{"input_file_id": tenant.Bare(in.ID), "recipe": "clean"}
	require.Equal(t, true, l.ask(acme, "POST", "/v1/batches", request, 200)["table"].(map[string]any)["reuse"])
	l.ask(other, "POST", "/v1/batches", request, 400)
	l.ask(acme, "POST", "/v1/batches", map[string]any{"input_file_id": tenant.Bare(in.ID), "recipe": "clean", "table": chained}, 400)

	plan := func(job map[string]any) map[string]any {
		return map[string]any{"name": "s", "cron": "@yearly", "job": job}
	}
	l.ask(acme, "POST", "/v1/schedules", plan(map[string]any{"recipe": "clean", "data_url": "file://" + t.TempDir() + "/t.csv"}), 403)
	l.ask(acme, "POST", "/v1/schedules", plan(map[string]any{"recipe": "clean", "input_file_id": "file-0"}), 422)
	l.ask(acme, "POST", "/v1/schedules", plan(map[string]any{"recipe": "clean"}), 422)
	l.ask(acme, "POST", "/v1/schedules", plan(map[string]any{"recipe": "none", "input_file_id": tenant.Bare(in.ID)}), 422)
	l.ask(acme, "POST", "/v1/schedules", plan(map[string]any{"recipe": "clean", "input_file_id": tenant.Bare(in.ID)}), 201)
	l.ask(acme, "POST", "/v1/schedules/s/run", nil, 200)
	id := awaitStart(tenant.With(t.Context(), "acme"), t, l.n, 1).Batch
	awaitRun(t, id, func(method, path string, body any) map[string]any { return l.ask(acme, method, path, body, 200) })
	l.ask(other, "GET", "/v1/batches/"+id, nil, 404)

	l.ask(acme, "DELETE", path, nil, 204)
	l.ask(acme, "GET", path, nil, 404)
	for i := range recipe.CountMax + 1 {
		r, err := recipe.New(fmt.Sprint("r", i), []byte(`{"questions":[{"column":"b","question":"{a}"}]}`))
		require.NoError(t, err)
		_, err = l.n.recipes.Create(t.Context(), r)
		require.Equal(t, i == recipe.CountMax, err != nil, "%d: %v", i, err)
	}
	l.ask(l.root, "PUT", "/v1/recipes/r0", recipeBody("new {a}"), 200)
	halt(t, l.n)
	require.Empty(t, inClear(t, l.n.cfg.DataDir))
}

// awaitStart returns the newest run of the schedule "s", once so many runs have an outcome.
func awaitStart(ctx context.Context, t *testing.T, n *Node, runs uint64) schedule.Run {
	t.Helper()
	var s schedule.State
	require.Eventually(t, func() bool {
		s, _ = n.schedules.Get(ctx, "s") // After an error, the state has no runs.
		return s.Fired == runs && len(s.Pending) == 0
	}, 2*time.Minute, 10*time.Millisecond)
	return *s.Last()
}

func TestAScheduleRunsARecipeOnAURL(t *testing.T) {
	var table atomic.Value // "" is missing; "stall" sends a part and waits
	stalled := make(chan struct{}, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch text := table.Load().(string); text {
		case "":
			http.NotFound(w, r)
		case "stall":
			_, _ = io.WriteString(w, "a,pad\n"+strings.Repeat("earlier,version\n", 300_000))
			select {
			case stalled <- struct{}{}:
			default:
			}
			<-r.Context().Done()
		default:
			_, _ = io.WriteString(w, text)
		}
	}))
	t.Cleanup(server.Close)
	cfg, clock := testConfig(t), &shifted{}
	cfg.Source.AllowedNets = []string{"127.0.0.1/32"}
	n := boot(t, cfg, WithClock(clock.now))
	ask := func(method, path string, body any) (v map[string]any) {
		t.Helper()
		require.Less(t, call(t, n, method, path, body, &v).StatusCode, 300, "%v", v)
		return v
	}
	asked := func(run schedule.Run) any {
		t.Helper()
		require.Nil(t, run.Error)
		return awaitRun(t, run.Batch, ask)["job"].(map[string]any)["plan"].(map[string]any)["new"]
	}
	ask("PUT", "/v1/recipes/clean", recipeBody("B {a}"))
	ask("POST", "/v1/schedules", map[string]any{"name": "s", "cron": "@yearly",
		"job": map[string]any{"recipe": "clean", "data_url": server.URL + "/t.csv"}})

	// The node stops during a download, and the table changes before the next try.
	table.Store("stall")
	ask("POST", "/v1/schedules/s/run", nil)
	<-stalled
	halt(t, n)
	large := "a,pad\nx," + strings.Repeat("p", 2<<20) + "\ny,\n"
	table.Store(large)
	n = boot(t, cfg, WithClock(clock.now))
	require.EqualValues(t, 2, asked(awaitStart(t.Context(), t, n, 1)))

	table.Store(large + "z,\n")
	var s wire.Schedule
	call(t, n, "GET", "/v1/schedules/s", nil, &s)
	clock.forward(time.Until(s.Upcoming[0]) + time.Second)
	require.EqualValues(t, 1, asked(awaitStart(t.Context(), t, n, 2)))

	for i, c := range [][2]string{{"", "404"}, {"other,columns\n1,2\n", `names the column "a"`}} {
		table.Store(c[0])
		ask("POST", "/v1/schedules/s/run", nil)
		run := awaitStart(t.Context(), t, n, uint64(3+i))
		require.NotNil(t, run.Error)
		require.Contains(t, run.Error.Message, c[1])
	}
	require.Len(t, ask("GET", "/v1/batches", nil)["data"], 2)
	require.Len(t, ask("GET", "/v1/files?purpose=batch", nil)["data"], 2, "a run that failed keeps no download")
}
