package task

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of steps.
const (
	StepPromptMax = 64 << 10 // bytes of one template
	MapsMax       = 4        // steps of a task with a map
	PartsMax      = 256      // parts of a map that does not run as a flow
	RepairMax     = 5
	StepFirst     = "first" // names the answer to prompt or messages
)

// Steps are what a task asks after its prompt, or all that it asks.
type Steps []TaskStep

// Texts are steps of the plain form.
func Texts(texts ...string) Steps {
	s := make(Steps, len(texts))
	for i, t := range texts {
		s[i].Text = t
	}
	return s
}

// TaskStep is one question. In JSON it is a string, sent as it is, or an object with a template.
type TaskStep struct {
	Text string `json:"-"` // the plain form: nothing else is set

	Name        string          `json:"name,omitempty" doc:"Name for references in later steps: letters, digits and _." maxLength:"64"`
	Prompt      string          `json:"prompt,omitempty" doc:"Template for the user message; see docs/steps.md."`
	System      string          `json:"system,omitempty" doc:"System message for this step, instead of that of the task."`
	MaxTokens   int             `json:"max_tokens,omitempty" minimum:"0"`
	Temperature *float64        `json:"temperature,omitempty" minimum:"0" maximum:"2"`
	Format      json.RawMessage `json:"response_format,omitempty" doc:"Response format for this step, instead of that of the task."`
	History     *bool           `json:"history,omitempty" doc:"Whether to send the previous conversation. Default: true; always false for a map."`
	Repair      *int            `json:"repair,omitempty" doc:"Number of corrections for this step, instead of that of the task." minimum:"0" maximum:"5"`
	Model       string          `json:"model,omitempty" doc:"Model for this step, instead of that of the task."`
	HTTP        *HTTPTool       `json:"http,omitempty" doc:"Instead of prompt: an HTTP request. The body of its response is the output of the step."`
	Wasm        *WasmTool       `json:"wasm,omitempty" doc:"Instead of prompt: a function of a WASM module that the operator has installed."`
	Map         *Map            `json:"map,omitempty" doc:"Instead of prompt: a question for each part of the data."`
	Reduce      *Reduce         `json:"reduce,omitempty" doc:"With map: combines the answers for the parts."`

	ReasoningEffort string                     `json:"reasoning_effort,omitempty" doc:"Reasoning effort for this step, instead of that of the task." enum:"none,minimal,low,medium,high,xhigh,max"`
	Params          map[string]json.RawMessage `json:"params,omitempty" doc:"Further fields of the request. Each replaces the task's field of the same name."`

	Tool Tool `json:"-"` // a tool of a kind of RegisterTool; its JSON field has the name of the kind
}

// Map asks the same of every part of the data.
type Map struct {
	Over   string          `json:"over" enum:"data" doc:"What to split: data, the content of data_url."`
	Split  Split           `json:"split"`
	Prompt string          `json:"prompt" doc:"Template for the question. .part is the part, .index its number, starting at 0."`
	Format json.RawMessage `json:"response_format,omitempty" doc:"Response format of the answer for a part. Default: text."`
	Model  string          `json:"model,omitempty" doc:"Model for the parts, instead of that of the step."`
}

// Reduce makes one answer of many.
type Reduce struct {
	Prompt string `json:"prompt" doc:"Template for the question. .parts contains the answers for the parts, in order."`
	Size   int    `json:"size,omitempty" doc:"Maximum size in bytes of the answers that are combined at once. More answers are combined in several levels. 0: 24576." minimum:"0"`
}

// reduceSize is Reduce.Size where it is 0: what fits in a small model's context.
const reduceSize = 24 << 10

// stepObject is TaskStep without its methods.
type stepObject TaskStep

// plain tells the form.
func (s *TaskStep) plain() bool { return s.Prompt == "" && s.Map == nil && !s.tool() }

// MarshalJSON writes the form that was read. Nothing is escaped for HTML: the encoder around does that if it is to be.
func (s TaskStep) MarshalJSON() ([]byte, error) {
	if s.plain() {
		return encodeUnescaped(s.Text)
	}
	b, err := encodeUnescaped(stepObject(s))
	if err != nil || s.Tool == nil {
		return b, err
	}
	tool, err := encodeUnescaped(s.Tool)
	if err != nil {
		return nil, err
	}
	return WithField(b, s.Tool.Kind(), tool)
}

