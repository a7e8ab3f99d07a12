package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/bench"
)

func TestBenchMeasuresABacklogOnACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three nodes and restarts one twice")
	}
	cmd := exec.CommandContext(t.Context(), built(t, "autoglm"), "bench", "--only", "waiting", "--nodes", "3", "--waiting", "1000",
		"--duration", "200ms", "--dir", t.TempDir(), "-o", "json")
	var progress bytes.Buffer
	cmd.Stderr = &progress
	out, err := cmd.Output()
	require.NoError(t, err, "%s\n%s", out, &progress)
	var report bench.Report
	require.NoError(t, json.Unmarshal(out, &report))
	values := map[string]float64{}
	for _, row := range report.Rows {
		values[row.Figure] = row.Value
	}
	for _, figure := range []string{"loading the backlog", "memory (RSS) with the backlog", "restart after SIGTERM", "restart after kill -9"} {
		require.Positive(t, values[figure], figure)
	}
}

func TestBenchComparesBatchingWithAPeer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts the embedded engine")
	}
	var open, tableRequests, together atomic.Int64
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte("You sort the messages")) {
			tableRequests.Add(1)
			together.Add(open.Add(1) - 1)
			defer open.Add(-1)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"data": [{"id": "m"}],
			"choices": [{"finish_reason": "stop", "message": {"role": "assistant", "content": "{\"topic\": \"login\"}"}}]}`)
	}))
	defer peer.Close()
	cmd := exec.CommandContext(t.Context(), built(t, "autoglm"), "bench", "--only", "batching", "--peer", peer.URL,
		"--dir", t.TempDir(), "-o", "json")
	cmd.Env = append(os.Environ(), "AUTOGLM_MODEL_WORKER="+built(t, "glm-worker"))
	out, err := cmd.Output()
	require.NoError(t, err, "%s", out)
	var report bench.Report
	require.NoError(t, json.Unmarshal(out, &report))
	values := map[string]float64{}
	for _, row := range report.Rows {
		values[row.Figure] = row.Value
	}
	for _, what := range []string{"free text, 32 at once", "choice, one at a time", "table job"} {
		require.InEpsilon(t, values[what+": embedded"]/values[what+": peer"], values[what+": embedded against peer"], 1e-9, what)
	}
	require.InDelta(t, 100.0/6, values["table job: peer, right"], 1e-9)
	require.EqualValues(t, 25, tableRequests.Load())
	require.Zero(t, together.Load(), "the peer gets the requests of the table one at a time")
}
