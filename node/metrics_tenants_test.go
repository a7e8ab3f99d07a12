package node

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMetricsOfTenants: who submits, whose tasks fail, who uses the tokens, who waits, and who meets a limit.
func TestMetricsOfTenants(t *testing.T) {
	l := bootLocked(t, func(c *Config) { c.Metrics.TenantsMax = 3 })
	has := func(lines ...string) {
		t.Helper()
		_, _, text := l.do(l.root, "GET", "/metrics", "", nil)
		for _, line := range lines {
			metric, _, _ := strings.Cut("autoglm_tenant_"+line, "{")
			var series []string
			for s := range strings.Lines(string(text)) {
				if strings.HasPrefix(s, metric+"{") {
					series = append(series, strings.TrimSpace(s))
				}
			}
			require.Contains(t, series, "autoglm_tenant_"+line)
		}
	}
	_, _, text := l.do(l.root, "GET", "/metrics", "", nil)
	require.Equal(t, 19, strings.Count(string(text), "\nautoglm_tenant_"), "one tenant")

	acme := l.key("acme", "submit")
	has(`tasks_accepted_total{tenant="acme"} 0`) // before its first task
	busy := l.key("busy", "submit")
	has(`tasks_accepted_total{tenant="busy"} 0`, `tasks_accepted_total{tenant="other"} 0`)
	late := l.key("late", "submit")

	end := func(key, id string, spec map[string]any) {
		spec["task_id"] = id
		l.ask(key, "POST", "/v1/tasks", spec, 201)
		l.ask(key, "GET", "/v1/tasks/"+id+"?wait=20s", nil, 200)
	}
	end(acme, "a", map[string]any{"prompt": "one two three"})
	end(acme, "b", map[string]any{"prompt": "no JSON", "response_format": map[string]any{"type": "json_object"}, "retry": map[string]any{"attempts": 1}})
	l.ask(acme, "POST", "/v1/tasks", map[string]any{"task_id": "w", "prompt": "p", "not_before": "2100-01-01T00:00:00Z"}, 201)
	l.ask(acme, "POST", "/v1/tasks", map[string]any{"task_id": "w", "prompt": "p", "not_before": "2100-01-01T00:00:00Z"}, 200) // a repeat is no new task
	has(`tasks_accepted_total{tenant="acme"} 3`, `tasks_finished_total{outcome="completed",tenant="acme"} 1`, `tasks_finished_total{outcome="failed",tenant="acme"} 1`,
		`start_delay_seconds_count{tenant="acme"} 2`, `tasks{state="pending",tenant="acme"} 1`, `tasks{state="running",tenant="acme"} 0`, `requests_rejected_total{tenant="acme"} 0`)
	require.NotContains(t, metricsText(t, l.n), `autoglm_tenant_tokens_total{direction="output",tenant="acme"} 0`)
	l.ask(acme, "POST", "/v1/tasks/w/cancel", nil, 200)
	has(`tasks_finished_total{outcome="cancelled",tenant="acme"} 1`, `tasks{state="pending",tenant="acme"} 0`)

	end(busy, "a", map[string]any{"prompt": "x"})
	end(late, "a", map[string]any{"prompt": "x"})
	has(`tasks_accepted_total{tenant="busy"} 1`, `tasks_accepted_total{tenant="other"} 1`)

	// A quota refuses one request, and a part of another one.
	l.ask(l.root, "PUT", "/v1/quotas/acme", map[string]any{"hard": map[string]any{"queued": 1}}, 200)
	waits := func(id string) map[string]any {
		return map[string]any{"task_id": id, "prompt": "p", "not_before": "2100-01-01T00:00:00Z"}
	}
	require.Eventually(t, func() bool { return l.n.sys.Quota.Limited("acme") }, 20*time.Second, 10*time.Millisecond)
	status, _, body := l.do(acme, "POST", "/v1/tasks", "application/x-ndjson", []byte(`{"task_id":"q1","prompt":"p","not_before":"2100-01-01T00:00:00Z"}`+"\n"+`{"task_id":"q2","prompt":"p","not_before":"2100-01-01T00:00:00Z"}`+"\n"))
	require.Equal(t, 200, status)
	require.Contains(t, string(body), `"over":"queue"`)
	l.ask(acme, "POST", "/v1/tasks", waits("q3"), 429)
	has(`requests_rejected_total{tenant="acme"} 2`, `requests_rejected_total{tenant="busy"} 0`)
}
