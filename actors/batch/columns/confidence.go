package columns

import (
	"fmt"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
)

// AddConfidence gives each column with choices or a boolean a further column with the confidence of
// the model. The task adds their values to its answer, so they are cached and shown like the rest.
func (a *Ask) AddConfidence() {
	for i, c := range a.Columns {
		choices := a.Choices(i)
		if c.Type == tablefile.Boolean {
			choices = []string{"true", "false"}
		}
		if len(choices) == 0 {
			continue
		}
		if a.Confidence == nil {
			a.Confidence = task.Choices{}
		}
		a.Confidence[c.Name] = choices
		a.Columns = append(a.Columns, tablefile.Added{Name: c.Name + task.ConfidenceSuffix, Bare: true, Type: tablefile.Number})
	}
}

// Written returns the columns that the model writes, which are those without a confidence.
func (a *Ask) Written() []tablefile.Added { return a.Columns[:len(a.Columns)-len(a.Confidence)] }

// ConfidenceNote says why a confidence is missing in the values of an answer of a model. It
// returns "" if none is.
func (a *Ask) ConfidenceNote(values []string) string {
	at := len(a.Written())
	for i, c := range a.Written() {
		if a.Confidence[c.Name] == nil {
			continue
		}
		if at < len(values) && values[i] != "" && values[at] == "" {
			return fmt.Sprintf("the column %.100q has empty cells, because the engine gave no log-probabilities", a.Columns[at].Name)
		}
		at++
	}
	return ""
}
