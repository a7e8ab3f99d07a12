package batch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Table is what a batch asks about the rows of a table, as its client says it.
type Table struct {
	Questions []Question `json:"questions,omitzero" required:"false" doc:"What is asked about each row."`
	Model     string     `json:"model,omitempty" required:"false" doc:"Default: the default model."`
	System    string     `json:"system,omitempty" required:"false" doc:"System message of each question."`
	Rows      int        `json:"rows,omitempty" required:"false" minimum:"0" doc:"Ask only about the first rows that have a question, as a preview. 0: all."`
	Sheet     string     `json:"sheet,omitempty" required:"false" doc:"Sheet of a workbook. Default: the first visible one with text."`
	Encoding  string     `json:"encoding,omitempty" required:"false" doc:"Character set of a text file, like gb18030. Default: it is detected."`
	HeaderRow int        `json:"header_row,omitempty" required:"false" minimum:"0" doc:"Row with the column names, from 1. Default: a guess."`
	NoHeader  bool       `json:"no_header,omitempty" required:"false" doc:"The first row is data. The columns are column_1, column_2 and so on."`
	columns.Parameters

	Reuse  bool   `json:"reuse,omitempty" required:"false" doc:"Use the answer cache: a question that was answered before is not asked."`
	Fresh  bool   `json:"fresh,omitempty" required:"false" doc:"Ask every question again, and replace its answer in the cache."`
	Cache  string `json:"cache,omitempty" required:"false" maxLength:"255" doc:"Name of a separate part of the tenant's cache."`
	Sample int    `json:"sample,omitempty" required:"false" minimum:"0" maximum:"10000" doc:"Ask only about so many rows from all over the table, with different questions."`

	RowNumbers []uint64 `json:"row_numbers,omitempty" required:"false" maxItems:"10000" doc:"Ask only about these rows, counted from 1."`

	Confidence bool `json:"confidence,omitempty" required:"false" doc:"Add a column NAME_confidence for each column with choices."`

	Evaluate *KnownAnswers `json:"evaluate,omitempty" required:"false" doc:"Ask about the rows with known answers, to score the job."`

	Accuracy       float64 `json:"accuracy,omitempty" required:"false" doc:"Ask less: this share of the cells agrees with the model."`
	FirstModel     string  `json:"first_model,omitempty" required:"false" doc:"With accuracy: a cheaper model instead of a classifier."`
	EmbeddingModel string  `json:"embedding_model,omitempty" required:"false" doc:"Default: the embedding model that is served."`

	MergeSimilar []string `json:"merge_similar,omitempty" required:"false" doc:"Columns whose different spellings are grouped."`
	Match        *Match   `json:"match,omitempty" required:"false" doc:"Find the counterpart of each row in a second table."`
}

// Question is asked about each row. Its answer fills one column, or those of Columns or Schema.
type Question struct {
	Question string          `json:"question" doc:"{Name} stands for the cell in that column, which another question may fill; {{ and }} are braces."`
	Column   string          `json:"column,omitempty" required:"false" doc:"Column that gets the answer."`
	Columns  string          `json:"columns,omitempty" required:"false" doc:"Columns that one answer fills, like 'topic: billing|other; urgency: 1-5', instead of column."`
	Schema   json.RawMessage `json:"schema,omitempty" required:"false" doc:"JSON schema of an object, whose properties are columns, instead of column."`

	When   string     `json:"when,omitempty" required:"false" doc:"Ask only where this is true, like '{topic} = billing|refund and {amount} > 100'."`
	Checks []string   `json:"checks,omitempty" required:"false" doc:"Conditions that an answer must meet, like '{age} between 0 and 120'."`
	Model  string     `json:"model,omitempty" required:"false" doc:"Instead of that of the table."`
	System string     `json:"system,omitempty" required:"false" doc:"Instead of that of the table."`
	Steps  task.Steps `json:"steps,omitempty" required:"false" doc:"Steps after the question, as in a task. The last answer fills the columns."`
	columns.Parameters

	Format json.RawMessage `json:"response_format,omitempty" required:"false" doc:"As in a task. The whole answer fills column."`

	Collection string `json:"collection,omitempty" required:"false" doc:"Answer from the documents of this collection, with sources."`

	Accuracy       float64 `json:"accuracy,omitempty" required:"false" doc:"Instead of that of the table. From 0.5 to below 1."`
	FirstModel     string  `json:"first_model,omitempty" required:"false" doc:"Instead of that of the table."`
	EmbeddingModel string  `json:"embedding_model,omitempty" required:"false" doc:"Instead of that of the table."`
}

