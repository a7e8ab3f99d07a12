package main

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// TestAMapSurvivesAKilledNode kills a node while its engine holds 16 of 1,000 parts.
func TestAMapSurvivesAKilledNode(t *testing.T) {
	const parts, answered, slots = 1000, 400, 16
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
	log, err := os.Create(filepath.Join(dir, "node.log"))
	require.NoError(t, err)
	defer log.Close()
	listen := ownPort(t)
	v := &victim{t: t, bin: built(t, "autoglm"), dir: dir, url: "http://" + listen, log: log,
		args: []string{"serve", "--config", config, "--data-dir", filepath.Join(t.TempDir(), "data"), "--http", listen}}
	v.start()
	t.Cleanup(func() { _ = v.cmd.Process.Kill(); _ = v.cmd.Wait() })
	c, err := client.New(v.url, client.WithRetry(time.Minute))
	require.NoError(t, err)
	_, err = c.Submit(t.Context(), &task.Spec{ID: "map", DataURL: "file://" + lines, Steps: task.Steps{{
		Map:    &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1}, Prompt: "{{ trim .part }}"},
		Reduce: &task.Reduce{Prompt: `{{ join .parts "" }}`}}}})
	require.NoError(t, err)
	require.EventuallyWithT(t, func(collect *assert.CollectT) { // All answers so far are durable then.
		got, err := c.Get(t.Context(), "map")
		require.NoError(collect, err)
		require.NotEmpty(collect, got.Stages)
		require.GreaterOrEqual(collect, got.Stages[0].Ended, answered-parts/100)
	}, 2*time.Minute, 20*time.Millisecond)
	v.kill()
	e.mu.Lock()
	e.left = 1 << 30
	e.mu.Unlock()
	v.start()

	got, err := c.Wait(t.Context(), "map", 2*time.Minute)
	require.NoError(t, err)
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
	require.LessOrEqual(t, repeated, slots+parts/100)
}
