package task

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Incomplete says why an answer must not be used as a complete one. It is empty for a complete
// answer.
type Incomplete string

// Reasons for an incomplete answer.
const (
	CutOff   Incomplete = "cut_off"  // max_tokens or the end of the context ended it
	Filtered Incomplete = "filtered" // a content filter ended it
	Empty    Incomplete = "empty"    // the model wrote nothing but white space or thinking
)

// warningsMax bounds the different warnings that a task shows: a map can have one for each part.
const warningsMax = 16

// IncompleteOf classifies a finish_reason as CutOff, Filtered or neither. Engines and gateways have
// more words for these two than OpenAI.
func IncompleteOf(finishReason string) Incomplete {
	switch strings.ToLower(finishReason) {
	case "length", "max_tokens", "max_output_tokens", "model_length", "model_context_window_exceeded":
		return CutOff
	case "content_filter", "sensitive", "safety":
		return Filtered
	}
	return ""
}

// incomplete classifies the answer to a step, or to the prompt if step is nil. The output of a tool
// may be empty, and so may the text of a whole response, such as embeddings or a tool call.
func (a *Answer) incomplete(step *TaskStep) Incomplete {
	if reason := IncompleteOf(a.FinishReason); reason != "" {
		return reason
	}
	if len(a.Body) == 0 && strings.TrimSpace(a.Text) == "" && (step == nil || !step.tool()) {
		return Empty
	}
	return ""
}

// Incomplete says why the answer of a completed task is not complete. The result is empty for a
// complete answer and for tasks in other states.
func (r *Record) Incomplete() Incomplete {
	if r.State != Completed || len(r.Answers) == 0 || r.Supplied() != "" {
		return ""
	}
	var last *TaskStep
	if r.Spec != nil {
		last = r.Spec.step(r.Spec.questions() - 1)
	}
	return r.Answers[len(r.Answers)-1].incomplete(last)
}

// Warning returns the different warnings of all answers, separated by semicolons, or "".
func (r *Record) Warning() string {
	var all []string
	switch r.Incomplete() {
	case CutOff:
		all = append(all, "the answer was cut off at the length limit: raise max_tokens, or use a longer context")
	case Filtered: // the answer has its own warning
	case Empty:
		all = append(all, "the answer is empty")
	}
	for i := range r.Answers {
		if w := r.Answers[i].Warning; w != "" && !slices.Contains(all, w) {
			all = append(all, w)
		}
	}
	if more := len(all) - warningsMax; more > 0 {
		all = append(all[:warningsMax], fmt.Sprintf("%d more warnings are in the events of the task", more))
	}
	return strings.Join(all, "; ")
}

// CheckIntermediate refuses an incomplete answer to the next question, which is not the last one:
// later steps would use the answer as a complete one. The error is final, because the same
// question would end in the same way again.
func (r *Record) CheckIntermediate(a *Answer) error {
	at, _ := r.Spec.walk(r.Answers)
	err := errIncomplete(r.Where(), a.incomplete(r.Spec.step(at.question)))
	if err == nil {
		return nil
	}
	return Rejected(a, &BrokenForm{Text: a.Text, Cut: true, Err: err})
}

// errIncomplete returns the error for an incomplete answer that later steps need, or nil.
func errIncomplete(where string, reason Incomplete) error {
	var problem, remedy string
	switch reason {
	case CutOff:
		problem, remedy = "was cut off at the length limit", "raise max_tokens, ask for a shorter answer, or use a longer context"
	case Filtered:
		problem, remedy = "was ended by the engine's content filter", "change the prompt or the data"
	case Empty:
		problem, remedy = "is empty", `change the prompt: ask for a word such as "none" where there is nothing to say`
	default:
		return nil
	}
	return fault.New(fault.Invalid, "task.step", "", "the answer to %s %s, so later steps cannot use it", where, problem).
		WithRemedy("%s", remedy)
}
