package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

// TestMetricOfARefusingEngine: an engine whose account has no credit refuses requests.
func TestMetricOfARefusingEngine(t *testing.T) {
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/models") {
			_, _ = io.WriteString(w, `{"data":[{"id":"m"}]}`)
			return
		}
		w.WriteHeader(http.StatusPaymentRequired)
	}))
	defer engine.Close()
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: engine.URL + "/v1", Name: "paid"}}
	n := boot(t, c)
	require.Contains(t, metricsText(t, n), `autoglm_engine_refusing{engine="paid"} 0`)
	require.NoError(t, n.svc.Submit(t.Context(), []*task.Spec{{ID: "t", Prompt: "p"}})[0].Err)
	refuses := func() bool { return strings.Contains(metricsText(t, n), `autoglm_engine_refusing{engine="paid"} 1`) }
	require.Eventually(t, refuses, 20*time.Second, 20*time.Millisecond)
}
