package node

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/hub"
)

// startHub serves a model under every name. Downloads from the owner "slow" never end.
func startHub(t *testing.T, model string) *httptest.Server {
	t.Helper()
	content, err := os.ReadFile(model)
	require.NoError(t, err)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case strings.Contains(path, "/revision/"):
			fmt.Fprintf(w, `{"sha": %q}`, strings.Repeat("a", 40))
		case strings.Contains(path, "/tree/"):
			fmt.Fprintf(w, `[{"type": "file", "path": "m-Q8_0.gguf", "size": %d, "lfs": {"oid": "%x"}}]`, len(content),
				sha256.Sum256(content))
		case strings.HasPrefix(path, "/slow/"):
			_, _ = w.Write(content[:len(content)/2])
			<-r.Context().Done()
		default:
			_, _ = w.Write(content)
		}
	}))
	t.Cleanup(s.Close)
	t.Setenv("HF_ENDPOINT", s.URL)
	t.Setenv("HF_HOME", t.TempDir())
	t.Setenv(hub.CacheEnv, t.TempDir())
	return s
}

func TestModelsFromAHub(t *testing.T) {
	c := embeddedConfig(t, 1)
	server := startHub(t, c.Model.Path)
	c.Engines = []EngineConfig{{URL: EngineEcho, Models: []string{"other"}}}
	n := boot(t, c)

	res := call(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: "slow", Spec: wire.EngineSpec{Path: "slow/model"}}, nil)
	require.Equal(t, http.StatusAccepted, res.StatusCode)
	require.Eventually(t, func() bool {
		e, _ := engineNamed(t, n, "slow")
		return e.Change.Pull != nil && e.Change.Pull.Done > 0
	}, time.Minute, 5*time.Millisecond, "the change shows the progress")

	e := change(t, n, "POST", "/v1/engines", wire.EngineLoad{Name: "short", Spec: wire.EngineSpec{Path: "owner/first"}})
	require.Equal(t, "done", e.Change.State, "a download holds up no other change: %s", e.Change.Error)
	require.ElementsMatch(t, []string{"owner/first", "short"}, e.Models)
	require.Contains(t, e.Engines[0].Plan, "1 worker with 1 thread, 16 slots")
	require.Equal(t, "PE", ask(t, n, "a", "owner/first").Answer)

	require.Equal(t, "done", change(t, n, "DELETE", "/v1/engines/slow", nil).Change.State)
	_, listed := engineNamed(t, n, "slow")
	require.False(t, listed, "unload cancels the download")

	e = change(t, n, "POST", "/v1/engines/owner%2Ffirst/swap", wire.EngineSwap{Spec: wire.EngineSpec{Path: "owner/second:Q8_0"}})
	require.Equal(t, "done", e.Change.State, e.Change.Error)
	require.ElementsMatch(t, []string{"owner/second:Q8_0", "owner/first", "short"}, e.Models)

	require.NoError(t, n.Stop(t.Context()))
	server.Close()
	n = boot(t, c)
	require.NoError(t, n.WaitEngines(t.Context()))
	require.Equal(t, "PE", ask(t, n, "b", "owner/second:Q8_0").Answer, "a restart needs no hub")
}