func encodeUnescaped(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// UnmarshalJSON takes both forms. A field that it does not know is refused, in a journal too: the step would be another one without it.
// Only a tool of an unknown kind is kept, and refused later; see unknownTool.
func (s *TaskStep) UnmarshalJSON(b []byte) error {
	*s = TaskStep{}
	if len(b) == 0 || b[0] != '{' {
		if err := json.Unmarshal(b, &s.Text); err != nil {
			return fault.New(fault.Invalid, "task.step", "", "is %.20s: use a string, or an object with a prompt", b)
		}
		return nil
	}
	if err := decodeStrictly(b, (*stepObject)(s)); err != nil {
		return s.unmarshalWithTool(b, err)
	}
	return nil
}

func decodeStrictly(b []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// asksFirst tells whether the task asks something before its steps.
func (s *Spec) asksFirst() bool { return s.Prompt != "" || len(s.Messages) > 0 || len(s.Request) > 0 }

// questions is how many answers the task has in the end, a map counting as one.
func (s *Spec) questions() int {
	n := len(s.Steps)
	if s.asksFirst() {
		n++
	}
	return n
}

// step returns the step that question q is, nil for the prompt.
func (s *Spec) step(q int) *TaskStep {
	if s.asksFirst() {
		q--
	}
	if q < 0 || q >= len(s.Steps) {
		return nil
	}
	return &s.Steps[q]
}

// NewForm tells whether there is a step in the form of an object, which programs before it cannot read.
func (s *Spec) NewForm() bool {
	for i := range s.Steps {
		if !s.Steps[i].plain() {
			return true
		}
	}
	return false
}

// size is the bytes that count against PromptMax: all that a client may make long.
func (s *TaskStep) size() int {
	n := len(s.Text) + len(s.Prompt) + len(s.System) + len(s.Format) + paramsSize(s.Params)
	for _, t := range s.tools() {
		n += t.Size()
	}
	if s.Map != nil {
		n += len(s.Map.Prompt) + len(s.Map.Format)
	}
	if s.Reduce != nil {
		n += len(s.Reduce.Prompt)
	}
	return n
}

// jsonSize bounds its JSON from above.
func (s *TaskStep) jsonSize() int {
	n := textSize(s.Text) + textSize(s.Name) + textSize(s.Prompt) + textSize(s.System) + textSize(s.Model) + len(s.Format) + 8*sizePart
	n += paramsJSONSize(s.ReasoningEffort, s.Params)
	for _, t := range s.tools() {
		n += toolJSONSize(t)
	}
	if m := s.Map; m != nil {
		n += textSize(m.Over) + textSize(m.Split.By) + textSize(m.Prompt) + textSize(m.Model) + len(m.Format) + 4*sizePart
	}
	if r := s.Reduce; r != nil {
		n += textSize(r.Prompt) + 2*sizePart
	}
	return n
}

// validateSteps checks each step by itself, and then what its template names against what comes before it.
func (s *Spec) validateSteps() error {
	names := map[string]bool{StepFirst: true}
	maps := 0
	for i := range s.Steps {
		step, field := &s.Steps[i], fmt.Sprintf("steps[%d]", i)
		bad := func(sub, format string, args ...any) error {
			return fault.New(fault.Invalid, "task.validate", field+sub, format, args...)
		}
		if step.plain() {
			if step.Text == "" {
				return bad("", "is empty: use text, or an object with %s", stepForms("or"))
			}
			continue
		}
		switch {
		case step.Name != "" && !identifier(step.Name):
			return bad(".name", "is %q: use at most 64 letters, digits and _; do not start with a digit", step.Name)
		case names[step.Name]:
			return bad(".name", "is %q, which is already used: %q is the answer to the prompt", step.Name, StepFirst)
		case step.MaxTokens < 0:
			return bad(".max_tokens", "is %d: it cannot be negative", step.MaxTokens)
		case step.Temperature != nil && !(*step.Temperature >= 0 && *step.Temperature <= 2):
			return bad(".temperature", "is %g: use 0 to 2", *step.Temperature)
		case step.Repair != nil && (*step.Repair < 0 || *step.Repair > RepairMax):
			return bad(".repair", "is %d: use 0 to %d", *step.Repair, RepairMax)
		case len(step.Format) > SchemaMax:
			return bad(".response_format", "has %d bytes, the limit is %d", len(step.Format), SchemaMax)
		case !step.tool() && (step.Map == nil) != (step.Reduce == nil):
			return bad("", "needs both map and reduce, or neither")
		case !step.tool() && step.Map != nil && step.Prompt != "":
			return bad(".prompt", "and map cannot be combined: use only one of them")
		}
		if err := validateFormat(step.Format, field+".response_format"); err != nil {
			return err
		}
		if err := checkModelName(step.Model, field+".model"); err != nil {
			return err
		}
		if err := CheckReasoningEffort(step.ReasoningEffort, field+".reasoning_effort"); err != nil {
			return err
		}
		if err := CheckParams(step.Params, field+".params"); err != nil {
			return err
		}
		if step.Name != "" {
			names[step.Name] = true
		}
		if step.tool() {
			if err := step.validateTool(field); err != nil {
				return err
			}
		}
		if step.Map != nil {
			if maps++; maps > MapsMax {
				return bad(".map", "exceeds the limit of %d", MapsMax)
			}
			if err := step.validateMap(s, field); err != nil {
				return err
			}
		}
	}
	if s.Repair != nil && (*s.Repair < 0 || *s.Repair > RepairMax) {
		return fault.New(fault.Invalid, "task.validate", "repair", "is %d: use 0 to %d", *s.Repair, RepairMax)
	}
	return nil
}

func (s *TaskStep) validateMap(spec *Spec, field string) error {
	bad := func(sub, format string, args ...any) error {
		return fault.New(fault.Invalid, "task.validate", field+sub, format, args...)
	}
	m, r := s.Map, s.Reduce
	switch {
	case m.Over != "data":
		return bad(".map.over", "is %q: use \"data\"", m.Over)
	case spec.DataURL == "":
		return bad(".map.over", "is the data, but the task has no data_url")
	case m.Prompt == "":
		return bad(".map.prompt", "is missing")
	case r.Prompt == "":
		return bad(".reduce.prompt", "is missing")
	case r.Size < 0 || r.Size > PromptMax/2:
		return bad(".reduce.size", "is %d: use at most %d", r.Size, PromptMax/2)
	case s.History != nil && *s.History:
		return bad(".history", "is true, but the parts of a map are sent without the conversation")
	case len(m.Format) > SchemaMax:
		return bad(".map.response_format", "has %d bytes, the limit is %d", len(m.Format), SchemaMax)
	}
	if err := validateFormat(m.Format, field+".map.response_format"); err != nil {
		return err
	}
	if err := checkModelName(m.Model, field+".map.model"); err != nil {
		return err
	}
	return m.Split.validate(field + ".map.split")
}

func identifier(s string) bool {
	for i, r := range s {
		if r != '_' && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (i == 0 || r < '0' || r > '9') {
			return false
		}
	}
	return s != "" && len(s) <= 64
}
