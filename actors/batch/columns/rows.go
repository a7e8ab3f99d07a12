package columns

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Questions are what is asked about each row of a table.
type Questions struct {
	Asks   []Ask
	Model  string // "": the default
	System string // message of each question
	Parameters

	Key func(ask int, field string) string `json:"-"` // names the question, columns or schema of an Ask in errors; nil: as it is

	places map[string]int // of the columns that Values has seen; all its calls are for one table
	placed int            // number of these columns
	parsed []parsedAsk    // see Parse
}

// Named gives the error of an Ask's field the name that a person knows the field by.
func (q *Questions) Named(ask int, err error) error {
	if e, ok := errors.AsType[*fault.Error](err); ok && q.Key != nil && slices.Contains(askFields, e.Key) {
		named := *e
		named.Key = q.Key(ask, e.Key)
		return &named
	}
	return err
}

// Fields of an Ask, as errors of this package name them.
const (
	fieldQuestion = "question"
	fieldColumns  = "columns"
	fieldSchema   = "schema"
	fieldWhen     = "when"
	fieldChecks   = "checks"
)

var askFields = []string{fieldQuestion, fieldColumns, fieldSchema, fieldWhen, fieldChecks}

// Names returns the columns that the questions name, or why one cannot be read.
func (q *Questions) Names() (names []string, err error) {
	all, err := q.templates()
	seen := map[string]bool{}
	for _, t := range all {
		for _, name := range t.Names {
			if !seen[name] {
				names, seen[name] = append(names, name), true
			}
		}
	}
	return names, err
}

// Added returns all columns that are filled.
func (q *Questions) Added() (all []tablefile.Added) {
	for _, a := range q.Asks {
		all = append(all, a.Columns...)
	}
	return all
}

// Spec is the task that asks a prompt.
func (q *Questions) Spec(ask int, prompt string) *task.Spec {
	a, question := &q.Asks[ask], QuestionOf(prompt)
	s := &task.Spec{Prompt: question, System: cmp.Or(a.System, q.System), Model: cmp.Or(a.Model, q.Model), Steps: a.Steps}
	s.Collection = a.Collection
	a.Apply(q.Apply(s))
	s.Checks, s.Confidence = q.checksOf(ask, prompt), a.Confidence
	if a.Schema != nil {
		format := json.RawMessage(`{"type":"json_schema","json_schema":{"name":"columns","strict":true,"schema":` + string(a.Schema) + `}}`)
		setFormat(s, format)
	} else if a.Format != nil {
		setFormat(s, a.Format)
	}
	if len(a.Examples) == 0 {
		return s
	}
	if s.System != "" {
		s.Messages = append(s.Messages, task.Message{Role: "system", Content: s.System})
	}
	for _, e := range a.Examples {
		s.Messages = append(s.Messages, task.Message{Role: "user", Content: e.Question}, task.Message{Role: "assistant", Content: e.Answer})
	}
	s.Prompt, s.System, s.Messages = "", "", append(s.Messages, task.Message{Role: "user", Content: question})
	return s
}

// setFormat demands a format of the answer that fills the columns, which is that of the last step.
func setFormat(s *task.Spec, format json.RawMessage) {
	last := len(s.Steps) - 1
	switch {
	case last < 0 || s.Steps[last].Text != "": // A plain step has no format of its own.
		s.Format = format
	case s.Steps[last].Prompt != "" || s.Steps[last].Map != nil || isFlow(s.Steps[last].Tool): // Other tools have none either.
		s.Steps = slices.Clone(s.Steps)
		s.Steps[last].Format = format
	}
}

// isFlow reports whether a model writes the output of a tool, as in a loop.
func isFlow(t task.Tool) bool {
	_, ok := t.(task.FlowTool)
	return ok
}

// PromptOf returns the prompt of a task that Spec has made.
func PromptOf(s *task.Spec) string {
	question := s.Prompt
	if n := len(s.Messages); n > 0 {
		question = s.Messages[n-1].Content
	}
	if s.Checks == nil {
		return question
	}
	return joinCells(question, s.Checks.Values)
}