// Limits of a Table.
const (
	questionsMax  = 100
	columnNameMax = 255 // bytes of a new column's name
	SampleMax     = 10_000
	cacheNameMax  = 255
)

// text is the same for equal tables.
func (t *Table) text() string {
	b, _ := json.Marshal(t) // plain data, and JSON that was read
	return string(b)
}

// needsJob reports whether the table has a field that only jobs know.
func (t *Table) needsJob() bool {
	if t.NeedsFlows() || t.HasRounds() || len(t.RowNumbers) > 0 {
		return true
	}
	return t.Reuse || t.Fresh || t.Cache != "" || t.Sample > 0 || slices.ContainsFunc(t.Questions, func(q Question) bool {
		return q.When != "" || q.Model != "" || q.System != "" || len(q.Steps) > 0 || !q.Empty() || q.Format != nil || q.Collection != ""
	})
}

// NeedsFlows reports whether the table has a field that nodes before member.LevelFlows do not know.
func (t *Table) NeedsFlows() bool {
	return t.Evaluate != nil || t.Confidence || slices.ContainsFunc(t.Questions, func(q Question) bool {
		when, _ := parse.ReadCondition(q.When, "when") // Table.questions reports the error.
		return len(q.Checks) > 0 || when.Extended
	})
}

// model returns the model of all questions, or "" if they differ.
func (t *Table) model() string {
	model := t.Model
	if t.asks() == len(t.Questions) { // Otherwise that model gets the questions about pairs.
		model = cmp.Or(t.Questions[0].Model, t.Model)
	}
	if slices.ContainsFunc(t.Questions, func(q Question) bool { return cmp.Or(q.Model, t.Model) != model }) {
		return ""
	}
	return model
}

// options returns how the file is read.
func (h *Header) options(q *columns.Questions) tablefile.Options {
	t, wanted := h.Table, q.Wanted()
	if h.Job == nil {
		wanted, _ = q.Names() // Table.questions has reported the error.
	}
	return tablefile.Options{Sheet: t.Sheet, Encoding: t.Encoding, HeaderRow: t.HeaderRow, NoHeader: t.NoHeader, Wanted: wanted}
}

// Parse checks the table and returns its questions, for a client that writes the answers itself.
func (t *Table) Parse() (*columns.Questions, error) { return t.questions() }

