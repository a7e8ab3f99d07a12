// Package columns turns the rows of a table into questions to a model, and the answers into new columns.
//
//	table ──► Walk: the questions of each row ──► who asks them: a batch, of a command or of a node
//	                                                  │
//	table ──► Writer: the row, with its answers ◄─────┘
//
// Its one decision: what a question, a schema and an answer mean for the cells of a row. Reading and writing formats is left to actors/format/tablefile, asking to its users.
package columns

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Ask is one question for each row. It fills one column with the answer, or several with the fields of an answer in JSON.
type Ask struct {
	Question string            // {Name} stands for the cell in that column, {{ and }} for braces
	Columns  []tablefile.Added // that the answer fills
	Schema   json.RawMessage   // of an answer in JSON; nil: the answer is a text

	Declared string     // the text that ParseColumns has read, if any
	When     string     // condition on the cells of the row; "": always
	Checks   []string   // conditions on the answer and the cells of the row
	Model    string     // "": that of the Questions
	System   string     // "": that of the Questions
	Steps    task.Steps // follow the question; the last answer fills the columns
	Examples []Example  // precede the question
	Parameters

	Confidence task.Choices // see AddConfidence

	Format json.RawMessage // response_format of an answer that fills one column as it is

	Collection string // whose documents answer the question; "": none

	Accuracy       float64 // share of the cells that must agree with the model; 0: it answers all
	FirstModel     string  // with Accuracy; "": a classifier predicts the other cells
	EmbeddingModel string  // of that classifier; "": that of the job

	Computed bool // A procedure fills the columns, and the model never gets the question.
}

// Example is a question with the answer that a person wrote.
type Example struct {
	Question string `json:"question"`
	Answer   string `json:"answer"`
}

var numberRange = regexp.MustCompile(`^(-?\d+)\s*-\s*(-?\d+)$`)

// property is a column in a schema.
type property struct {
	name   string
	schema map[string]any
}

// ParseColumns reads "category: billing|technical|other; urgency: 1-5; note". After the colon are the possible values, a range of integers, text, number, integer,
// boolean or date, or a description.
func ParseColumns(text string) ([]tablefile.Added, json.RawMessage, error) {
	var all []property
	for item := range strings.SplitSeq(text, ";") {
		if strings.TrimSpace(item) == "" {
			continue
		}
		name, values, _ := strings.Cut(item, ":")
		name, values = strings.TrimSpace(name), strings.TrimSpace(values)
		if name == "" {
			return nil, nil, fault.New(fault.Invalid, "table.columns", fieldColumns, "has a column without a name: %.100q", item).WithRemedy("write it like 'category: billing|technical|other; urgency: 1-5'")
		}
		if len(all) == addedMax {
			return nil, nil, tooManyColumns(fieldColumns)
		}
		all = append(all, property{name, schemaOf(values)})
	}
	if len(all) == 0 {
		return nil, nil, fault.New(fault.Invalid, "table.columns", fieldColumns, "names no column").WithRemedy("write it like 'category: billing|technical|other; urgency: 1-5'")
	}
	var b bytes.Buffer // by hand, as the order of the columns counts for the model
	b.WriteString(`{"type":"object","properties":{`)
	names := make([]string, len(all))
	added := make([]tablefile.Added, len(all))
	for i, p := range all {
		names[i] = p.name
		added[i] = columnOf(p.name, p.schema, nil)
		field, err := json.Marshal(map[string]any{p.name: p.schema})
		if err != nil {
			return nil, nil, err
		}
		if i > 0 {
			b.WriteByte(',')
		}
		b.Write(field[1 : len(field)-1])
	}
	required, err := json.Marshal(names)
	fmt.Fprintf(&b, `},"required":%s,"additionalProperties":false}`, required)
	return added, b.Bytes(), err
}

// addedMax bounds the columns that one answer fills. The schema of a task has room for fewer.
const addedMax = 4096

func tooManyColumns(field string) error {
	return fault.New(fault.Invalid, "table.columns", field, "names more than %d columns, which is the limit", addedMax).
		WithRemedy("ask for fewer columns")
}

func schemaOf(values string) map[string]any {
	switch v := strings.ToLower(values); v {
	case "", "text":
		return map[string]any{"type": "string"}
	case "number", "integer", "boolean":
		return map[string]any{"type": v}
	case "date":
		return map[string]any{"type": "string", "format": "date"}
	}
	if m := numberRange.FindStringSubmatch(values); m != nil {
		low, errLow := strconv.Atoi(m[1])
		high, errHigh := strconv.Atoi(m[2])
		if errLow == nil && errHigh == nil && low <= high {
			return map[string]any{"type": "integer", "minimum": low, "maximum": high}
		}
	}
	if choices := parse.SplitChoices(values); len(choices) > 1 {
		for i := range choices {
			choices[i] = strings.TrimSpace(choices[i])
		}
		return map[string]any{"type": "string", "enum": choices}
	}
	return map[string]any{"type": "string", "description": values}
}

