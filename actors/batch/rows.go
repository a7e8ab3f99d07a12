package batch

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of a page of rows. A page that reaches one of the last three ends early.
const (
	RowsDefault = 100
	RowsMax     = 5000

	pageBytes    = 4 << 20
	searchedRows = 20_000    // whose answers are read for a search
	filteredRows = 1_000_000 // whose state is tested
)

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

// RowQuery selects rows.
type RowQuery struct {
	After  uint64 // number of the row before the first one
	Limit  int
	State  string // of the row; "": any
	Search string // text in a cell, in any letter case
	Column string // limits Search to a column, or with Value selects equal cells
	Value  *string
	Counts bool
}

// RowPage is a part of the table of a batch, with the answers so far.
type RowPage struct {
	Batch         string     `json:"batch" doc:"Id of the newest run of the job."`
	Status        string     `json:"status" doc:"Of that run. While it is validating, the rows are those of the previous run."`
	Columns       []string   `json:"columns" doc:"Of the input."`
	AnswerColumns [][]string `json:"answer_columns" doc:"For each question, the columns that it fills."`
	Total         uint64     `json:"total" doc:"Number of rows, without filters."`
	Counts        *RowCounts `json:"counts,omitempty" required:"false"`
	Rows          []Row      `json:"data"`
	Last          uint64     `json:"last" doc:"Number of the last row that was examined: after of the next page."`
	HasMore       bool       `json:"has_more" doc:"More rows follow. With a filter, a page can be short or empty although more follow."`
}

// RowCounts counts all rows by their state.
type RowCounts struct {
	Answered uint64 `json:"answered"`
	Warning  uint64 `json:"warning"`
	Pending  uint64 `json:"pending"`
	Failed   uint64 `json:"failed"`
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
		Columns: append([]string{}, x.head.Columns...), Total: x.planned, Last: query.After}}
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

func (q *RowQuery) check() error {
	bad := func(name, format string, args ...any) error {
		return fault.New(fault.Invalid, "bulk.rows", name, format, args...)
	}
	switch {
	case q.Limit < 0 || q.Limit > RowsMax:
		return bad("limit", "is %d: use 0 to %d", q.Limit, RowsMax)
	case q.State != "" && !slices.Contains(RowStates, q.State):
		return bad("state", "is %.40q: use %s", q.State, strings.Join(RowStates, ", "))
	case q.Value != nil && q.Column == "":
		return bad("value", "needs the parameter column")
	case q.Column != "" && q.Value == nil && q.Search == "":
		return bad("column", "needs the parameter value or search")
	}
	return nil
}

// pager fills a RowPage.
type pager struct {
	*answered
	query  RowQuery
	page   *RowPage
	column columns.Input // that the query names
	states [][]byte      // of each batch: for each line, a position in RowStates plus 1, or 0 if it has not ended

	chunk          []*plannedRow // whose answers are not read yet
	size, searched int
	added          int // bytes of the rows in the page; size also has those of the chunk
}

func (p *pager) fill() (err error) {
	if p.query.Column != "" {
		if p.column, err = p.q.Find(p.head.Columns, p.query.Column); err != nil {
			return err
		}
	}
	if p.query.State != "" || p.query.Counts {
		if err := p.readStates(); err != nil {
			return err
		}
	}
	if p.query.Counts {
		if err := p.count(); err != nil {
			return err
		}
	}
	examined := 0
	err = p.eachRow(p.query.After+1, func(r *plannedRow) error {
		if len(p.chunk) >= min(contentRows, p.room()) {
			if err := p.flush(); err != nil {
				return err
			}
		}
		if examined++; p.full() || examined > filteredRows || p.searched >= searchedRows {
			return errPageFull
		}
		if p.page.Last = r.number; p.query.State == "" || p.query.State == p.stateOf(r) {
			p.chunk, p.size = append(p.chunk, r), p.size+cellBytes(r.cells)
		}
		return nil
	})
	if full := errors.Is(err, errPageFull); err == nil || full {
		p.page.HasMore = p.page.HasMore || full
		err = p.flush()
	}
	return err
}

func (p *pager) searching() bool { return p.query.Search != "" || p.query.Value != nil }

func (p *pager) full() bool { return len(p.page.Rows) >= p.query.Limit || p.size >= pageBytes }

