package tool

import (
	"context"
	"slices"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Kind is all that a node needs to know about a kind of tool.
type Kind struct {
	// ToolKind describes the step. For http and wasm, which package task defines, only Name is set.
	task.ToolKind

	// Open makes the runner when the node starts. It returns nil if this node runs no such steps.
	// A kind that implements task.FlowTool has no Open, and calls flow.Register instead.
	Open func(h *Host) (Runner, error)

	// Slots returns the number of parallel calls on one node. It is called again when the settings
	// change. Without Slots, or for 0, a node has one slot for each processor.
	Slots func(Settings) int

	// Admit refuses a valid step that could only fail, before its task is stored. It also runs on
	// nodes without a runner. ctx names the tenant, and field is the path of t. Admit is optional.
	Admit func(ctx context.Context, h *Host, field string, t task.Tool) error
}

// Runner runs the calls of one kind on one node. It must be safe for concurrent use.
//
// A runner may also have the method Ready(context.Context, *engine.Request) error. It is called
// before Do, for preparations that do not count against the time limit of the step.
type Runner interface {
	// Models returns the queues that this node serves: the name of the kind, or one task.ToolModel
	// for each target. The node asks again from time to time. An empty list means "not known yet".
	Models(ctx context.Context) ([]string, error)

	// Do runs the call r.Tool. The Text of the response is the output of the step. The fault.Kind
	// of an error decides about a retry, as for engine.Engine. A step can run more than once; all
	// of its calls have the same Key.
	Do(ctx context.Context, r *engine.Request) (*engine.Response, error)

	// Close releases the resources of the runner when the node stops.
	Close()
}

// kinds changes only while packages are initialized.
var kinds []Kind

// Register adds a kind of tool to the program. The package of the kind calls it from an init
// function. Register panics if the name is invalid or in use.
func Register(k Kind) {
	if _, defined := task.ToolKindOf(k.Name); k.New != nil || !defined {
		task.RegisterTool(k.ToolKind)
	}
	kinds = append(kinds, k)
}

// Kinds returns the registered kinds.
func Kinds() []Kind { return slices.Clone(kinds) }
