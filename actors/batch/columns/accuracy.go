package columns

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Who has answered a cell of a question with an accuracy.
const (
	ByModel      = "model"
	ByClassifier = "classifier"
	ByFirstModel = "first_model"
	ByPerson     = "person"
)

// bySuffix follows the first column of a question in the name of the column that says who answered.
const bySuffix = "_by"

// Author returns who wrote an answer, or "" if there is none.
func (a Answer) Author() string {
	switch {
	case !a.Answered:
		return ""
	case a.Corrected:
		return ByPerson
	}
	return cmp.Or(a.By, ByModel)
}

// NamedInputs returns how many of the first Graph.Inputs are named in the text of a question.
func (q *Questions) NamedInputs(ask int) int { return len(q.parsed[ask].Names) }

// OpenColumn returns a column whose values a classifier cannot learn, or "" if each one has
// choices, or is a boolean or an integer.
func (a *Ask) OpenColumn() string {
	for i, c := range a.Written() {
		if c.Type != tablefile.Boolean && c.Type != tablefile.Integer && len(a.Choices(i)) == 0 {
			return c.Name
		}
	}
	return ""
}

// WithFirstModel returns the questions with one of them changed for its first model, which is
// also asked for its confidence.
func (q *Questions) WithFirstModel(ask int) *Questions {
	first := *q
	first.Asks = slices.Clone(q.Asks)
	a := &first.Asks[ask]
	a.Model, a.Columns, a.Confidence = a.FirstModel, slices.Clone(a.Written()), nil
	a.AddConfidence()
	return &first
}

// Label returns an answer in JSON in a form that is the same for equal values, and its lowest
// confidence. The label has no confidence, and is "" if there is no answer.
func (a *Ask) Label(answer Answer) (label string, confidence float64) {
	var fields map[string]any
	in := json.NewDecoder(strings.NewReader(answer.Text))
	in.UseNumber()
	if !answer.Answered || in.Decode(&fields) != nil {
		return "", 0
	}
	var members []string
	var confidences []float64
	for _, c := range a.Written() {
		name, _ := json.Marshal(c.Name)          // A text has a JSON form.
		value, _ := json.Marshal(fields[c.Name]) // It was read from JSON.
		members = append(members, string(name)+": "+string(value))
		if number, ok := fields[c.Name+task.ConfidenceSuffix].(json.Number); ok && a.Confidence[c.Name] != nil {
			x, _ := number.Float64() // The task has written it.
			confidences = append(confidences, x)
		}
	}
	if len(confidences) > 0 {
		confidence = slices.Min(confidences)
	}
	return "{" + strings.Join(members, ", ") + "}", confidence
}