// questions reads what is asked. Errors name the fields of the request.
func (t *Table) questions() (*columns.Questions, error) {
	bad := func(key, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, "bulk.table", key, format, args...)
	}
	switch {
	case t.asks() == 0:
		return nil, bad("table.questions", "is empty").WithRemedy(`ask something about each row: [{"column":"country","question":"Country of {City}"}]`)
	case len(t.Questions) > questionsMax:
		return nil, bad("table.questions", "has %d questions; the limit is %d", len(t.Questions), questionsMax)
	case t.Rows < 0:
		return nil, bad("table.rows", "is %d: use 0 for all rows, or a positive number", t.Rows)
	case t.Sample < 0 || t.Sample > SampleMax:
		return nil, bad("table.sample", "is %d: use 0 for all rows, or up to %d", t.Sample, SampleMax)
	case t.Sample > 0 && t.Rows > 0:
		return nil, bad("table.sample", "is set together with rows").WithRemedy("use one of them")
	case len(t.RowNumbers) > SampleMax || slices.Contains(t.RowNumbers, 0):
		return nil, bad("table.row_numbers", "is invalid: use up to %d numbers of rows, counted from 1", SampleMax)
	case len(t.RowNumbers) > 0 && (t.Sample > 0 || t.Rows > 0 || t.Evaluate != nil):
		return nil, bad("table.row_numbers", "is set together with rows, sample or evaluate").WithRemedy("use one of them")
	case len(t.Cache) > cacheNameMax:
		return nil, bad("table.cache", "has %d bytes; the limit is %d", len(t.Cache), cacheNameMax)
	}
	at := func(ask int, field string) string { return fmt.Sprintf("table.questions[%d].%s", ask, field) }
	q := &columns.Questions{Model: t.Model, System: t.System, Parameters: t.Parameters, Key: at}
	names := map[string]bool{}
	for i, x := range t.Questions {
		a := columns.Ask{Question: x.Question, When: x.When, Model: x.Model, System: x.System, Steps: x.Steps, Parameters: x.Parameters}
		a.Collection = x.Collection
		a.Checks = x.Checks
		ways := 0
		for _, given := range []bool{x.Column != "", x.Columns != "", len(x.Schema) > 0} {
			if given {
				ways++
			}
		}
		var err error
		switch {
		case x.Question == "":
			err = bad(at(i, "question"), "is missing")
		case ways != 1:
			err = bad(at(i, "column"), "is missing, or there are several of column, columns and schema").WithRemedy("use one of them: it names the columns that the answer fills")
		case x.Column != "":
			a.Columns, a.Format = []tablefile.Added{{Name: x.Column}}, x.Format
		case x.Format != nil:
			err = bad(at(i, "response_format"), "is set together with columns or schema").WithRemedy("use it only with column")
		case x.Columns != "":
			a.Declared = x.Columns
			a.Columns, a.Schema, err = columns.ParseColumns(x.Columns)
		default:
			a.Schema = x.Schema
			a.Columns, err = columns.ReadSchema(x.Schema)
		}
		if err != nil {
			return nil, q.Named(i, err)
		}
		if t.Confidence {
			a.AddConfidence()
		}
		for _, c := range a.Columns {
			if c.Name == "" || len(c.Name) > columnNameMax {
				return nil, bad(at(i, "column"), "is %.40q: use a name with 1 to %d bytes", c.Name, columnNameMax)
			}
			if names[c.Name] {
				return nil, bad(at(i, "column"), "is %q, which another question fills, too", c.Name).WithRemedy("use another name")
			}
			names[c.Name] = true
		}
		q.Asks = append(q.Asks, a)
		if err := q.Spec(i, "x").Validate(); err != nil {
			return nil, err
		}
	}
	if t.Confidence && !slices.ContainsFunc(q.Asks, func(a columns.Ask) bool { return len(a.Confidence) > 0 }) {
		return nil, bad("table.confidence", "needs a column with choices, or a boolean").WithRemedy("add one, like 'topic: billing|other'")
	}
	if err := t.addMatching(q); err != nil {
		return nil, err
	}
	if err := t.setAccuracy(q); err != nil {
		return nil, err
	}
	if err := q.Parse(); err != nil {
		return q, err
	}
	for i := range q.Asks { // Only now do the tasks have their checks.
		if len(q.Asks[i].Checks) == 0 {
			continue
		}
		if err := q.Spec(i, "x").Validate(); err != nil {
			return q, q.Named(i, err)
		}
	}
	return q, t.Evaluate.check(t, q)
}

// The start of a table is checked before its batch is created, up to the first of these limits.
const (
	checkRows  = 1000
	checkBytes = 4 << 20 // of cells
)

// admitTable refuses a table while a node would not know one of its features.
func (o *Options) admitTable(h *Header) error {
	if len(h.Table.RowNumbers) > 0 {
		if err := o.admitEdit("a table with row_numbers"); err != nil {
			return err
		}
	}
	if o.Tables == nil {
		return nil
	}
	return o.Tables(h.Table, h.Job != nil)
}

// checkQuestions refuses questions that could only fail, whatever the table is.
func (o *Options) checkQuestions(ctx context.Context, h *Header) error {
	q, err := h.Table.questions()
	if err == nil {
		err = cmp.Or(q.CheckMistakes(), o.admitTable(h))
	}
	if err != nil || h.Job == nil { // Other batches check each line.
		return err
	}
	rules := o.Rules(ctx)
	for ask := 0; ask < len(q.Asks) && err == nil; ask++ {
		spec := q.Spec(ask, "x")
		if q.Asks[ask].Computed {
			spec = pairQuestions(h.Table).Spec(0, "x")
		}
		err = rules(spec)
	}
	return err
}

