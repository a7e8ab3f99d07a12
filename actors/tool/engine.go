package tool

import (
	"context"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const enginePrefix = "tools-"

// EngineName returns the name of the engine that runs a kind of tool. It is the same on every node.
func EngineName(kind string) string { return enginePrefix + kind }

// IsEngine tells whether name is the EngineName of a kind.
func IsEngine(name string) bool {
	kind, ok := strings.CutPrefix(name, enginePrefix)
	_, known := task.ToolKindOf(kind)
	return ok && (known || kind == task.FlowKind)
}

// NewEngine returns the engine for the runner of a kind. The engine refuses output that the journal
// cannot store.
func NewEngine(kind string, r Runner) engine.Engine { return runnerEngine{r, kind} }

type runnerEngine struct {
	Runner
	kind string
}

func (e runnerEngine) Name() string { return EngineName(e.kind) }

func (e runnerEngine) Ready(ctx context.Context, r *engine.Request) error {
	if runner, ok := e.Runner.(interface {
		Ready(context.Context, *engine.Request) error
	}); ok {
		return runner.Ready(ctx, r)
	}
	return nil
}

func (e runnerEngine) Do(ctx context.Context, r *engine.Request) (*engine.Response, error) {
	res, err := e.Runner.Do(ctx, r)
	switch {
	case err != nil:
		return nil, err
	case len(res.Text) > task.ToolOutputMax:
		return nil, TooLong(e.kind)
	case !utf8.ValidString(res.Text):
		return nil, Fault(fault.Invalid, e.kind, "the tool's output is not UTF-8 text")
	}
	if res.FinishReason == "" {
		res.FinishReason = "stop"
	}
	return res, nil
}

// Fault returns the error of a call. key names what was called, like a host or a module.
func Fault(kind fault.Kind, key, format string, args ...any) *fault.Error {
	return fault.New(kind, "tool.run", key, format, args...)
}

// TooLong returns the error for output above task.ToolOutputMax. It is not retried.
func TooLong(key string) error {
	return Fault(fault.TooLarge, key, "the tool's output exceeds the limit of %d bytes", task.ToolOutputMax).
		WithRemedy("reduce the tool's output")
}
