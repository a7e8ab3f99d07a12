package config

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsHubName(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("models/own", 0o700))
	for path, want := range map[string]bool{
		"acme/tiny": true, "acme/tiny:Q4_K_M": true, "hf.co/acme/tiny": true,
		"models/own": false, "models/own:Q4_K_M": false, "models:Q4_K_M": false,
		"models/missing.gguf": false, "/acme/tiny": false, "": false,
	} {
		require.Equal(t, want, IsHubName(path), path)
	}
}
