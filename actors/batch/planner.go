package batch

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The planner looks up the questions of so many rows together.
const (
	planRows  = 1024
	planBytes = 4 << 20 // of their cells and questions
)

// planner decides for each cell of a table whether it has an answer, or which line asks for it.
// Equal questions get one line.
type planner struct {
	*boundTable
	cache  *jobCache       // nil: the batch is no job
	sample map[uint64]bool // the rows that are planned; nil: all
	labels *labels         // of an evaluation
	seen   *seen
	rounds *rounds // nil: no procedure has run

	line   func(ask int, prompt string, line []byte) error // gets each line; prompt is "" while it depends on another line
	row    func(*plannedRow) error                         // gets each planned row, after its lines
	reused func(ask int, e *answercache.Entry)             // may be nil
	goOn   func() error                                    // is called for each row, and ends the planning with an error

	counts PlanCounts
	byAsk  []askCounts
	wide   bool // A cell or an answer has characters beyond ASCII.
}

// plannedRow is a row of a table with the outcome of each question.
type plannedRow struct {
	number  uint64 // from 1
	cells   []string
	answers []plannedCell
	used    int // bytes of its questions
}

// plannedCell is a line, or an answer that is known without one.
type plannedCell struct {
	cell
	known columns.Answer // if line < 0

	prompt string // that has no answer yet
	waits  bool   // An input has no answer yet, so the prompt is not known.
}

func (c *plannedCell) open() bool { return c.prompt != "" || c.waits }

// follow makes the planner use the results of the rounds, and number its lines after theirs.
func (p *planner) follow(r *rounds) {
	s := &r.state
	p.rounds, p.wide = r, r.wide
	p.counts.New, p.counts.Auxiliary, p.counts.AuxiliaryFailed = s.Total, s.Auxiliary.Lines, s.Auxiliary.Failed
}

// run plans the table, up to the first limit rows that have a question; 0: all.
func (p *planner) run(ctx context.Context, limit int) error {
	var chunk []*plannedRow
	for size, asking := 0, 0; limit == 0 || asking < limit; {
		row, err := p.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = p.goOn()
		}
		if err != nil {
			return err
		}
		p.counts.Rows++
		p.wide = p.wide || slices.ContainsFunc(row.Cells, columns.Wide)
		if p.sample != nil && !p.sample[p.counts.Rows] {
			continue
		}
		r := p.begin(p.counts.Rows, row)
		if slices.ContainsFunc(r.answers, func(c plannedCell) bool { return c.open() || c.known.Failure != "" }) {
			asking++
		}
		chunk, size = append(chunk, r), size+r.used+cellBytes(row.Cells)
		if len(chunk) == planRows || size >= planBytes {
			if err := p.finish(ctx, chunk); err != nil {
				return err
			}
			chunk, size = chunk[:0], 0
		}
	}
	return p.finish(ctx, chunk)
}

// cellBytes is the memory of cells, with their string headers.
func cellBytes(cells []string) (size int) {
	for _, c := range cells {
		size += 16 + len(c)
	}
	return size
}

// begin makes the prompts of the questions that need no other answer.
func (t *boundTable) begin(number uint64, row tablefile.Row) *plannedRow {
	r := &plannedRow{number: number, cells: row.Cells, answers: make([]plannedCell, len(t.q.Asks))}
	for _, ask := range t.graph.Order {
		r.answers[ask].line = -1
		t.resolve(r, ask)
	}
	return r
}

// resolve makes the prompt of a question, if its inputs are known.
func (t *boundTable) resolve(r *plannedRow, ask int) {
	c, inputs := &r.answers[ask], t.graph.Inputs[ask]
	if c.waits = slices.ContainsFunc(inputs, func(in columns.Input) bool { return in.Ask >= 0 && r.answers[in.Ask].open() }); c.waits {
		return
	}
	values := make([]columns.Value, len(inputs))
	for i, in := range inputs {
		values[i] = r.value(t.q, in)
	}
	c.prompt, c.known = prompt(t.q, ask, values, &r.used)
}

// prompt is Questions.Prompt, but a question that cannot be a task is a failure of its cell.
func prompt(q *columns.Questions, ask int, values []columns.Value, used *int) (string, columns.Answer) {
	text, instead := q.Prompt(ask, values, used)
	if text != "" {
		if err := q.Validate(q.Spec(ask, text)); err != nil {
			return "", columns.Answer{Failure: fault.Sentence(err)}
		}
	}
	return text, instead
}

// value returns an input that needs no line.
func (r *plannedRow) value(q *columns.Questions, in columns.Input) columns.Value {
	switch {
	case in.Ask >= 0:
		return q.ValueOf(in, r.answers[in.Ask].known)
	case in.Column < len(r.cells):
		return columns.Value{Text: r.cells[in.Column]}
	}
	return columns.Value{}
}

