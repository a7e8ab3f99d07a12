package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/member"
)

// TestFeaturesWaitForAllNodes checks that a feature is refused while a living node is below its
// feature level, and that the answer names the node.
func TestFeaturesWaitForAllNodes(t *testing.T) {
	l := bootLocked(t, nil)
	old := &members.Member{Name: "old", Version: "v0.9", Knows: member.LevelMin}
	l.n.svc.known = func() []member.Known { return []member.Known{{Member: *old, Alive: true}} }
	l.ask(l.root, "POST", "/v1/keys", map[string]any{"name": "x", "role": "read"}, 201)
	tool := httptest.NewServer(http.NotFoundHandler())
	defer tool.Close()
	l.ask(l.root, "POST", "/v1/tasks", map[string]any{"steps": []any{map[string]any{"http": map[string]any{"url": tool.URL}}}}, 201)
	old.Knows = member.LevelReservations
	table := map[string]any{"input_file_id": "file-x", "table": map[string]any{"questions": []any{map[string]any{"column": "c", "question": "q"}}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/batches", table, 409)["error"].(map[string]any)["message"], "old (v0.9)")
	old.Knows = member.LevelBrokers
	effort := map[string]any{"prompt": "p", "reasoning_effort": "none"}
	params := map[string]any{"steps": []any{map[string]any{"prompt": "p", "params": map[string]any{"top_k": 20}}}}
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", effort, 409)["detail"], "old (v0.9)")
	require.Contains(t, l.ask(l.root, "POST", "/v1/tasks", params, 409)["detail"], "old (v0.9)")
	old.Knows = member.LevelParams
	table["table"].(map[string]any)["header_row"] = 2
	require.Contains(t, l.ask(l.root, "POST", "/v1/batches", table, 409)["error"].(map[string]any)["message"], "header_row")
	old.Knows = member.LevelCurrent
	l.ask(l.root, "POST", "/v1/tasks", effort, 201)
	l.ask(l.root, "POST", "/v1/tasks", params, 201)
	l.ask(l.root, "POST", "/v1/batches", table, 404)
}
