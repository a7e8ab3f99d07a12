package main

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// TestAMapSurvivesAKilledNode kills the node that runs a map, while the engine holds as many of the
// 1,000 parts as the three nodes have slots.
func TestAMapSurvivesAKilledNode(t *testing.T) {
	skipDeployRun(t)
	const parts, answered, slots = 1000, 400, 4
	e := &countingEngine{asked: map[string]int{}, keys: map[string]string{}, left: answered, full: make(chan struct{})}
	engine := httptest.NewServer(e)
	t.Cleanup(func() { engine.CloseClientConnections(); engine.Close() })
	dir := t.TempDir()
	var data, want strings.Builder
	for i := range parts {
		fmt.Fprintln(&data, i)
		fmt.Fprintf(&want, "(%d)", i)
	}
	config, lines := filepath.Join(dir, "node.yaml"), filepath.Join(dir, "lines.txt")
	require.NoError(t, os.WriteFile(lines, []byte(data.String()), 0o600))
	settings := fmt.Sprintf("source: {allowed_dirs: [%q]}\nengines: [{url: %q, concurrency: %d}]\n", dir, engine.URL+"/v1", slots)
	require.NoError(t, os.WriteFile(config, []byte(settings), 0o600))
	nodes := threeNodes(t, t.TempDir(), "--config", config)
	_, err := nodes[0].client(t).Submit(t.Context(), &task.Spec{ID: "map", DataURL: "file://" + lines, Steps: task.Steps{{
		Map:    &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1}, Prompt: "{{ trim .part }}"},
		Reduce: &task.Reduce{Prompt: `{{ join .parts "" }}`}}}})
	require.NoError(t, err)

	var got *wire.Task
	nodes[0].await(t, "the first answers are journaled", func() bool { // Progress is journaled in steps of 1 %.
		got, err = nodes[0].client(t).Get(t.Context(), "map")
		return err == nil && len(got.Stages) > 0 && got.Stages[0].Ended >= answered-parts/100
	})
	at := slices.IndexFunc(nodes, func(d *deployed) bool { return d.name == got.Attempts[len(got.Attempts)-1].Node })
	require.NoError(t, nodes[at].cmd.Process.Kill())
	e.mu.Lock()
	e.left = 1 << 30
	e.mu.Unlock()
	engine.CloseClientConnections() // This ends the requests that the engine holds for the other nodes.

	alive := nodes[(at+1)%len(nodes)]
	alive.await(t, "the map has ended", func() bool {
		got, err = alive.client(t).Wait(t.Context(), "map", time.Minute)
		return err == nil && got.State.Final()
	})
	require.Equal(t, "("+want.String()+")", got.Answer, "%+v", got.Error)
	require.Equal(t, parts+1, got.Usage.PromptTokens)
	e.mu.Lock()
	defer e.mu.Unlock()
	require.Len(t, e.asked, parts+1)
	repeated := 0
	for _, times := range e.asked {
		repeated += times - 1
	}
	t.Logf("%d of %d parts were asked twice", repeated, parts)
	require.Less(t, repeated, answered/4, "only the parts at the engines are repeated, also those during the failover")
}
