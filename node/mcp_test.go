package node

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func TestMCPStepsOfANode(t *testing.T) {
	type order struct {
		ID string `json:"id"`
	}
	server := mcp.NewServer(&mcp.Implementation{Name: "shop"}, nil)
	get := func(_ context.Context, _ *mcp.CallToolRequest, in order) (*mcp.CallToolResult, order, error) {
		return nil, order{"order " + in.ID}, nil
	}
	mcp.AddTool(server, &mcp.Tool{Name: "get"}, get)
	shop := httptest.NewServer(mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, nil))
	t.Cleanup(shop.Close)
	c := testConfig(t)
	c.Tools.MCPServers = MCPServers{
		"shop":  {URL: shop.URL, Headers: map[string]string{"X-Key": "s3cr3t-key"}, Tools: []string{"get"}},
		"other": {URL: shop.URL, Tenants: []string{"acme"}},
	}
	n := boot(t, c)
	require.Eventually(t, func() bool { // An engine that has not named its queues may serve any.
		for _, e := range n.sys.Engines() {
			if slices.Contains(e.Endpoints, task.EndpointTool) && len(e.Models) == 0 {
				return false
			}
		}
		return true
	}, time.Minute, time.Millisecond)

	spec := func(step string) json.RawMessage {
		return json.RawMessage(`{"task_id": "t", "metadata": {"id": "A-17"}, "steps": [{"name": "a", "mcp": ` + step + `},
			{"prompt": "{{ .steps.a.json.id }}", "history": false}]}`)
	}
	for step, want := range map[string]wire.Problem{
		`{"server": "typo"}`:                   {Status: 422, Key: "steps[0].mcp.server", Remedy: "use one of: other, shop"},
		`{"server": "shop", "tool": "delete"}`: {Status: 422, Key: "steps[0].mcp.tool", Remedy: "use one of: get"},
		`{"server": "other"}`:                  {Status: 403, Key: "steps[0].mcp.server", Remedy: "tools.mcp_servers.other.tenants"},
	} {
		var p wire.Problem
		require.Equal(t, want.Status, call(t, n, "POST", "/v1/tasks", spec(step), &p).StatusCode, step)
		require.Equal(t, want.Key, p.Key)
		require.Contains(t, p.Remedy, want.Remedy)
	}

	valid := spec(`{"server": "shop", "tool": "get", "arguments": {"id": "{{ .metadata.id }}"}}`)
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", valid, nil).StatusCode)
	var got wire.Task
	for !got.State.Final() {
		require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/tasks/t?wait=20s", nil, &got).StatusCode)
	}
	require.Equal(t, []string{`{"id":"order A-17"}`, "order A-17"}, got.Answers, "%+v", got.Error)
	require.Equal(t, "tools-mcp", got.Attempts[0].Engine)

	var settings json.RawMessage
	require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/config", nil, &settings).StatusCode)
	require.Contains(t, string(settings), "other, shop (details hidden)")
	require.NotContains(t, string(settings), "s3cr3t")
}
