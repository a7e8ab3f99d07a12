package task

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Ask is what an engine is to be asked next, with what the step says of its own.
type Ask struct {
	Messages    []Message
	DataAt      int // the message that the data is put after, -1 for none
	MaxTokens   int
	Temperature *float64
	Format      json.RawMessage
	Part        *Part // of a map, for its answer
	Tool        *Call // in place of all the rest

	ReasoningEffort string
	Params          map[string]json.RawMessage // shared with the Spec: read only
}

// ErrNeedsData says that the question cannot be made without the data.
var ErrNeedsData = errors.New("the question needs the data")

// Ask makes the next question. data is what data_url gives, nil where nobody fetched it yet.
func (r *Record) Ask(data *string) (Ask, error) { return r.ask(data, true) }

// Conversation returns the messages to send for the step that is next: the prompt, then each answer so far with the step that follows
// it. Templates are as written, since nobody has the data here. A request has none: it is sent as it is.
func (r *Record) Conversation() []Message {
	if len(r.Spec.Request) > 0 {
		return nil
	}
	a, err := r.ask(nil, false)
	if err != nil {
		return nil // The task has an unknown kind of tool.
	}
	return a.Messages
}

func (r *Record) ask(data *string, rendered bool) (Ask, error) {
	s := r.Spec
	if err := s.checkToolKinds("task.ask"); err != nil {
		return Ask{}, err
	}
	at, past := s.walk(r.Answers)
	e := &scene{spec: s, past: past, data: data, rendered: rendered}
	step := s.step(at.question)
	if r.flowAt(at) != "" || step != nil && step.tool() {
		if !rendered {
			return Ask{DataAt: -1}, nil
		}
		return r.askTool(e, at)
	}
	a := s.parameters(step)
	a.Format = s.formatAt(at)
	rest := s.Messages
	if len(rest) > 0 && rest[0].Role == "system" {
		rest = rest[1:]
	} else if len(rest) == 0 && s.Prompt != "" {
		rest = []Message{{Role: "user", Content: s.Prompt}}
	}
	history := step == nil || step.Map == nil && (step.History == nil || *step.History)
	if history {
		if s.asksFirst() {
			switch {
			case r.IsReport(): // Later steps see the report instead of the table.
			case len(rest) == 0:
				a.DataAt = 0
			default:
				a.DataAt = len(a.Messages) + questionIn(rest)
			}
			a.Messages = append(a.Messages, rest...)
		}
		for q, o := range past {
			before := s.step(q)
			if before != nil && before.tool() {
				continue // it said nothing to the engine: templates name what it gave
			}
			if before != nil {
				text, err := e.question(place{question: q, part: o.part, merges: o.merged})
				if err != nil {
					return a, err
				}
				a.Messages = append(a.Messages, Message{Role: "user", Content: text})
			}
			a.Messages = append(a.Messages, Message{Role: "assistant", Content: o.answer.Text})
		}
	}
	if step != nil {
		text, err := e.question(at)
		if err != nil {
			return a, err
		}
		a.Messages = append(a.Messages, Message{Role: "user", Content: text})
		if step.Map != nil {
			a.Part = &at.part
			if a.Part.Level == 0 {
				a.Part.Of, a.Part.Way = e.parts, e.way
			}
		}
	}
	if r.Repair != nil && rendered {
		a.Messages = append(a.Messages, r.Repair.messages()...)
	}
	return a, nil
}

// parameters returns the system message and the parameters of a step, or of the prompt for nil.
func (s *Spec) parameters(step *TaskStep) Ask {
	a := Ask{DataAt: -1, MaxTokens: s.MaxTokens, Temperature: s.Temperature, ReasoningEffort: s.ReasoningEffort, Params: s.Params}
	if len(s.Messages) > 0 && s.Messages[0].Role == "system" {
		a.Messages = slices.Clone(s.Messages[:1])
	} else if s.System != "" {
		a.Messages = []Message{{Role: "system", Content: s.System}}
	}
	if step == nil || step.plain() {
		return a
	}
	if step.System != "" {
		a.Messages = []Message{{Role: "system", Content: step.System}}
	}
	a.MaxTokens, a.Temperature = cmp.Or(step.MaxTokens, s.MaxTokens), cmp.Or(step.Temperature, s.Temperature)
	a.ReasoningEffort = cmp.Or(step.ReasoningEffort, s.ReasoningEffort)
	a.Params = overrideParams(s.Params, step.Params)
	return a
}

// askTool makes the call of a tool or a flow.
func (r *Record) askTool(e *scene, at place) (a Ask, err error) {
	a = Ask{DataAt: -1, Format: r.FormatOr(), Tool: &Call{Question: at.question}}
	kind, data := r.flowAt(at), ""
	switch kind {
	case FlowReport, FlowQuestion:
	case FlowMap:
		if e.data == nil {
			return a, ErrNeedsData
		}
		a.Part, data = &Part{Of: 1, Gathered: true}, *e.data
	default:
		if a.Tool, err = e.call(at.question); err != nil {
			return a, err
		}
	}
	a.Tool.DataURL = r.Spec.DataURL
	if kind != "" {
		a.Tool.Flow = &FlowCall{Kind: kind, Model: r.Spec.laneAt(at, r.ownLane()).Model, Data: data}
	}
	return a, nil
}

// questionIn is the message that data belongs to: the last one of a user, else the first.
func questionIn(ms []Message) int {
	for i := len(ms) - 1; i > 0; i-- {
		if ms[i].Role == "user" {
			return i
		}
	}
	return 0
}