// ReadSchema returns the columns of a JSON schema of an object, in its order.
func ReadSchema(schema []byte) ([]tablefile.Added, error) {
	var added []tablefile.Added
	properties, err := topProperties(schema)
	root := decoded(schema)
	for name, value := range textio.Members(properties) {
		if err := json.Unmarshal(value, &struct{}{}); err != nil {
			return nil, fault.New(fault.Invalid, "table.schema", fieldSchema, "property %.100s is not a JSON schema: %w", name, err)
		}
		if len(added) == addedMax {
			return nil, tooManyColumns(fieldSchema)
		}
		added = append(added, columnOf(name, decoded(value), root))
	}
	if err != nil || len(added) == 0 {
		return nil, fault.New(fault.Invalid, "table.schema", fieldSchema, "is not a JSON schema of an object with properties").WithRemedy(`begin with {"type":"object","properties":{…}}`)
	}
	return added, nil
}

// template is a question whose columns are known.
type template struct {
	parse.Placeholders
	places []int // of the cells; -1: the column did not come yet
}

// parseTemplate splits a question into texts and names.
func parseTemplate(question string) (t template, err error) {
	if len(question) > task.PromptMax {
		return t, fault.New(fault.Invalid, "table.ask", fieldQuestion, "has %d bytes; the limit is %d", len(question), task.PromptMax).
			WithRemedy("shorten the question")
	}
	t.Placeholders, err = parse.ReadPlaceholders(question, "table.ask", fieldQuestion)
	for range t.Names {
		t.places = append(t.places, -1)
	}
	return t, err
}

// bind finds the columns that were missing so far.
func (t *template) bind(columns *tablefile.Index) {
	for i, n := range t.Names {
		if t.places[i] < 0 {
			t.places[i] = columns.Find(n)
		}
	}
}

// namesShown bounds the columns that an error lists.
const namesShown = 50

// UnknownError is the cause of an error about a name that no column has.
type UnknownError struct {
	text    string
	Nearest string // the column with the most similar name; "" if none is similar
}

func (e *UnknownError) Error() string { return e.text }

// unknown is the error of a name that no column has. hint is tablefile.Source.Hint.
func unknown(name string, columns []string, hint string) *fault.Error {
	near := parse.Nearest(name, columns)
	err := &fault.Error{Kind: fault.Invalid, Op: "table.ask", Key: fieldQuestion,
		Err: &UnknownError{fmt.Sprintf("names the column %.100q, which the table does not have", name), near}}
	if near != "" {
		return err.WithRemedy("did you mean {%s}?", shownName(near))
	}
	var names, remedies []string
	for _, c := range columns[:min(len(columns), namesShown)] {
		names = append(names, shownName(c))
	}
	if len(columns) > namesShown {
		names = append(names, fmt.Sprintf("and %d more", len(columns)-namesShown))
	}
	if len(names) > 0 {
		remedies = append(remedies, "use one of: "+strings.Join(names, ", "))
	}
	if hint != "" {
		remedies = append(remedies, hint)
	}
	return err.WithRemedy("%s", cmp.Or(strings.Join(remedies, "; "), "use a table that has columns"))
}

// shownName returns the name of a column on one line, and without control characters.
func shownName(name string) string {
	words := strings.FieldsFunc(fmt.Sprintf("%.150s", name), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	return strings.Join(words, " ")
}

// rowQuestionsMax bounds all questions about one row together, in bytes.
const rowQuestionsMax = 16 << 20

// Walk passes these in place of a question that is too long to be built. Questions.Validate refuses
// them. They are not valid UTF-8, so no real question equals them.
const (
	questionTooLong = "\xffquestion"
	rowTooLong      = "\xffrow"
)

// fill returns the question for a row, or "" if all cells that it names are empty. left is the
// number of bytes that the questions about the row may still have.
func (t *template) fill(cells []string, left int) string {
	cell := func(i int) string {
		if at := t.places[i]; at >= 0 && at < len(cells) {
			return cells[at]
		}
		return ""
	}
	size := 0
	for i, text := range t.Texts {
		if size += len(text); i < len(t.Names) {
			size += len(cell(i))
		}
	}
	switch {
	case size > task.PromptMax:
		return questionTooLong
	case size > left:
		return rowTooLong
	}
	return t.Fill(cell)
}

// values splits an answer into the values of the columns.
func (a *Ask) values(answer string) ([]string, error) {
	if a.Schema == nil {
		return []string{strings.TrimSpace(answer)}, nil
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(answer), &fields); err != nil {
		return nil, fmt.Errorf("the answer is not a JSON object: %.100q", answer)
	}
	all := make([]string, len(a.Columns))
	for i, c := range a.Columns {
		v := fields[c.Name]
		if len(v) == 0 || string(v) == "null" {
			continue
		}
		if err := json.Unmarshal(v, &all[i]); err != nil { // not a text
			all[i] = string(v)
		}
	}
	return all, nil
}
