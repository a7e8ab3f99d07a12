package mcptool

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
)

// Kind is the field of the step.
const Kind = "mcp"

// toolNameMax is the longest name of a tool that the MCP specification recommends, in bytes.
const toolNameMax = 128

// Step calls one tool of a server that the operator has configured. Without a tool, its output is
// the JSON of a Listing.
type Step struct {
	Server    string          `json:"server" doc:"Name of a server in tools.mcp_servers."`
	Tool      string          `json:"tool,omitempty" doc:"Name of the tool. Without it, the output lists the allowed tools."`
	Arguments json.RawMessage `json:"arguments,omitempty" doc:"An object in which each string is a template, or one template for the object."`
	Timeout   task.Duration   `json:"timeout,omitempty" doc:"Time limit, instead of that of the task."`
}

// Listing is the output of a step without a tool. The tools are sorted by name.
type Listing struct {
	Tools []ToolInfo `json:"tools"`
}

// ToolInfo describes one tool of a server.
type ToolInfo struct {
	Name        string          `json:"name"`
	Description string          `json:"description"`
	InputSchema json.RawMessage `json:"input_schema"`
}

// Kind implements task.Tool.
func (*Step) Kind() string { return Kind }

// Size implements task.Tool.
func (s *Step) Size() int { return len(s.Server) + len(s.Tool) + len(s.Arguments) }

// Queue implements task.Tool. A call waits for a node that has its server.
func (s *Step) Queue() (target, field string) { return s.Server, "server" }

// TimeLimit implements task.Tool.
func (s *Step) TimeLimit() time.Duration { return time.Duration(s.Timeout) }

// Validate implements task.Tool.
func (s *Step) Validate(field string) error {
	switch {
	case !tool.IsMCPServerName(s.Server):
		return task.InvalidField(field+".server", "is %.80q, which is not the name of a server", s.Server).
			WithRemedy("use a name from the setting tools.mcp_servers")
	case len(s.Tool) > toolNameMax || strings.ContainsFunc(s.Tool, unicode.IsControl) || strings.Contains(s.Tool, "{{"):
		return task.InvalidField(field+".tool", "is %.80q, which is not the name of a tool", s.Tool).
			WithRemedy("use a fixed name of at most %d bytes, without a template", toolNameMax)
	case !s.hasArguments():
		return nil
	case s.Tool == "":
		return task.InvalidField(field+".tool", "is missing").WithRemedy("name the tool, or remove arguments to list the tools")
	case !startsWith(s.Arguments, "{") && !startsWith(s.Arguments, `"`):
		return task.InvalidField(field+".arguments", "is not an object").WithRemedy(`use an object like {"city": "{{ .prompt }}"}`)
	}
	return nil
}

// Render implements task.Tool. Args is a Step with the rendered arguments.
func (s *Step) Render(r task.Renderer) task.Call {
	args := Step{Server: s.Server, Tool: s.Tool}
	if s.hasArguments() {
		args.Arguments, _ = r.JSON("arguments", s.Arguments)
	}
	return task.Call{Args: args}
}

func (s *Step) hasArguments() bool { return len(s.Arguments) > 0 && !startsWith(s.Arguments, "null") }

func startsWith(text []byte, prefix string) bool {
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte(prefix))
}
