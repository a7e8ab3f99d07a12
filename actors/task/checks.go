package task

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Checks are conditions that the last answer of a task must meet. A name in a condition is Answer,
// one of Values, or else a field of the answer's JSON object.
type Checks struct {
	Conditions []string          `json:"conditions" doc:"Like '{age} between 0 and 120'. A name is a field of the answer in JSON."`
	Answer     string            `json:"answer,omitempty" doc:"A name that stands for the whole answer."`
	Values     map[string]string `json:"values,omitempty" doc:"Further names, with their values."`
}

// ChecksMax bounds the conditions of a task.
const ChecksMax = 32

// checkFailed begins the error of an answer that does not meet a condition.
const checkFailed = "the answer fails the check "

// size returns the bytes of the JSON form, or 0 for nil.
func (c *Checks) size() int {
	if c == nil {
		return 0
	}
	b, _ := encodeUnescaped(c) // It has only texts.
	return len(b)
}

func (s *Spec) validateChecks() error {
	bad := func(format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, "task.validate", "checks", format, args...)
	}
	c := s.Checks
	switch {
	case c == nil:
		return nil
	case len(c.Conditions) == 0 || len(c.Conditions) > ChecksMax:
		return bad("has %d conditions: use 1 to %d", len(c.Conditions), ChecksMax)
	case !s.endsWithOneAnswer():
		return bad("cannot be combined with request, with report, or with a map as the last step")
	}
	last := s.formatAt(place{question: s.questions() - 1})
	for _, text := range c.Conditions {
		parsed, err := parse.ReadCondition(text, "checks")
		if err != nil {
			return err
		}
		for _, name := range parsed.Names {
			if _, given := c.Values[name]; !given && (name != c.Answer || name == "") && !isJSON(last) {
				return bad("names %.100q, but the answer is a text without fields", name).
					WithRemedy("set checks.answer to that name, or set response_format")
			}
		}
	}
	return nil
}

// endsWithOneAnswer reports whether a single answer to the last question is the result of the task.
func (s *Spec) endsWithOneAnswer() bool {
	last := s.step(s.questions() - 1)
	return len(s.Request) == 0 && s.Report == nil && (last == nil || last.Map == nil)
}

// atLastQuestion reports whether the next answer is the result of a task with endsWithOneAnswer.
func (r *Record) atLastQuestion() bool {
	at, _ := r.Spec.walk(r.Answers)
	return at.question == r.Spec.questions()-1
}

// CheckConditions returns a BrokenForm if the next answer fails a check of the task. Its kind is
// not retried, because the same question would get the same answer after the repairs.
func (r *Record) CheckConditions(a *Answer) error {
	c := r.Spec.Checks
	if c == nil || !r.atLastQuestion() {
		return nil
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal([]byte(a.Text), &fields) // A text has no fields.
	for _, text := range c.Conditions {
		parsed, err := parse.ReadCondition(text, "checks")
		if err != nil {
			return err
		}
		var cells, shown []string
		for i, name := range parsed.Names {
			if cells = append(cells, c.valueOf(name, a.Text, fields)); slices.Index(parsed.Names, name) == i {
				shown = append(shown, fmt.Sprintf("%s is %.100q", name, cells[i]))
			}
		}
		if parsed.Holds(cells) {
			continue
		}
		f := fault.New(fault.Invalid, "task.check", "", "%s%.300s: %s", checkFailed, text, strings.Join(shown, ", "))
		cut := IncompleteOf(a.FinishReason) == CutOff
		if cut {
			f = f.WithRemedy("raise max_tokens: the answer was cut off")
		}
		return &BrokenForm{Text: cmp.Or(a.Text, `""`), Cut: cut, Err: f} // An empty Text is not repaired.
	}
	return nil
}

func (c *Checks) valueOf(name, answer string, fields map[string]json.RawMessage) (text string) {
	if name == c.Answer && name != "" {
		return strings.TrimSpace(answer)
	}
	if value, ok := c.Values[name]; ok {
		return value
	}
	if json.Unmarshal(fields[name], &text) != nil { // null leaves the text empty.
		return string(fields[name])
	}
	return text
}
