package sqltool

import (
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
)

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name: Kind,
			Doc:  "Instead of prompt: a read-only SQL query on tables.",
			New:  func() task.Tool { return new(Step) },
		},
	})
}
