package mcptool

import (
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
)

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name: Kind,
			Doc:  "Instead of prompt: call a tool of an MCP server that the operator has configured.",
			New:  func() task.Tool { return new(Step) },
		},
	})
}
