package task

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// A flow is a question that is answered by subtasks. Its attempt runs as a tool: it submits the
// subtasks, waits for them and combines their answers. Package actors/tool/flow runs it.
const (
	FlowMap    = "map"    // the parts of a map, and all merges except the last one
	FlowReport = "report" // the prompt of a task with Spec.Report or Record.Overflow

	FlowQuestion = "question" // the prompt of a task with Spec.Collection
)

// FlowKind is the kind of tool that runs all flows. Its target is the model that the subtasks ask,
// so the flows of a busy model do not stand before those of another.
const FlowKind = "flow"

// FlowQueues is the model with which an engine offers to run all flows.
const FlowQueues = FlowKind + ":*"

// NoLimit is the Work.Limit of a flow. It waits for subtasks, which have their own time limits.
const NoLimit = time.Duration(math.MaxInt64)

// FlowTool is a kind of tool that runs as a flow. The method Queue of such a tool is not used.
type FlowTool interface {
	Tool

	// Uses returns the model that the subtasks ask, or "" for that of the task. It also returns the
	// tools that they can call. A task is refused if these tools are not admitted or not served.
	Uses() (model string, tools []Tool)
}

// FlowCall is the part of a Call that only a flow has.
type FlowCall struct {
	Kind  string // FlowMap, FlowReport, FlowQuestion or the kind of a FlowTool
	Model string // the queue of the subtasks that name no model
	Data  string // the content of data_url, for FlowMap

	// The runner of the attempt sets these.
	Work       *Work
	DataSHA256 string
}

// FlowFailure ends a task without a retry. A flow returns it if a subtask has used all its tries.
type FlowFailure struct {
	Failure Failure
}

// Error returns the message of the failure.
func (e *FlowFailure) Error() string { return e.Failure.Message }

// IsFlow tells whether the queue holds flows.
func (l Lot) IsFlow() bool {
	return l.Endpoint == EndpointTool && strings.HasPrefix(l.Model, FlowKind+":")
}

// flowAt returns the kind of flow that answers the question at a place, or "".
func (r *Record) flowAt(at place) string {
	step := r.Spec.step(at.question)
	switch {
	case at.done:
	case step == nil && r.IsReport():
		return FlowReport
	case step == nil && r.Spec.Collection != "":
		return FlowQuestion
	case step == nil:
	case step.Map != nil && at.part.Level == 0 && r.Parallel:
		return FlowMap
	default:
		if t, ok := step.Tool.(FlowTool); ok {
			return t.Kind()
		}
	}
	return ""
}

// Literal returns a template that renders as text. A flow uses it for the arguments of a tool that
// come from a model or from data.
func Literal(text string) string {
	return strings.ReplaceAll(text, "{{", "{{"+strconv.Quote("{{")+"}}")
}
