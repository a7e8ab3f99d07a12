package batch

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Limits of a page of rows. A page that reaches pageBytes ends early.
const (
	RowsDefault = 100
	RowsMax     = 5000

	pageBytes = 4 << 20
)

// doubtfulBelow is the confidence below which an answer is doubtful.
const doubtfulBelow = 0.8

// States of a cell. A row has the first four, and StateAnswered if none of its cells has another
// one of those.
const (
	StateFailed    = "failed"
	StatePending   = "pending"
	StateWarning   = "warning"
	StateAnswered  = "answered"
	StateReused    = "reused"
	StateCorrected = "corrected"
	StateSkipped   = "skipped"
	StatePredicted = "predicted"
)

// RowStates are the states of a row, in the order of precedence.
var RowStates = []string{StateFailed, StatePending, StateWarning, StateAnswered}

// RowPage is a part of an uploaded table, or of the table of a batch with the answers so far.
type RowPage struct {
	Batch         string          `json:"batch,omitempty" required:"false" doc:"Id of the newest run of the job."`
	Status        string          `json:"status,omitempty" required:"false" doc:"Of that run. If validating, the rows are of the run before."`
	File          *FileForm       `json:"file,omitempty" required:"false" doc:"How an uploaded table is read."`
	Columns       []string        `json:"columns" doc:"Of the input."`
	AnswerColumns [][]string      `json:"answer_columns" doc:"For each question, the columns that it fills."`
	Total         uint64          `json:"total" doc:"Number of rows, without filters."`
	Matched       uint64          `json:"matched" doc:"Number of rows that match the filters."`
	Reading       bool            `json:"reading,omitempty" required:"false" doc:"The file is still being read, so total will grow."`
	Counts        *RowCounts      `json:"counts,omitempty" required:"false"`
	Summary       []ColumnSummary `json:"summary,omitempty" required:"false"`
	Rows          []Row           `json:"data"`
	Last          uint64          `json:"last" doc:"Number of the last row: after of the next page."`
	HasMore       bool            `json:"has_more" doc:"More rows follow."`
}

// Row is a row of the input with its answers.
type Row struct {
	Number  uint64    `json:"row" doc:"Position among the rows of data, from 1."`
	State   string    `json:"state" enum:"failed,pending,warning,answered"`
	Cells   []string  `json:"cells" doc:"In the order of columns."`
	Answers []RowCell `json:"answers" doc:"One for each question."`
}

// RowCell is the outcome of one question about one row.
type RowCell struct {
	State   string   `json:"state" enum:"failed,pending,warning,answered,reused,corrected,skipped,predicted"`
	By      string   `json:"by,omitempty" required:"false" doc:"With an accuracy: model, classifier, first_model or person."`
	Values  []string `json:"values,omitempty" required:"false" doc:"One for each column of the question, if there is an answer."`
	Text    string   `json:"text,omitempty" required:"false" doc:"The answer as JSON, if the question has columns or a schema."`
	Error   string   `json:"error,omitempty" required:"false"`
	Warning string   `json:"warning,omitempty" required:"false"`
	Sources string   `json:"sources,omitempty" required:"false" doc:"With a collection: titles, files and pages of the cited passages."`

	Doubtful bool   `json:"doubtful,omitempty" required:"false" doc:"The answer has a warning, or a confidence below 0.8."`
	Prompt   string `json:"prompt,omitempty" required:"false" doc:"With prompts: the question about this row."`
	Task     string `json:"task,omitempty" required:"false" doc:"With prompts: id of the task that asks it in this run, if any."`
}

var errPageFull = errors.New("the page is full")

// Rows returns a page of the table of a batch. For a job it shows the newest run.
func (b *Batches) Rows(ctx context.Context, id string, query RowQuery) (*RowPage, error) {
	if err := query.check(); err != nil {
		return nil, err
	}
	x, newest, err := b.openAnswered(ctx, id)
	if err != nil {
		return nil, err
	}
	defer x.close() //nolint:errcheck // It was only read.
	p := &pager{answered: x, query: query, page: &RowPage{Batch: newest.ID, Status: newest.State.Phase.Status(), Rows: []Row{},
		Columns: append([]string{}, x.head.Columns...), Total: x.planned, Matched: x.planned, Last: query.After}}
	if x.batches[0] != newest.ID && newest.State.Phase == InProgress { // The newest run is in a round.
		p.page.Status = Validating.Status()
	}
	for _, a := range x.q.Asks {
		var names []string
		for _, c := range a.Columns {
			names = append(names, c.Name)
		}
		p.page.AnswerColumns = append(p.page.AnswerColumns, names)
	}
	if x.s.Header.Cells == "" { // The table is not expanded yet.
		return p.page, nil
	}
	return p.page, p.fill()
}

// pager fills the RowPage of a batch.
type pager struct {
	*answered
	query RowQuery
	page  *RowPage

	chunk       []*plannedRow // whose answers are not read yet
	size, added int           // bytes of the rows in the chunk, and of those in the page
}

func (p *pager) fill() error {
	selection, err := p.query.selection(p.q, p.head.Columns)
	if err != nil {
		return err
	}
	if p.query.Counts {
		if p.page.Counts, err = p.countRows(); err != nil {
			return err
		}
	}
	if p.query.Summary {
		if p.page.Summary, err = p.summarize(); err != nil {
			return err
		}
	}
	if p.query.inOrder() && (p.plan != nil || p.query.Offset == 0) {
		err = p.eachRowFrom(p.query.After, p.query.Offset, p.add)
	} else {
		p.page.Matched, err = p.eachSelected(&p.query, selection, p.add)
	}
	if err == nil {
		err = p.flush()
	}
	if errors.Is(err, errPageFull) {
		p.page.HasMore, err = true, nil
	}
	return err
}

