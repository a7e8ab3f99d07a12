package columns

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// cellsMark follows a question whose checks name other cells, and precedes these cells as JSON.
// The cells are thus part of the prompt, which identifies an answer: two rows share an answer only
// if it was checked against the same cells. The mark is not valid UTF-8, so no question has it.
const cellsMark = "\xfe"

// parsedChecks are the checks of an Ask.
type parsedChecks struct {
	conditions []string // with the exact names of the columns that the Ask fills
	names      []string // of the other cells
}

func (a *Ask) parseChecks() (p parsedChecks, err error) {
	if len(a.Checks) > task.ChecksMax {
		return p, fault.New(fault.Invalid, "table.checks", fieldChecks, "has %d conditions; the limit is %d", len(a.Checks), task.ChecksMax)
	}
	var own []string
	for _, c := range a.Columns {
		own = append(own, c.Name)
	}
	for _, text := range a.Checks {
		c, err := parse.ReadCondition(text, fieldChecks)
		if err != nil {
			return p, err
		}
		tested := false
		for _, name := range c.Names {
			if at := tablefile.Find(own, name); at >= 0 {
				text, tested = strings.ReplaceAll(text, "{"+name+"}", "{"+own[at]+"}"), true
			} else if !slices.Contains(p.names, name) {
				p.names = append(p.names, name)
			}
		}
		if !tested {
			return p, fault.New(fault.Invalid, "table.checks", fieldChecks, "has %.100q, which names no column of its question", text).
				WithRemedy("name one, like '{%s} is not empty', or select rows with when", shownName(own[0]))
		}
		p.conditions = append(p.conditions, text)
	}
	return p, nil
}

// withCells returns the prompt for a question and the cells with the names of the checks.
func (p *parsedChecks) withCells(question string, cells []string) string {
	values := map[string]string{}
	for i, name := range p.names {
		values[name] = cells[i]
	}
	return joinCells(question, values)
}

func joinCells(question string, values map[string]string) string {
	if len(values) == 0 || question == "" {
		return question
	}
	b, _ := json.Marshal(values) // It has only texts, and its keys are sorted.
	return question + cellsMark + string(b)
}

// QuestionOf returns what the model reads of a prompt.
func QuestionOf(prompt string) string {
	question, _, _ := strings.Cut(prompt, cellsMark)
	return question
}

// checksOf returns the checks of the task for a prompt, or nil.
func (q *Questions) checksOf(ask int, prompt string) *task.Checks {
	a := &q.Asks[ask]
	if len(a.Checks) == 0 || ask >= len(q.parsed) {
		return nil
	}
	p := &q.parsed[ask].checks
	checks := &task.Checks{Conditions: p.conditions, Values: map[string]string{}}
	if a.Schema == nil {
		checks.Answer = a.Columns[0].Name
	}
	for _, name := range p.names {
		checks.Values[name] = ""
	}
	if _, cells, found := strings.Cut(prompt, cellsMark); found {
		_ = json.Unmarshal([]byte(cells), &checks.Values) // joinCells wrote it.
	}
	return checks
}

// TakesImports reports whether an answer from elsewhere can stand for one of the model. Such an
// answer has not been checked, and has no confidence.
func (a *Ask) TakesImports() bool { return len(a.Checks) == 0 && len(a.Confidence) == 0 }