// FormatOr is the form that the next answer was promised in.
func (r *Record) FormatOr() json.RawMessage {
	if len(r.Spec.Request) > 0 {
		return r.Spec.FormatOr()
	}
	at, _ := r.Spec.walk(r.Answers)
	if r.flowAt(at) == FlowMap {
		return nil
	}
	return r.Spec.formatAt(at)
}

func (s *Spec) formatAt(at place) json.RawMessage {
	step := s.step(at.question)
	switch {
	case step == nil || step.plain():
		return s.Format
	case step.tool():
		return step.Format
	case step.Map != nil && at.part.Level == 0:
		return step.Map.Format
	case len(step.Format) > 0:
		return step.Format
	}
	return s.Format
}

// scene renders the templates of one question.
type scene struct {
	spec     *Spec
	past     []outcome
	data     *string
	rendered bool             // else templates are as written
	parts    int              // how many the data has, once it was split
	way      int              // how it was split
	steps    []map[string]any // what templates see of past[i], see said
}

// rootOf is what templates of steps can name.
func rootOf(s *Spec) []string {
	root := []string{"steps", "prompt", "metadata"}
	if s.DataURL != "" {
		root = append(root, "data")
	}
	return root
}

var mapRoot, reduceRoot = []string{"part", "index", "of"}, []string{"parts"}

// question is the text of what is asked at a place.
func (e *scene) question(at place) (string, error) {
	step := e.spec.step(at.question)
	text := step.Prompt
	switch {
	case step.plain():
		return step.Text, nil
	case step.Map != nil && at.part.Level == 0:
		text = step.Map.Prompt
	case step.Map != nil:
		text = step.Reduce.Prompt
	}
	if !e.rendered {
		return text, nil
	}
	root := map[string]any{}
	switch {
	case step.Map != nil && at.part.Level == 0:
		if e.data == nil {
			return "", ErrNeedsData
		}
		parts, way, err := step.Map.Split.parts(*e.data, at.part)
		if err != nil {
			return "", err
		}
		e.parts, e.way = len(parts), way
		root["part"], root["index"], root["of"] = parts[at.part.Index], at.part.Index, len(parts)
	case at.part.Way == wayMixed:
		return "", errMixed
	case step.Map != nil:
		root["parts"] = at.merges
	}
	return e.nonEmptyText(at.question, text, root)
}

// nonEmptyText renders the template of a user message.
func (e *scene) nonEmptyText(q int, template string, more map[string]any) (string, error) {
	said, err := e.text(q, template, more)
	if err == nil && said == "" {
		err = e.failed(q, errors.New("the text is empty"))
	}
	return said, err
}

// text renders one template of a question. more is what it sees beside what all do.
func (e *scene) text(q int, text string, more map[string]any) (string, error) {
	root, err := e.root(q)
	if err != nil {
		return "", e.failed(q, err)
	}
	return e.textOf(q, text, root, more, &expense{})
}

// textOf renders a template with the root of its question, at the cost of used.
func (e *scene) textOf(q int, text string, root, more map[string]any, used *expense) (string, error) {
	f, err := parseForm(text, append(rootOf(e.spec), slices.Sorted(maps.Keys(more))...)...)
	if err != nil {
		return "", e.failed(q, err)
	}
	root = maps.Clone(root)
	if f.data {
		if e.data == nil {
			return "", ErrNeedsData
		}
		root["data"] = *e.data
	}
	maps.Copy(root, more)
	f.used = used
	said, err := f.render(root)
	if err != nil {
		return "", e.failed(q, err)
	}
	return said, nil
}

// failed is final: the same answers render the same.
func (e *scene) failed(q int, err error) error {
	return fault.New(fault.Invalid, "task.step", e.spec.fieldOf(q), "cannot be asked: its template: %w", err).WithRemedy("submit the task with a new id and a template that supports such answers (get, if, with)")
}

// fieldOf names a question as its client wrote it.
func (s *Spec) fieldOf(q int) string {
	if s.asksFirst() {
		q--
	}
	return fmt.Sprintf("steps[%d]", q)
}

// root is what a template sees: the outcomes of the questions before q.
func (e *scene) root(q int) (map[string]any, error) {
	steps := map[string]any{}
	for i := range min(q, len(e.past)) {
		name := StepFirst
		if step := e.spec.step(i); step != nil {
			name = step.Name
		}
		if name == "" {
			continue
		}
		said, err := e.said(i)
		if err != nil {
			return nil, fmt.Errorf("the answer of %s is not valid JSON: %w", name, err)
		}
		steps[name] = said
	}
	meta := map[string]any{}
	for k, v := range e.spec.Metadata {
		meta[k] = v
	}
	return map[string]any{"steps": steps, "prompt": e.spec.Prompt, "metadata": meta}, nil
}

// said is the outcome of question i, read once: a conversation renders the questions of all steps before.
func (e *scene) said(i int) (map[string]any, error) {
	if e.steps == nil {
		e.steps = make([]map[string]any, len(e.past))
	}
	if e.steps[i] != nil {
		return e.steps[i], nil
	}
	text := e.past[i].answer.Text
	said := map[string]any{"output": text}
	if step := e.spec.step(i); step != nil && step.tool() {
		if json.Valid([]byte(text)) {
			said["json"], _ = jsonValue(text) // it is valid
		}
	} else if isJSON(e.spec.formatAt(place{question: i, part: e.past[i].part})) {
		v, err := jsonValue(text)
		if err != nil {
			return nil, err
		}
		said["json"] = v
	}
	e.steps[i] = said
	return said, nil
}

// isJSON only reads the type: the schema was compiled when the task was submitted.
func isJSON(format json.RawMessage) bool {
	f, err := parseFormat(format)
	return err == nil && f.Type != "text"
}