// eachRowFrom calls f with the rows after a number, except for the first skip of them.
func (x *answered) eachRowFrom(after, skip uint64, f func(*plannedRow) error) error {
	if x.planned == x.head.Rows { // The numbers have no gaps.
		return x.eachRow(after+skip+1, f)
	}
	return x.eachRow(after+1, func(r *plannedRow) error {
		if skip == 0 {
			return f(r)
		}
		skip--
		return nil
	})
}

// add takes the next row. It returns errPageFull if a row did not fit into the page.
func (p *pager) add(r *plannedRow) error {
	if len(p.chunk) >= min(contentRows, p.query.Limit-len(p.page.Rows)) || p.added+p.size >= pageBytes {
		if err := p.flush(); err != nil {
			return err
		}
	}
	if p.full() {
		return errPageFull
	}
	p.chunk, p.size = append(p.chunk, r), p.size+cellBytes(r.cells)
	for i := range r.answers {
		p.size += len(r.answers[i].known.Text)
	}
	return nil
}

func (p *pager) full() bool { return len(p.page.Rows) >= p.query.Limit || p.added >= pageBytes }

// flush reads the answers of the chunk, and adds its rows to the page.
func (p *pager) flush() error {
	answers, err := p.answersOf(p.chunk)
	if err != nil {
		return err
	}
	for i, r := range p.chunk {
		if p.full() {
			return errPageFull
		}
		row := p.rowOf(r, answers[i])
		if p.query.Prompts {
			if err := p.addPrompts(&row, r, answers[i]); err != nil {
				return err
			}
		}
		p.added += cellBytes(r.cells)
		for ask, a := range answers[i] {
			p.added += len(a.Text) + len(row.Answers[ask].Prompt)
		}
		p.page.Rows, p.page.Last = append(p.page.Rows, row), r.number
	}
	p.chunk, p.size = p.chunk[:0], 0
	return nil
}

func (x *answered) rowOf(r *plannedRow, answers []columns.Answer) Row {
	row := Row{Number: r.number, Cells: padded(r.cells, len(x.head.Columns))}
	worst := len(RowStates) - 1
	for i, a := range answers {
		c := rowCell(&x.q.Asks[i], a)
		if at := slices.Index(RowStates, c.State); at >= 0 {
			worst = min(worst, at)
		}
		row.Answers = append(row.Answers, c)
	}
	row.State = RowStates[worst]
	return row
}

// padded returns a copy of cells that has one for each column.
func padded(cells []string, width int) []string {
	all := make([]string, max(len(cells), width))
	copy(all, cells)
	return all
}

// rowCell shows an answer as the download has it.
func rowCell(ask *columns.Ask, a columns.Answer) RowCell {
	c := RowCell{Warning: a.Warning, Sources: a.Sources}
	if c.Values, a = ask.Split(a); a.Answered && ask.Schema != nil {
		c.Text = a.Text
	}
	c.State, c.Error = cellState(a), a.Failure
	if ask.Accuracy > 0 || a.Predicted {
		c.By = a.Author()
	}
	confidences := c.Values[min(len(c.Values), len(ask.Written())):]
	c.Doubtful = c.State == StateWarning || slices.ContainsFunc(confidences, func(text string) bool {
		confidence, err := strconv.ParseFloat(text, 64)
		return err == nil && confidence < doubtfulBelow
	})
	return c
}

func (x *answered) addPrompts(row *Row, r *plannedRow, answers []columns.Answer) error {
	inputs, err := x.inputs()
	if err != nil {
		return err
	}
	for ask, c := range r.answers {
		if c.line >= 0 && uint64(c.line) < x.reaches[c.batch] {
			row.Answers[ask].Task = tenant.Bare(LineID(x.batches[c.batch], uint64(c.line)))
		}
		if text, _, pending := x.promptOf(inputs[ask], ask, r, answers); pending == nil {
			row.Answers[ask].Prompt = columns.QuestionOf(text)
		}
	}
	return nil
}

// inputs returns the columns that each question names.
func (x *answered) inputs() ([][]columns.Input, error) {
	if x.plan != nil {
		return x.plan.Inputs, nil
	}
	graph, err := x.q.Bind(x.head.Columns, "")
	if err != nil {
		return nil, err
	}
	return graph.Inputs, nil
}

// promptOf returns the prompt of a cell, or what it has instead, or an input that is still pending.
func (x *answered) promptOf(inputs []columns.Input, ask int, r *plannedRow, answers []columns.Answer,
) (text string, instead columns.Answer, pending *columns.Input) {
	var values []columns.Value
	for _, in := range inputs {
		switch {
		case in.Ask < 0:
			values = append(values, r.value(x.q, in))
		case cellState(answers[in.Ask]) == StatePending:
			return "", instead, &in
		default:
			values = append(values, x.q.ValueOf(in, answers[in.Ask]))
		}
	}
	text, instead = x.q.Prompt(ask, values, new(int))
	return text, instead, nil
}

func cellState(a columns.Answer) string {
	switch {
	case a.Failure != "":
		return StateFailed
	case a.Skipped:
		return StateSkipped
	case !a.Answered:
		return StatePending
	case a.Corrected:
		return StateCorrected
	case a.Warning != "":
		return StateWarning
	case a.Predicted:
		return StatePredicted
	case a.Reused:
		return StateReused
	}
	return StateAnswered
}
