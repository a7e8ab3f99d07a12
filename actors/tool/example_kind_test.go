package tool_test

import (
	"cmp"
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// This file is all that a kind of tool needs. The step {"recall": {"task": "ID", "part": "prompt"}}
// returns the prompt of another task of the same tenant.

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name: "recall",
			Doc:  "Instead of prompt: a part of another task.",
			New:  func() task.Tool { return new(recall) },
		},
		Open: func(h *tool.Host) (tool.Runner, error) { return runner{h}, nil },
		Admit: func(ctx context.Context, _ *tool.Host, field string, t task.Tool) error {
			if t.(*recall).Part == "system" && tenant.From(ctx) == tenant.Default {
				return task.InvalidField(field+".part", "is system, which the default tenant cannot read")
			}
			return nil
		},
	})
}

// recall is the JSON of the step.
type recall struct {
	Task     string        `json:"task" doc:"Template for the id of the task."`
	Part     string        `json:"part" doc:"The part to return."`
	MaxBytes int           `json:"max_bytes,omitempty" minimum:"0"`
	Timeout  task.Duration `json:"timeout,omitempty"`
}

func (*recall) Kind() string                    { return "recall" }
func (s *recall) Size() int                     { return len(s.Task) + len(s.Part) }
func (s *recall) Queue() (target, field string) { return s.Part, "part" }
func (s *recall) TimeLimit() time.Duration      { return time.Duration(s.Timeout) }

func (s *recall) Validate(field string) error {
	if s.MaxBytes < 0 {
		return task.InvalidField(field+".max_bytes", "is %d: it cannot be negative", s.MaxBytes)
	}
	return nil
}

func (s *recall) Render(r task.Renderer) task.Call {
	args := *s
	args.Task = r.Text("task", s.Task)
	return task.Call{Args: args}
}

// tasks is the service that the runner needs from its node.
type tasks interface {
	Get(ctx context.Context, id string) (*task.Record, error)
}

type runner struct{ host *tool.Host }

func (runner) Close() {}

func (runner) Models(context.Context) ([]string, error) {
	return []string{task.ToolModel("recall", "prompt"), task.ToolModel("recall", "system")}, nil
}

func (r runner) Do(ctx context.Context, q *engine.Request) (*engine.Response, error) {
	service, err := tool.Service[tasks](r.host)
	if err != nil {
		return nil, err
	}
	args := q.Tool.Args.(recall)
	other, err := service.Get(tenant.With(ctx, q.Tool.Tenant), args.Task)
	if err != nil {
		return nil, err
	}
	text := other.Spec.Prompt
	if args.Part == "system" {
		text = other.Spec.System
	}
	if len(text) > cmp.Or(args.MaxBytes, task.ToolOutputMax) {
		return nil, tool.Fault(fault.TooLarge, args.Task, "the text has more than max_bytes")
	}
	return &engine.Response{Text: text}, nil
}
