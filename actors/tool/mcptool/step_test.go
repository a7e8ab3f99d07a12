package mcptool

import (
	"encoding/json"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
)

func TestValidationOfAStep(t *testing.T) {
	for step, want := range map[string]string{
		`{"server": "a"}`:                    "",
		`{"server": "a", "arguments": null}`: "",
		`{"server": "a", "tool": "t", "arguments": {"q": "{{ .prompt }}"}}`: "",
		`{"server": "a", "tool": "t", "arguments": "{{ json .metadata }}"}`: "",
		`{}`:                      "mcp.server",
		`{"server": "http://a/"}`: "mcp.server",
		`{"server": "a", "tool": "{{ .prompt }}"}`:               "mcp.tool",
		`{"server": "a", "arguments": {}}`:                       "mcp.tool: is missing",
		`{"server": "a", "tool": "t", "arguments": [1]}`:         "mcp.arguments: is not an object",
		`{"server": "a", "tool": "t", "arguments": {"q": "{{"}}`: "mcp.arguments",
		`{"server": "a", "command": "true"}`:                     "command",
		`{"server": "a", "headers": {}}`:                         "headers",
	} {
		spec, err := task.ReadSpec([]byte(`{"task_id": "t", "prompt": "p", "steps": [{"mcp": ` + step + `}]}`))
		if err == nil {
			err = spec.Validate()
		}
		if want == "" {
			require.NoError(t, err, step)
		} else {
			require.ErrorContains(t, err, want, step)
		}
	}
}

func TestOnlyNamedTenantsMayUseAServer(t *testing.T) {
	for _, c := range []struct {
		tenants []string
		tenant  string
		allowed bool
	}{
		{nil, "default", true}, {nil, "acme", false}, {[]string{"acme"}, "acme", true},
		{[]string{"acme"}, "default", false}, {[]string{"*"}, "acme", true},
	} {
		err := checkAccess(&tool.MCPServer{Tenants: c.tenants}, c.tenant, "mcp", &Step{Server: "a"})
		require.Equal(t, c.allowed, err == nil, "%+v", c)
	}
}

func TestOutputOf(t *testing.T) {
	for _, c := range []struct{ content, structured, want string }{
		{``, `null`, ``},
		{`{"type":"text","text":"a"},{"type":"text","text":"b"}`, `null`, "a\nb"},
		{`{"type":"text","text":"Found one."}`, `{"a":"<b>"}`, `{"a":"<b>"}`},
		{`{"type":"text","text":"{\"id\": 9007199254740993}"}`, `{"id":9007199254740993}`, `{"id": 9007199254740993}`},
		{`{"type":"text","text":"hello"}`, `{"result":"hello"}`, `hello`},
		{`{"type":"text","text":"5"}`, `{"result":5}`, `5`},
		{`{"type":"text","text":"a"}`, `{"result":["a"]}`, `{"result":["a"]}`},
		{`{"type":"image","mimeType":"image/png","data":"AAAA"}`, `null`, `[image not included: image/png, 3 bytes]`},
		{`{"type":"audio","mimeType":"audio/wav","data":"AAAA"}`, `null`, `[audio not included: audio/wav, 3 bytes]`},
		{`{"type":"resource_link","uri":"x:a","name":"a"}`, `null`, `[resource not included: x:a]`},
		{`{"type":"resource","resource":{"uri":"x:a","blob":"AAAA"}}`, `null`, `[resource not included: x:a, 3 bytes]`},
		{`{"type":"resource","resource":{"uri":"x:a","text":"a"}}`, `null`, `a`},
	} {
		var result mcp.CallToolResult
		require.NoError(t, json.Unmarshal([]byte(`{"content":[`+c.content+`],"structuredContent":`+c.structured+`}`), &result))
		require.Equal(t, c.want, outputOf(&result))
	}
}

func TestRedactor(t *testing.T) {
	dir := t.TempDir()
	r := newRedactor(&tool.MCPServer{
		Args:      []string{"--api-key", "in-an-arg", "--token=in-a-flag", "postgres://u:in-a-dsn@db/x", dir},
		Env:       map[string]string{"TZ": "Europe/Berlin", "DEBUG": "true", "PASSWORD": `with"quote`, "KEY": "first-line\nsecond-line"},
		Headers:   map[string]string{"Authorization": "Bearer in-a-header"},
		Variables: map[string]string{"GITHUB_PAT": "in-a-variable"},
		URL:       "https://host/in-a-path?apiKey=in-a-query",
	})
	for _, credential := range []string{"in-an-arg", "in-a-flag", "in-a-dsn", `with"quote`, `with\"quote`, "second-line",
		"in-a-header", "in-a-variable", "in-a-query"} {
		require.Equal(t, "a (hidden) b", r.output("a "+credential+" b"))
		require.Equal(t, "a (hidden) b", r.message("a "+credential+" b"))
	}
	for _, value := range []string{"Europe/Berlin", "/in-a-path"} {
		require.Equal(t, value, r.output(value))
		require.Equal(t, hidden, r.message(value))
	}
	require.Equal(t, "true in "+dir, r.message("true in "+dir))
}