// finish takes what the cache has for some rows, and gives the other cells their lines.
func (p *planner) finish(ctx context.Context, rows []*plannedRow) error {
	if len(rows) == 0 {
		return nil
	}
	size := 0
	for _, ask := range p.graph.Order {
		for _, r := range rows {
			if before := r.used; r.answers[ask].waits {
				p.resolve(r, ask)
				if size += r.used - before; size > planBytes && r.answers[ask].prompt != "" { // The feeder makes it again.
					r.answers[ask].prompt, r.answers[ask].waits = "", true
				}
			}
		}
		if err := p.lookup(ctx, rows, ask); err != nil {
			return err
		}
	}
	for _, r := range rows {
		for _, ask := range p.graph.Order {
			if err := p.number(r, ask); err != nil {
				return err
			}
		}
		if err := p.row(r); err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) lookup(ctx context.Context, rows []*plannedRow, ask int) error {
	if p.cache == nil {
		return nil
	}
	var prompts []string
	at := map[string]int{}
	for _, r := range rows {
		if text := r.answers[ask].prompt; text != "" {
			if _, ok := at[text]; !ok {
				at[text], prompts = len(prompts), append(prompts, text)
			}
		}
	}
	found, err := p.cache.lookup(ctx, ask, prompts)
	if err != nil {
		return err
	}
	for _, r := range rows {
		c := &r.answers[ask]
		if c.prompt == "" {
			continue
		}
		if known, ok := p.known(ask, c.prompt, found[at[c.prompt]]); ok {
			c.prompt, c.known, p.wide = "", known, p.wide || columns.Wide(known.Text+known.Sources)
		}
	}
	return nil
}

// known returns the outcome of a prompt that needs no line. e is its entry in the cache, or nil.
// The order of precedence is a correction, a line of a round, a cached answer and a prediction.
func (p *planner) known(ask int, prompt string, e *answercache.Entry) (columns.Answer, bool) {
	if _, asked := p.rounds.lineOf(ask, prompt); asked && (e == nil || !e.Permanent) || isAskAgain(e) {
		return columns.Answer{}, false
	}
	if e != nil {
		if p.reused != nil {
			p.reused(ask, e)
		}
		return cachedAnswer(e), true
	}
	if a, ok := p.rounds.predicted(ask, prompt); ok {
		return a, true
	}
	return columns.Answer{Skipped: true}, p.q.Asks[ask].Computed
}

// number counts a cell, and gives it a line if it has no answer.
func (p *planner) number(r *plannedRow, ask int) error {
	c := &r.answers[ask]
	request, err := p.checkedRequest(r, ask)
	if err != nil {
		return err
	}
	if !c.known.Skipped {
		p.counts.Cells++
		p.byAsk[ask].cells++
	}
	switch {
	case c.known.Predicted:
		p.counts.Predicted++
		p.byAsk[ask].predicted++
	case c.known.Answered:
		p.counts.Reused++
	case c.known.Failure != "":
		p.counts.Refused++
	}
	if !c.open() {
		return nil
	}
	next, asked := p.rounds.lineOf(ask, c.prompt)
	if !asked {
		next = p.counts.New
	}
	sum := sha256.Sum256(request)
	line, known, err := p.seen.number([16]byte(sum[:16]), next)
	if c.line = int64(line); err != nil || known {
		p.counts.Same++
		return err
	}
	if p.byAsk[ask].lines++; asked {
		return nil
	}
	p.counts.New++
	id, err := json.Marshal(customID(r.number, &p.q.Asks[ask]))
	if err != nil {
		return err
	}
	return p.line(ask, c.prompt, fmt.Appendf(nil, `{"custom_id":%s,"method":"POST","url":%q,%s}`+"\n",
		textio.Escape(id), EndpointTasks, request))
}

// checkedRequest returns the request of an open cell. In a job, a cell fails if its request does
// not fit into a line. The lines of other batches are validated later.
func (p *planner) checkedRequest(r *plannedRow, ask int) ([]byte, error) {
	c := &r.answers[ask]
	if !c.open() {
		return nil, nil
	}
	request, err := p.request(r, ask)
	if request = textio.Escape(request); p.cache != nil && len(request) > task.RequestMax {
		c.prompt, c.waits = "", false
		c.known.Failure = fmt.Sprintf("the question has %d bytes as JSON; the limit is %d", len(request), task.RequestMax)
	}
	return request, err
}

// customID names the first cell that has a question. jobCache.askOf reads it.
func customID(row uint64, a *columns.Ask) string { return fmt.Sprintf("%d:%s", row, a.Columns[0].Name) }

// request returns the members of a line that say what it asks. The body of a dependent question has
// the text with its names, and "cell" has what the feeder needs to fill them in.
func (p *planner) request(r *plannedRow, ask int) ([]byte, error) {
	if !p.graph.Dependent(ask) {
		body, err := json.Marshal(p.q.Spec(ask, r.answers[ask].prompt))
		return append([]byte(`"body":`), body...), err
	}
	cell := dependentCell{Ask: ask}
	size := 0
	for _, in := range p.graph.Inputs[ask] {
		if in.Ask >= 0 && r.answers[in.Ask].line >= 0 {
			line := uint64(r.answers[in.Ask].line)
			cell.Inputs = append(cell.Inputs, dependentInput{Line: &line, Ask: in.Ask, Column: in.Column})
			continue
		}
		v := r.value(p.q, in)
		if size += len(v.Text); size > dependentBytes {
			v.Text, cell.TooLong = "", true
		}
		cell.Inputs = append(cell.Inputs, dependentInput{Text: v.Text, Failed: v.Failed})
	}
	body, err := json.Marshal(map[string]string{"prompt": p.q.Asks[ask].Question})
	inputs, errInputs := json.Marshal(cell)
	return fmt.Appendf(nil, `"body":%s,"cell":%s`, body, inputs), errors.Join(err, errInputs)
}