// room is the number of rows whose answers may be read at once.
func (p *pager) room() int {
	if p.searching() && p.size < pageBytes/2 {
		return contentRows
	}
	if p.searching() {
		return 1
	}
	return p.query.Limit - len(p.page.Rows)
}

// flush reads the answers of the chunk, and adds the rows that match to the page.
func (p *pager) flush() error {
	answers, err := p.answersOf(p.chunk)
	if err != nil {
		return err
	}
	for i, r := range p.chunk {
		if len(p.page.Rows) == p.query.Limit || p.added >= pageBytes {
			p.page.Last, p.page.HasMore, p.chunk = p.chunk[i-1].number, true, nil
			return nil
		}
		row := p.rowOf(r, answers[i])
		if p.searching() {
			p.searched++
		}
		if !p.matches(&row) {
			p.size -= cellBytes(r.cells)
			continue
		}
		p.added += cellBytes(r.cells)
		for _, a := range answers[i] {
			p.size, p.added = p.size+len(a.Text), p.added+len(a.Text)
		}
		p.page.Rows = append(p.page.Rows, row)
	}
	p.chunk = p.chunk[:0]
	return nil
}

func (p *pager) rowOf(r *plannedRow, answers []columns.Answer) Row {
	row := Row{Number: r.number, Cells: make([]string, max(len(r.cells), len(p.head.Columns)))}
	copy(row.Cells, r.cells)
	worst := len(RowStates) - 1
	for i, a := range answers {
		c := RowCell{Warning: a.Warning, Sources: a.Sources}
		if c.Values, a = p.q.Asks[i].Split(a); a.Answered && p.q.Asks[i].Schema != nil {
			c.Text = a.Text
		}
		c.State, c.Error = cellState(a), a.Failure
		if p.q.Asks[i].Accuracy > 0 || a.Predicted {
			c.By = a.Author()
		}
		if at := slices.Index(RowStates, c.State); at >= 0 {
			worst = min(worst, at)
		}
		row.Answers = append(row.Answers, c)
	}
	row.State = RowStates[worst]
	return row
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

func (p *pager) matches(r *Row) bool {
	if !p.searching() {
		return true
	}
	texts := slices.Clone(r.Cells)
	for _, a := range r.Answers {
		texts = append(texts, a.Values...)
	}
	switch in := p.column; {
	case p.query.Column == "":
	case in.Ask < 0:
		texts = r.Cells[in.Column : in.Column+1]
	case r.Answers[in.Ask].Values == nil:
		texts = []string{""}
	default:
		texts = r.Answers[in.Ask].Values[in.Column : in.Column+1]
	}
	search := strings.ToLower(p.query.Search)
	return slices.ContainsFunc(texts, func(text string) bool {
		return (p.query.Value == nil || text == *p.query.Value) && strings.Contains(strings.ToLower(text), search)
	})
}

// readStates reads how the lines have ended from their index, which is much faster than their
// tasks.
func (p *pager) readStates() error {
	for i, id := range p.batches {
		states := make([]byte, p.reaches[i])
		err := p.b.o.eachEnded(p.ctx, id, func(line uint64, r taskactor.LineRow) {
			state := StateAnswered
			if r.Failed || r.Incomplete {
				state = StateFailed
			} else if r.Warned {
				state = StateWarning
			}
			if line < uint64(len(states)) {
				states[line] = byte(1 + slices.Index(RowStates, state))
			}
		})
		if p.states = append(p.states, states); err != nil {
			return err
		}
	}
	return nil
}

// stateOf returns the state of a row by p.states.
func (p *pager) stateOf(r *plannedRow) string {
	worst := len(RowStates) - 1
	for _, c := range r.answers {
		state := StatePending
		switch states := p.states[c.batch]; {
		case c.line < 0:
			state = cellState(c.known)
		case c.line < int64(len(states)) && states[c.line] > 0:
			state = RowStates[states[c.line]-1]
		case p.s.Phase.Final() || c.batch > 0:
			state = StateFailed
		}
		if at := slices.Index(RowStates, state); at >= 0 {
			worst = min(worst, at)
		}
	}
	return RowStates[worst]
}

func (p *pager) count() error {
	n := map[string]uint64{}
	err := p.eachRow(1, func(r *plannedRow) error {
		n[p.stateOf(r)]++
		return context.Cause(p.ctx)
	})
	p.page.Counts = &RowCounts{Answered: n[StateAnswered], Warning: n[StateWarning], Pending: n[StatePending], Failed: n[StateFailed]}
	return err
}
