package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMCPServersAreLoadedAndNeverShown(t *testing.T) {
	t.Setenv("TICKETS_TOKEN", "s3cr3t-1")
	const servers = `{"orders": {"command": "orders", "args": ["-p", 1.10, "s3cr3t-2"], "env": {"a.b": "s3cr3t-3"}}, ` +
		`"tickets": {"url": "https://h/s3cr3t-4", "headers": {"Authorization": "Bearer ${TICKETS_TOKEN}"}, "tenants": ["*"]}}`
	c, _, err := Load(writeConfig(t, "tools:\n  mcp_servers: "+servers), nil, nil)
	require.NoError(t, err)
	resolved := c.Tools.MCPServers.Resolved()
	require.Equal(t, []string{"-p", "1.10", "s3cr3t-2"}, resolved["orders"].Args)
	require.Equal(t, map[string]string{"a.b": "s3cr3t-3"}, resolved["orders"].Env)
	require.Equal(t, map[string]string{"Authorization": "Bearer s3cr3t-1"}, resolved["tickets"].Headers)

	replaced := writeConfig(t, "tools.mcp_servers: {old: {command: old}}")
	fromEnv, _, err := Load(replaced, []string{"AUTOGLM_TOOLS_MCP_SERVERS=" + servers}, nil)
	require.NoError(t, err)
	require.Equal(t, c, fromEnv)

	var shown strings.Builder
	require.NoError(t, c.Print(&shown))
	fmt.Fprintf(&shown, "%+v %v %v %v", c, c.Shown(), c.Texts(), c.Shared())
	require.Contains(t, shown.String(), "orders, tickets (details hidden)")
	require.NotContains(t, shown.String(), "s3cr3t")

	_, err = c.With(map[string]string{mcpServersKey: servers})
	require.ErrorContains(t, err, "cannot be changed while nodes run")
	changed, err := c.With(map[string]string{"tools.http_concurrency": "3"})
	require.NoError(t, err)
	require.Equal(t, c.Tools.MCPServers, changed.Tools.MCPServers)
}

func TestInvalidMCPServersAreRefusedWithoutTheirSecrets(t *testing.T) {
	for servers, want := range map[string]string{
		`[{name: a, command: s3cr3t}]`: "is not a mapping of names to servers",
		`"{a: s3cr3t"`:                 "is not a mapping of names to servers",
		`{a: s3cr3t}`:                  "is a single value",
		`{a: {}}`:                      "both or none of command and url",
		`{a: {command: x, url: "http://h/s3cr3t"}}`:          "both or none of command and url",
		`{"a b": {command: x}}`:                              "use 1 to 63 letters",
		`{a: {command: x --key s3cr3t}}`:                     "put the arguments into args",
		`{a: {command: [x, s3cr3t]}}`:                        "command",
		`{a: {command: x, arg: [s3cr3t]}}`:                   "did you mean args",
		`{a: {command: x, env: [A=s3cr3t]}}`:                 "env",
		`{a: {command: x, env: {A: "${NOT_SET_IN_TESTS}"}}}`: "export NOT_SET_IN_TESTS=",
		`{a: {command: x, headers: {A: s3cr3t}}}`:            "use env",
		`{a: {command: x, tools: []}}`:                       "a.tools: is empty",
		`{a: {command: x, tenants: []}}`:                     "a.tenants: is empty",
		`{a: {command: x, tenants: [Acme!]}}`:                "use names of tenants",
		`{a: {url: "h/s3cr3t"}}`:                             "not a valid URL",
		`{a: {url: "http://u:s3cr3t@h"}}`:                    "use the header Authorization",
		`{a: {url: "http://h", env: {A: s3cr3t}}}`:           "use headers",
		`{a: {url: "http://h", headers: {"A s3cr3t": x}}}`:   "invalid name",
		`{a: {url: "http://h", headers: {A: "s3cr3t\n"}}}`:   "control characters",
		`{a: {url: "http://h", headers: {Host: s3cr3t}}}`:    "sets this header itself",
	} {
		_, _, err := Load(writeConfig(t, "tools:\n  mcp_servers: "+servers), nil, nil)
		require.ErrorContains(t, err, want, servers)
		require.NotContains(t, err.Error(), "s3cr3t", servers)
	}
}
