package searchtool

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Kind is the name of the step.
const Kind = "search"

// slots is the number of parallel searches of a node. Most of them wait for an embedding.
const slots = 32

func init() {
	tool.Register(tool.Kind{
		ToolKind: task.ToolKind{
			Name: Kind,
			Doc:  "Instead of prompt: passages of a collection.",
			New:  func() task.Tool { return new(Step) },
		},
		Open:  func(h *tool.Host) (tool.Runner, error) { return runner{h}, nil },
		Slots: func(tool.Settings) int { return slots },
		Admit: admit,
	})
}

// Step is the JSON of the step. Its output is the JSON of collection.Found.
type Step struct {
	Collection string `json:"collection" doc:"Name of a collection of the task's tenant."`
	Query      string `json:"query" doc:"Template for the question, or for some words."`
	Limit      int    `json:"limit,omitempty" minimum:"0" maximum:"100" doc:"Number of passages; the default is 8."`
}

// Kind implements task.Tool.
func (*Step) Kind() string { return Kind }

// Size implements task.Tool.
func (s *Step) Size() int { return len(s.Collection) + len(s.Query) }

// Queue implements task.Tool. Every node can search every collection.
func (*Step) Queue() (target, field string) { return "", "" }

// TimeLimit implements task.Tool.
func (*Step) TimeLimit() time.Duration { return 0 }

// Validate implements task.Tool.
func (s *Step) Validate(field string) error {
	switch {
	case !resource.IsName(s.Collection):
		return task.InvalidField(field+".collection", "is %.80q, which is not the name of a collection", s.Collection).
			WithRemedy("see the names with autoglm collection list")
	case strings.TrimSpace(s.Query) == "":
		return task.InvalidField(field+".query", "is missing")
	case s.Limit < 0 || s.Limit > collection.LimitMax:
		return task.InvalidField(field+".limit", "is %d: use 1 to %d", s.Limit, collection.LimitMax)
	}
	return nil
}

// Render implements task.Tool.
func (s *Step) Render(r task.Renderer) task.Call {
	args := *s
	args.Query = r.Text("query", s.Query)
	return task.Call{Args: args}
}

// admit refuses a step whose collection does not exist.
func admit(ctx context.Context, h *tool.Host, field string, t task.Tool) error {
	collections, err := tool.Service[collection.Searcher](h)
	if err != nil {
		return err
	}
	name := t.(*Step).Collection
	if _, err = collections.Version(ctx, name); fault.KindOf(err) == fault.NotFound {
		return task.InvalidField(field+".collection", "is %q, which does not exist", name).
			WithRemedy("create it with autoglm collection add, or see the names with autoglm collection list")
	}
	return err
}

type runner struct{ host *tool.Host }

func (runner) Close() {}

func (runner) Models(context.Context) ([]string, error) { return []string{Kind}, nil }

func (r runner) Do(ctx context.Context, q *engine.Request) (*engine.Response, error) {
	collections, err := tool.Service[collection.Searcher](r.host)
	if err != nil {
		return nil, err
	}
	args := q.Tool.Args.(Step)
	found, err := collections.Search(tenant.With(ctx, q.Tool.Tenant), args.Collection, args.Query, args.Limit)
	if err != nil {
		return nil, err
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // Models read the output.
	if err := encoder.Encode(found); err != nil {
		return nil, err
	}
	return &engine.Response{Text: strings.TrimSuffix(out.String(), "\n")}, nil
}
