package task

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ConfidenceSuffix follows the name of a field in the name of the field with its confidence.
const ConfidenceSuffix = "_confidence"

// Choices has the possible values of fields of an answer in JSON, by the names of the fields.
type Choices map[string][]string

// size bounds the bytes of the JSON form from above.
func (c Choices) size() (n int) {
	for name, values := range c {
		n += textSize(name) + sizePart
		for _, v := range values {
			n += textSize(v) + 1
		}
	}
	return n
}

func (s *Spec) validateConfidence() error {
	bad := func(format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, "task.validate", "confidence", format, args...)
	}
	switch size := s.Confidence.size(); {
	case len(s.Confidence) == 0:
	case size > 2*SchemaMax:
		return bad("has %d bytes; the limit is %d", size, 2*SchemaMax)
	case !s.endsWithOneAnswer():
		return bad("cannot be combined with request, with report, or with a map as the last step")
	case !isJSON(s.formatAt(place{question: s.questions() - 1})):
		return bad("needs an answer in JSON").WithRemedy("set response_format")
	}
	return nil
}

// Choices returns the fields of the next answer for which the task wants a confidence.
func (r *Record) Choices() Choices {
	if len(r.Spec.Confidence) == 0 || !r.atLastQuestion() {
		return nil
	}
	return r.Spec.Confidence
}

// AddConfidence moves a.Confidence into the JSON object of a.Text. The text must have been checked
// before, because its schema does not know these fields.
func (a *Answer) AddConfidence() {
	object, closed := strings.CutSuffix(strings.TrimSpace(a.Text), "}")
	if len(a.Confidence) == 0 || !closed {
		return
	}
	object = strings.TrimSpace(object)
	for _, field := range slices.Sorted(maps.Keys(a.Confidence)) {
		name, _ := json.Marshal(field + ConfidenceSuffix) // A text has a JSON form.
		object += fmt.Sprintf(", %s: %s", name, strconv.FormatFloat(a.Confidence[field], 'f', 4, 64))
	}
	a.Text, a.Confidence = object+"}", nil
}
