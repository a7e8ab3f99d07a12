package task

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of tools.
const (
	ToolOutputMax = 1 << 20 // bytes of a tool's output: it is journaled
	ToolTextsMax  = 256     // strings with a template in a body or an input
)

// Tool is the part of a step that says what to call instead of an engine. Each kind of tool
// implements it with a pointer to a struct, whose JSON is a field of the step. The methods are pure
// functions: every node, and every later version, must get the same results for a stored task.
// Package tool describes how to add a kind.
type Tool interface {
	// Kind returns the name under which the kind is registered.
	Kind() string

	// Validate checks the values. field is the path of the tool, like steps[0].http. The caller
	// checks the templates and the time limit.
	Validate(field string) error

	// Size returns the bytes of all texts that a client can make long. They count against PromptMax
	// and against quotas.
	Size() int

	// Queue returns two empty strings if all calls of the kind share one queue. If nodes differ in
	// what they can call, it returns what this call needs, and the JSON field that names it. The
	// call then waits for a node that serves ToolModel(kind, target).
	Queue() (target, field string)

	// TimeLimit returns the limit for one attempt. With 0, the limit of the task applies.
	TimeLimit() time.Duration

	// Render makes the call, and passes each template through r. Validation also calls Render, to
	// find the templates, so r may return empty results.
	Render(r Renderer) Call
}

// Call is a tool's step, with its templates rendered.
type Call struct {
	Question int
	Key      string // the same for all attempts, and of no other step: see ToolKey
	Tenant   string // the owner of the task
	DataURL  string // of the task

	Flow *FlowCall // nil: the call is no flow

	Args any // the rendered arguments of a registered kind, in a type of its choice

	Method  string // HTTP
	URL     string
	Headers map[string]string
	RetryOn []int

	Module   string // WASM; "" for HTTP
	Function string
	MemoryMB int

	Input     []byte // the body, or standard input
	InputJSON bool
}

// ToolKey names a step of a task to whom it calls.
func ToolKey(id string, question int) string {
	h := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d", id, question))
	return hex.EncodeToString(h[:16])
}

// InvalidField returns the error for a field of a task that has an invalid value.
func InvalidField(field, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "task.validate", field, format, args...)
}

// Tools returns the tools of the steps, each with its path, like steps[0].http.
func (s *Spec) Tools() iter.Seq2[string, Tool] {
	return func(yield func(string, Tool) bool) {
		for i := range s.Steps {
			for _, t := range s.Steps[i].tools() {
				field := fmt.Sprintf("steps[%d].%s", i, t.Kind())
				if !yield(field, t) {
					return
				}
				for _, used := range usedTools(t) {
					if !yield(field+".tools."+used.Kind(), used) {
						return
					}
				}
			}
		}
	}
}

// usedTools returns the tools that the subtasks of a flow can call.
func usedTools(t Tool) (tools []Tool) {
	if flow, ok := t.(FlowTool); ok {
		_, tools = flow.Uses()
	}
	return tools
}

// tools returns the tools of the step. A valid step has at most one.
func (s *TaskStep) tools() (all []Tool) {
	if s.HTTP != nil {
		all = append(all, s.HTTP)
	}
	if s.Wasm != nil {
		all = append(all, s.Wasm)
	}
	if s.Tool != nil {
		all = append(all, s.Tool)
	}
	return all
}

func (s *TaskStep) tool() bool { return len(s.tools()) > 0 }

// timeout is a tool's own, 0 where it has none.
func (s *TaskStep) timeout() time.Duration {
	if s == nil || !s.tool() {
		return 0
	}
	return s.tools()[0].TimeLimit()
}

// LongestTimeout is the longest that the task asks for, of any attempt.
func (s *Spec) LongestTimeout() time.Duration {
	most := time.Duration(s.Timeout)
	for i := range s.Steps {
		most = max(most, s.Steps[i].timeout())
	}
	return most
}

// Timeout is how long the next attempt may take as the task says itself, 0 where it does not.
func (r *Record) Timeout() time.Duration {
	if r.Spec.OwnLanes() {
		at, _ := r.Spec.walk(r.Answers)
		if d := r.Spec.step(at.question).timeout(); d > 0 {
			return d
		}
	}
	return time.Duration(r.Spec.Timeout)
}

// toolJSONSize bounds the JSON of a tool from above.
func toolJSONSize(t Tool) int {
	b, _ := encodeUnescaped(t) // A tool without valid JSON cannot be stored or sent either.
	return len(t.Kind()) + len(b) + sizePart
}

// validateTool checks a step that is a tool.
func (s *TaskStep) validateTool(field string) error {
	switch {
	case len(s.tools()) > 1 || s.Prompt != "" || s.Map != nil || s.Reduce != nil:
		return InvalidField(field, "has more than one of %s: use only one of them", stepForms("and"))
	case s.System != "" || s.MaxTokens != 0 || s.Temperature != nil || s.History != nil || s.Repair != nil || s.Model != "",
		s.ReasoningEffort != "" || len(s.Params) > 0:
		return InvalidField(field, "is a tool, which can be combined only with name and response_format")
	case s.timeout() < 0:
		return InvalidField(field, "has a timeout that is negative")
	}
	t := s.tools()[0]
	field += "." + t.Kind()
	if !isRegistered(t) {
		return InvalidField(field, "is not a known kind of tool").WithRemedy("use one of %s", stepForms("and"))
	}
	if err := t.Validate(field); err != nil {
		return err
	}
	return findTemplates(t, field).err
}

// stepForms lists the fields of which a step has one, like "prompt, map, http or wasm".
func stepForms(conjunction string) string {
	names := []string{"prompt", "map"}
	for _, k := range toolKinds {
		names = append(names, k.Name)
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " " + conjunction + " " + names[last]
}
