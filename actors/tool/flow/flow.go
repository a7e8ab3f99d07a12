package flow

import (
	"context"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// DetailsMax bounds Output.Details, in bytes.
const DetailsMax = 2 << 20

// Func is one kind of flow. ctx names the tenant. The fault.Kind of an error decides about a retry,
// except for the error of a Result, which ends the task.
type Func func(ctx context.Context, r Run) (Output, error)

// kinds changes only while packages are initialized.
var kinds = map[string]Func{task.FlowMap: parallelMap}

// Register adds the Func for task.FlowReport, task.FlowQuestion or the kind of a task.FlowTool. It
// must be called from an init function.
func Register(kind string, f Func) { kinds[kind] = f }

// Run is what a Func can use. It is not safe for concurrent use.
type Run interface {
	// Task returns the task as it was claimed. The caller must not change it.
	Task() *task.Record

	// Call returns the rendered step. Call().Flow is not nil.
	Call() *task.Call

	// Host gives access to the node.
	Host() *tool.Host

	// Do runs the subtasks of a stage in parallel, and returns their results in order. The Func
	// must return an error of Do.
	Do(ctx context.Context, s Stage) ([]Result, error)
}

// Stage describes subtasks that do not depend on each other.
type Stage struct {
	Title string // for explain, like "turn 2: search"
	Count int

	// Spec makes subtask i. Do sets its id, priority and deadline. The model, the timeout and the
	// retries are those of the flow unless the subtask has its own. An invalid subtask is not
	// submitted, and gets a Result with a Failure.
	Spec func(i int) (*task.Spec, error)

	// Check is optional. If it returns an error for a result, Do cancels the open subtasks and
	// returns that error.
	Check func(i int, r *Result) error
}

// StageOf returns a stage with these subtasks.
func StageOf(title string, specs ...*task.Spec) Stage {
	return Stage{Title: title, Count: len(specs), Spec: func(i int) (*task.Spec, error) { return specs[i], nil }}
}

// Question returns a subtask that sends the messages to the model. It has the system message and
// the parameters of the flow's step.
func Question(r Run, messages ...task.Message) *task.Spec {
	s := r.Task().Spec.Question(r.Call().Question)
	s.Messages = append(s.Messages, messages...)
	return s
}

// Result is what became of a subtask.
type Result struct {
	ID         string          // local id
	Text       string          // the last answer
	Body       json.RawMessage // the engine's response to a subtask with a request
	Details    json.RawMessage // of a subtask that is a flow
	Model      string
	Warning    string
	Incomplete task.Incomplete
	Failure    *task.Failure // nil if the subtask is completed

	// These are from the journal, so a repeated attempt gets the same values.
	Tokens task.Tokens
	Took   time.Duration // in engines and tools, without waits and interrupted attempts
}

// Err returns nil for a completed subtask. Otherwise it returns an error that ends the task of the
// flow with the same failure.
func (r *Result) Err() error {
	if r.Failure == nil {
		return nil
	}
	f := r.Failure // Its tokens are left out, because the stage counts them.
	return &task.FlowFailure{Failure: task.Failure{Kind: f.Kind, Message: f.Message, Remedy: f.Remedy, Answer: f.Answer}}
}

// Overflowed tells whether the subtask failed because its prompt was too long for the model.
func (r *Result) Overflowed() bool {
	return r.Failure != nil && r.Failure.Kind == fault.TooLarge.String()
}

// resultOf reads the record of an ended subtask.
func resultOf(r *task.Record) Result {
	res := Result{ID: r.Spec.ID, Model: r.ResultModel(), Tokens: r.Tokens()}
	for i := range r.Attempts {
		if a := &r.Attempts[i]; a.Answer != nil || a.Error != nil && a.Outcome != task.LeaseLost.String() {
			res.Took += a.EndedAt.Sub(a.ClaimedAt)
		}
	}
	switch r.State {
	case task.Completed:
		last := &r.Answers[len(r.Answers)-1]
		res.Text, res.Body, res.Details, res.Warning, res.Incomplete = r.Text(), last.Body, last.Details, r.Warning(), r.Incomplete()
	case task.Failed:
		res.Failure = r.Error
	default:
		res.Failure = &task.Failure{Kind: fault.Conflict.String(), Message: "the subtask " + res.ID + " was cancelled"}
	}
	return res
}

// Output is the answer of a flow.
type Output struct {
	Text    string          // up to task.ToolOutputMax bytes
	Details json.RawMessage // for programs; see task.Answer
	Warning string
	CutOff  bool // The length limit has ended Text.
}