// checkTable refuses a table whose first rows cannot be read, and questions about columns that it
// does not have. The expansion finds what only later rows show, also before any question is asked.
// It sets h.Job if the table needs to be one.
func (b *Batches) checkTable(ctx context.Context, id string, h *Header) error {
	q, err := h.Table.questions()
	if err != nil {
		return err
	}
	job := cmp.Or(h.Job, &Job{ID: tenant.Bare(id), Run: 1})
	if h.Table.needsJob() {
		h.Job = job
	}
	if err := b.o.checkQuestions(ctx, h); err != nil {
		return err
	}
	if h.Table.HasRounds() && (job.Run == 1 || job.edited) { // Other runs may need neither of these models.
		if job.EmbeddingModel, err = b.o.checkHelpers(ctx, h.Table, q); err != nil {
			return err
		}
	}
	read := h.options(q)
	read.DetectMax, read.Wanted = previewDetect, q.Wanted()
	t, err := b.o.bind(ctx, h.InputFile, read, q, purpose{}, checkRows)
	if errors.Is(err, errUndecided) {
		return nil
	}
	if err != nil {
		return err
	}
	defer t.Close()
	if err := h.Table.checkDependent(q, t.graph); err != nil {
		return err
	}
	if h.Job == nil && t.graph.AnyDependent() {
		h.Job = job
		if err := b.o.checkQuestions(ctx, h); err != nil {
			return err
		}
	}
	for rows, size := 0, 0; rows < min(checkRows, cmp.Or(h.Table.Rows, checkRows)) && size < checkBytes; rows++ {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		size += cellBytes(row.Cells)
	}
	return t.checkOutput()
}

// checkOutput refuses what CSV cannot hold, because that fits into no format. The format is chosen
// with each download.
func (t *boundTable) checkOutput() error {
	return t.q.CheckOutput(t.Source, tablefile.Output{Format: tablefile.CSV, Columns: t.Columns()}, columns.Notes{})
}

// Preview is the start of a table.
type Preview struct {
	Format  string     `json:"format" enum:"csv,tsv,jsonl,json,xlsx,parquet"`
	Sheet   string     `json:"sheet,omitempty" required:"false" doc:"Of a workbook: the sheet with these rows."`
	Sheets  []string   `json:"sheets,omitempty" required:"false" doc:"Names of all sheets of a workbook."`
	Columns []string   `json:"columns"`
	Rows    [][]string `json:"rows" doc:"Cells as texts, in the order of the columns. Long cells are cut."`
	Notes   []string   `json:"notes,omitempty" required:"false" doc:"What was guessed about the file, and how to override it."`
}

// Limits of a Preview.
const (
	PreviewRows   = 20 // unless a client says how many
	PreviewMax    = 1000
	previewCell   = 1000     // characters
	previewBytes  = 2 << 20  // of cells; then it ends
	previewDetect = 16 << 20 // bytes that are searched for characters beyond ASCII
)

// Preview reads the first rows of a table in a file.
func (b *Batches) Preview(ctx context.Context, id string, rows int, read tablefile.Options) (*Preview, error) {
	if rows < 0 || rows > PreviewMax {
		return nil, fault.New(fault.Invalid, "bulk.preview", "rows", "is %d: use 0 to %d", rows, PreviewMax)
	}
	read.DetectMax = previewDetect
	t, _, err := b.o.openTable(ctx, id, read, purpose{})
	if err != nil {
		return nil, err
	}
	defer t.Close()
	p := &Preview{Format: t.Format, Sheet: t.Sheet, Sheets: t.Sheets, Rows: [][]string{}}
	for size := 0; len(p.Rows) < rows && size < previewBytes; {
		row, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, t.cause(err)
		}
		cells := make([]string, len(row.Cells))
		for i, c := range row.Cells {
			cells[i] = strings.Clone(cut(c, previewCell)) // A cell may share memory with long ones.
			size += len(cells[i])
		}
		size += len(t.Columns()) // Empty cells take memory, too.
		p.Rows = append(p.Rows, cells)
	}
	p.Columns, p.Notes = append([]string{}, t.Columns()...), t.Notes
	for i, cells := range p.Rows {
		p.Rows[i] = append(cells, make([]string, max(0, len(p.Columns)-len(cells)))...)
	}
	return p, nil
}

// cut shortens a text to so many characters.
func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	n := 0
	for i := range s {
		if n++; n > most {
			return s[:i] + "…"
		}
	}
	return s
}