func (q *Questions) templates() (all []template, err error) {
	all = make([]template, len(q.Asks))
	for i, a := range q.Asks {
		if all[i], err = parseTemplate(a.Question); err != nil {
			return nil, q.Named(i, err)
		}
	}
	return all, nil
}

// Validate checks the task of a question that Walk has passed.
func (q *Questions) Validate(spec *task.Spec) error {
	switch QuestionOf(PromptOf(spec)) {
	case questionTooLong:
		return fault.New(fault.TooLarge, "table.ask", "", "the question is too long with the cells of this row; the limit is %d bytes",
			task.PromptMax).WithRemedy("shorten the cells, or name fewer of them")
	case rowTooLong:
		return fault.New(fault.TooLarge, "table.ask", "", "the questions about this row are too long together; the limit is %d bytes",
			rowQuestionsMax).WithRemedy("shorten the cells, or ask fewer questions")
	}
	return spec.Validate()
}

// Walk calls f with each row and a question for each Ask, "" where nothing is asked. It ends after the first rows rows that have a question; 0: after all.
// Bind has checked the names, so a column that is missing comes in a later row.
func (q *Questions) Walk(source *tablefile.Source, rows int, f func(row tablefile.Row, questions []string) error) error {
	templates, err := q.templates()
	if err != nil {
		return err
	}
	var index tablefile.Index
	for with, width := 0, 0; rows == 0 || with < rows; {
		row, err := source.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if names := source.Columns(); len(names) > width {
			index.Extend(names)
			width = len(names)
			for i := range templates {
				templates[i].bind(&index)
			}
		}
		questions, left := make([]string, len(templates)), rowQuestionsMax
		for i := range templates {
			questions[i] = templates[i].fill(row.Cells, left)
			left -= len(questions[i])
		}
		if err := f(row, questions); err != nil {
			return err
		}
		if left < rowQuestionsMax {
			with++
		}
	}
	return nil
}

// Answer is what came of a question. The zero value is that of one that was not asked, or has no answer yet.
type Answer struct {
	Text     string
	Answered bool
	Failure  string // why there is no answer
	Warning  string // about Text
	Sources  string // of Text, for a question about a collection; see SourcesOf

	Incomplete bool // The Failure is an answer that was cut off or empty.
	Skipped    bool // Nothing was asked, because the condition is false or the cells are empty.
	Reused     bool // Text is from the cache, or from an equal question.
	Corrected  bool // A person wrote Text.
	Predicted  bool // Text is not from the model of the question.

	By string // who gave a predicted Text; see Author
}

// AnswerOf returns the Answer of a completed task. A text that is cut off or empty is a failure,
// because a cell must not look complete when it is not.
func AnswerOf(text, warning string, complete bool) Answer {
	switch {
	case strings.TrimSpace(text) == "":
		return Answer{Failure: cmp.Or(warning, "the answer is empty"), Incomplete: true}
	case !complete:
		reason := fmt.Sprintf("%s; the answer began with %.100q", cmp.Or(warning, "the answer was cut off"), text)
		return Answer{Failure: reason, Incomplete: true}
	}
	return Answer{Text: text, Answered: true, Warning: warning}
}

// SourcesOf lists the different places of citations.
func SourcesOf(citations []task.Citation) string {
	var places []string
	for _, c := range citations {
		if !slices.Contains(places, c.String()) {
			places = append(places, c.String())
		}
	}
	return strings.Join(places, "; ")
}

// Failure is a cell without an answer.
type Failure struct {
	Column string
	Reason string
}

// Values returns the values of the added columns of a row, with an Answer for each Ask. A column that is replaced keeps what it has where there is no answer.
func (q *Questions) Values(columns []string, row tablefile.Row, answers []Answer) (values []string, failures []Failure) {
	if q.places == nil {
		q.places = make(map[string]int, len(columns))
	}
	for ; q.placed < len(columns); q.placed++ {
		if _, ok := q.places[columns[q.placed]]; !ok {
			q.places[columns[q.placed]] = q.placed
		}
	}
	for i, a := range q.Asks {
		answer := answers[i]
		var all []string
		if answer.Answered {
			var err error
			if all, err = a.values(answer.Text); err != nil {
				answer.Failure = err.Error()
			}
		}
		for n, c := range a.Columns {
			v := ""
			if all != nil {
				v = all[n]
			} else if at, ok := q.places[c.Name]; ok && at < len(row.Cells) {
				v = row.Cells[at]
			}
			values = append(values, v)
		}
		if answer.Failure != "" {
			failures = append(failures, Failure{a.Columns[0].Name, answer.Failure})
		}
	}
	return values, failures
}

