package engines

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/config"
)

func TestTheIdentityFollowsTheWeightsAndNotThePath(t *testing.T) {
	weights := make([]byte, 4<<20)
	write := func() string {
		path := filepath.Join(t.TempDir(), "model.gguf")
		require.NoError(t, os.WriteFile(path, weights, 0o600))
		return path
	}
	c, path := config.EngineConfig{URL: config.EngineEmbedded}, write()
	first := identityOf(&c, path)
	c.Slots, c.Name = 8, "other"
	require.Equal(t, first, identityOf(&c, write()))
	for i := range 100 << 10 { // One tensor has changed.
		weights[3<<20+i] = 1
	}
	require.NotEqual(t, first, identityOf(&c, write()))
	c.Temperature = "0.7"
	require.NotEqual(t, first, identityOf(&c, path))
}
