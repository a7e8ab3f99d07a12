package node

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// TestAnEngineThatIsDownServesWhatItsConfigurationSays: nothing else is taken for it, and no task that it would never run is explained by it.
func TestAnEngineThatIsDownServesWhatItsConfigurationSays(t *testing.T) {
	c := testConfig(t)
	nobody, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer nobody.Close()
	c.Engines = []EngineConfig{
		{URL: EngineEcho, Models: []string{"there"}},
		{URL: "http://" + nobody.Addr() + "/v1", Name: "away", Models: []string{"m"}, Aliases: []string{"fast"}},
		{URL: EngineCommand, Name: "own", Command: []string{"false", "{{.Port}}", "--name={{.Model}}"}},
	}
	n := boot(t, c)
	submit := func(id, model string) int {
		return call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": id, "prompt": "p", "model": model}, nil).StatusCode
	}
	require.Equal(t, http.StatusUnprocessableEntity, submit("x", "nobody-has-it"))
	for _, model := range []string{"m", "fast", "own", "there"} {
		require.Equal(t, http.StatusCreated, submit("t-"+model, model), model)
	}
	for _, e := range n.sys.Engines() {
		require.False(t, e.Healthy && (e.Name == "away" || e.Name == "own-0"), e.Name)
	}
	var x wire.Explanation
	call(t, n, "GET", "/v1/tasks/t-fast/explain", nil, &x)
	require.Equal(t, explain.ForEngine, x.Why.Code)
	require.Contains(t, x.Why.Text, "/away (")
	require.NotContains(t, x.Why.Text, "/own-0")
}

// TestAModelThatNoEngineIsKnownToServe: an engine that has not answered may serve it, so the task is accepted, and everyone who asks is told.
func TestAModelThatNoEngineIsKnownToServe(t *testing.T) {
	c := testConfig(t)
	nobody, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer nobody.Close()
	c.Engines = []EngineConfig{{URL: EngineEcho, Models: []string{"there"}}, {URL: "http://" + nobody.Addr() + "/v1", Name: "away", Aliases: []string{"fast"}}}
	n := boot(t, c)
	for model, warned := range map[string]bool{"typo": true, "fast": false, "there": false, "": false} {
		var s wire.Submitted
		require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": "t-" + model, "prompt": "p", "model": model}, &s).StatusCode)
		require.Equal(t, warned, s.Warning != "", "%q: %s", model, s.Warning)
		if warned {
			require.Contains(t, s.Warning, `no engine is known to serve model "typo"`)
			require.Contains(t, s.Warning, "known models: there")
		}
	}
	var x wire.Explanation
	call(t, n, "GET", "/v1/tasks/t-typo/explain", nil, &x)
	require.Contains(t, x.Why.Text, `No engine is known to serve model "typo"`)
	var st wire.Status
	call(t, n, "GET", "/v1/status", nil, &st)
	warnings := map[string]string{}
	for _, q := range st.Queues {
		warnings[q.Model] = q.Warning
	}
	require.Contains(t, warnings["typo"], "no engine is known to serve")
	require.Contains(t, warnings, "fast")
	require.Empty(t, warnings["fast"])
}
