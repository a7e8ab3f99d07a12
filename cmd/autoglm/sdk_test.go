package main

import (
	"os"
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
	const environment, script = "../../bin/python-sdks", "testdata/sdks/batch.py"
	if _, err := os.Stat(environment + "/.installed"); err != nil {
		const missing = "the SDKs are not installed: run make python-sdks"
		require.Empty(t, os.Getenv("CI"), missing)
		t.Skip(missing)
	}
	require.FileExists(t, script) // This also makes go test run again after a change.
	for _, sdk := range []string{"openai", "zai"} {
		t.Run(sdk, func(t *testing.T) {
			url := "http://" + newTables(t).node.HTTPAddr()
			out, err := exec.CommandContext(t.Context(), environment+"/bin/python", script, sdk, url, "none").CombinedOutput()
			require.NoError(t, err, "%s", out)
		})
	}
}
