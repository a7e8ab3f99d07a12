package main

import (
	"bytes"
	"encoding/json"
	"os/exec"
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