// Names of the columns with the reasons of a row's failures, and with the warnings of its answers.
const (
	ErrorsColumn   = "errors"
	WarningsColumn = "warnings"
)

// sourcesSuffix follows the first column of a question in the name of the column with its sources.
const sourcesSuffix = "_sources"

// Notes says whether a table gets the ErrorsColumn and the WarningsColumn.
type Notes struct{ Errors, Warnings bool }

// Writer writes the rows of a table with their answers.
type Writer struct {
	q      *Questions
	source *tablefile.Source
	out    tablefile.Writer
	notes  Notes
}

// NewWriter writes to w. columns are all that the rows of the source have.
func (q *Questions) NewWriter(
	w io.Writer, format string, source *tablefile.Source, columns []string, notes Notes, o tablefile.WriterOptions,
) (*Writer, error) {
	out, err := tablefile.Create(w, format, source, columns, q.addedWith(columns, notes), o)
	return &Writer{q, source, out, notes}, err
}

// CheckOutput refuses an output that could not be written with these notes. It fills in o.Added.
func (q *Questions) CheckOutput(source *tablefile.Source, o tablefile.Output, notes Notes) error {
	o.Added = q.addedWith(o.Columns, notes)
	return source.CheckOutput(o)
}

// addedWith returns the columns of the answers and of the notes.
func (q *Questions) addedWith(columns []string, notes Notes) []tablefile.Added {
	added := q.Added()
	add := func(base string) {
		name := base
		for n := 2; slices.Contains(columns, name) || slices.ContainsFunc(added, func(a tablefile.Added) bool { return a.Name == name }); n++ {
			name = fmt.Sprint(base, "_", n)
		}
		added = append(added, tablefile.Added{Name: name})
	}
	for i := range q.Asks {
		if a := &q.Asks[i]; a.Collection != "" {
			add(a.Columns[0].Name + sourcesSuffix)
		} else if a.Accuracy > 0 {
			add(a.Columns[0].Name + bySuffix)
		}
	}
	if notes.Errors {
		add(ErrorsColumn)
	}
	if notes.Warnings {
		add(WarningsColumn)
	}
	return added
}

// Write writes a row with an Answer for each Ask.
func (w *Writer) Write(row tablefile.Row, answers []Answer) error {
	return w.WriteWithNotes(row, answers, RowNotes{})
}

// RowNotes are an error and a warning about a row itself, such as a document that was not read.
type RowNotes struct{ Error, Warning string }

// WriteWithNotes is Write with notes that precede those of the answers.
func (w *Writer) WriteWithNotes(row tablefile.Row, answers []Answer, notes RowNotes) error {
	values, failures := w.q.Values(w.source.Columns(), row, answers)
	for i := range w.q.Asks {
		if w.q.Asks[i].Collection != "" {
			values = append(values, answers[i].Sources)
		} else if w.q.Asks[i].Accuracy > 0 {
			values = append(values, answers[i].Author())
		}
	}
	if w.notes.Errors {
		var reasons []string
		if notes.Error != "" {
			reasons = append(reasons, notes.Error)
		}
		for _, f := range failures {
			reasons = append(reasons, f.Column+": "+f.Reason)
		}
		values = append(values, strings.Join(reasons, "; "))
	}
	if w.notes.Warnings {
		var warnings []string
		if notes.Warning != "" {
			warnings = append(warnings, notes.Warning)
		}
		for i, a := range answers {
			if a.Warning != "" {
				warnings = append(warnings, w.q.Asks[i].Columns[0].Name+": "+a.Warning)
			}
		}
		values = append(values, strings.Join(warnings, "; "))
	}
	return w.out.Write(row, values)
}

// Close completes the file.
func (w *Writer) Close() error { return w.out.Close() }

// Wide tells whether a text has characters beyond ASCII.
func Wide(s string) bool { return strings.ContainsFunc(s, func(r rune) bool { return r >= 0x80 }) }
