package main

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPythonSDKs runs batches with the Python libraries of OpenAI and Z.ai.
func TestPythonSDKs(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Python")
	}
	t.Parallel()
	const script = "testdata/sdks/batch.py"
	python := pinnedPython(t)
	require.FileExists(t, script) // This also makes go test run again after a change.
	for _, sdk := range []string{"openai", "zai"} {
		t.Run(sdk, func(t *testing.T) {
			url := "http://" + newTables(t).node.HTTPAddr()
			out, err := exec.CommandContext(t.Context(), python, script, sdk, url, "none").CombinedOutput()
			require.NoError(t, err, "%s", out)
		})
	}
}
