package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/member"
)

// TestNoKeysWhileAnOldNodeIsIn: neither keys nor sinks, and the answer names the node.
func TestNoKeysWhileAnOldNodeIsIn(t *testing.T) {
	l := bootLocked(t, nil)
	l.key("acme", "read")
	old := &members.Member{Name: "old", Version: "v0.9"}
	l.n.svc.known = func() []member.Known { return []member.Known{{Member: *old, Alive: true}} }
	for path, body := range map[string]any{"/v1/keys": map[string]any{"name": "x", "role": "read"}, "/v1/sinks": map[string]any{"name": "x", "url": "file:///x"}} {
		require.Contains(t, l.ask(l.root, "POST", path, body, 409)["detail"], "old (v0.9)")
	}
	steps := map[string]any{"steps": []any{map[string]any{"prompt": "p"}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", steps, 409)["detail"], "old (v0.9)")
	plan := map[string]any{"name": "x", "cron": "@daily", "task": steps}
	require.Contains(t, l.ask(l.root, "POST", "/v1/schedules", plan, 409)["detail"], "old (v0.9)")
	l.ask(l.root, "POST", "/v1/tasks", map[string]any{"prompt": "p", "steps": []string{"q"}}, 201)
	l.ask(l.root, "GET", "/v1/keys", nil, 200)
	old.Knows = member.KnowsSteps
	l.ask(l.root, "POST", "/v1/tasks", steps, 201)
	tool := httptest.NewServer(http.NotFoundHandler())
	defer tool.Close()
	lanes := map[string]any{"steps": []any{map[string]any{"http": map[string]any{"url": tool.URL}}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", lanes, 409)["detail"], "old (v0.9)")
	old.Knows = member.KnowsComing
	table := map[string]any{"input_file_id": "file-x", "table": map[string]any{"questions": []any{map[string]any{"column": "c", "question": "q"}}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/batches", table, 409)["error"].(map[string]any)["message"], "old (v0.9)")
	old.Knows = member.KnowsSources
	effort := map[string]any{"prompt": "p", "reasoning_effort": "none"}
	params := map[string]any{"steps": []any{map[string]any{"prompt": "p", "params": map[string]any{"top_k": 20}}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", effort, 409)["detail"], "old (v0.9)")
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", params, 409)["detail"], "old (v0.9)")
	old.Knows = member.KnowsAll
	l.ask(l.root, "POST", "/v1/tasks", effort, 201)
	l.ask(l.root, "POST", "/v1/tasks", params, 201)
	l.ask(l.root, "POST", "/v1/batches", table, 404)
	l.ask(l.root, "POST", "/v1/tasks", lanes, 201)
	l.ask(l.root, "POST", "/v1/tasks", steps, 201)
	l.ask(l.root, "POST", "/v1/keys", map[string]any{"name": "x", "role": "read"}, 201)
}
