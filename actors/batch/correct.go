package batch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of corrections.
const (
	CorrectionsMax = 1000     // in one request
	valueMax       = 64 << 10 // bytes of one value
	examplesMax    = 10       // of one question; a new one replaces the oldest
	exampleMax     = 8 << 10  // bytes of the question and the answer of one
)

// Correction sets a cell of a job, or asks for it again. It applies to all cells with the same
// question.
type Correction struct {
	Row      uint64  `json:"row,omitempty" required:"false" minimum:"1" doc:"Number of the row. Without it, ask_again is for all rows."`
	Column   string  `json:"column" doc:"A column that a question fills."`
	Value    *string `json:"value,omitempty" required:"false" doc:"The right value. It has precedence over every model, also in later jobs."`
	Example  bool    `json:"example,omitempty" required:"false" doc:"Show the value to the model as an example. The other rows are asked again."`
	AskAgain bool    `json:"ask_again,omitempty" required:"false" doc:"Instead of value: forget the answer and its correction."`
}

// correctedCell is the question of a cell with what the corrections make of its answer.
type correctedCell struct {
	ask      int
	prompt   string
	question string // the prompt without the cells of checks
	answer   columns.Answer
	values   map[int]string // by the position of the column; nil: it is asked again
	example  bool
	key      string // of its last correction in the request
}

// Correct stores corrections. With start, it starts a run that brings the dependent cells up to
// date. It returns the newest run.
func (b *Batches) Correct(ctx context.Context, id string, corrections []Correction, start bool) (Item, error) {
	if n := len(corrections); n == 0 || n > CorrectionsMax {
		return Item{}, fault.New(fault.Invalid, "bulk.correct", "cells", "has %d entries: use 1 to %d", n, CorrectionsMax)
	}
	x, newest, err := b.openAnswered(ctx, id)
	if err != nil {
		return Item{}, err
	}
	defer x.close() //nolint:errcheck // It was only read.
	switch h := x.s.Header; {
	case h.Job == nil:
		return Item{}, fault.New(fault.Conflict, "bulk.correct", id,
			"the batch does not use the answer cache, so it cannot keep corrections").
			WithRemedy(`create it with "reuse": true in its table`)
	case h.Job.Plan == nil:
		return Item{}, fault.New(fault.Conflict, "bulk.correct", id, "the table has not been read yet").
			WithRemedy("try again when it has rows")
	}
	renew, err := x.renewedColumns(corrections, start)
	if err != nil {
		return Item{}, err
	}
	cells, err := x.correctedCells(corrections)
	if err != nil {
		return Item{}, err
	}
	cache, err := b.o.openCache(ctx, tenant.Of(id), x.s.Header, x.q)
	if err == nil {
		err = b.storeCorrections(ctx, cache, cells)
	}
	if err == nil && slices.ContainsFunc(corrections, func(c Correction) bool { return c.AskAgain }) {
		err = b.forgetAnswers(ctx, id, x.s.Header, cells)
	}
	if err == nil && start { // A run that another request starts from now on sees these corrections.
		newest, err = b.Newest(ctx, id)
	}
	if err != nil || !start {
		return newest, err
	}
	return b.nextRun(ctx, newest, "", Again{renew: renew})
}

// wholeColumn reports whether a change asks all rows of a column again.
func (c *Correction) wholeColumn() bool { return c.Row == 0 && c.AskAgain }

// renewedColumns returns the first column of each question that is asked again for all rows.
func (x *answered) renewedColumns(corrections []Correction, start bool) (names []string, err error) {
	for i, c := range corrections {
		if !c.wholeColumn() {
			continue
		}
		in, err := x.q.Find(nil, c.Column)
		if err != nil {
			return nil, withKey(err, fmt.Sprintf("cells[%d].column", i))
		}
		names = append(names, x.q.Asks[in.Ask].Columns[0].Name)
	}
	switch {
	case len(names) == 0:
		return nil, nil
	case !start:
		return nil, fault.New(fault.Invalid, "bulk.correct", "start", "is false, but a whole column is asked again: leave it out")
	}
	return names, x.b.o.admitEdit("asking a whole column again")
}

// correctedCells finds the question of each corrected cell.
func (x *answered) correctedCells(corrections []Correction) (cells []*correctedCell, err error) {
	for i, c := range corrections {
		key := fmt.Sprintf("cells[%d]", i)
		switch {
		case (c.Value != nil) == c.AskAgain || c.AskAgain && c.Example:
			return nil, fault.New(fault.Invalid, "bulk.correct", key, "needs either value or ask_again")
		case c.Value != nil && len(*c.Value) > valueMax:
			return nil, fault.New(fault.Invalid, "bulk.correct", key+".value", "has %d bytes; the limit is %d", len(*c.Value), valueMax)
		case c.wholeColumn():
			continue
		}
		in, err := x.q.Find(nil, c.Column)
		if err != nil {
			return nil, withKey(err, key+".column")
		}
		cell, err := x.questionOf(c.Row, in.Ask)
		if err != nil {
			return nil, withKey(err, key+".row")
		}
		same := func(o *correctedCell) bool { return o.ask == cell.ask && o.question == cell.question }
		if at := slices.IndexFunc(cells, same); at >= 0 {
			cell = cells[at]
		} else {
			cells = append(cells, cell)
		}
		if cell.key, cell.example = key, cell.example || c.Example; c.AskAgain {
			cell.values = nil
			continue
		}
		if cell.values == nil {
			cell.values = map[int]string{}
		}
		cell.values[in.Column] = *c.Value
	}
	return cells, nil
}

// withKey names the field of the request in an Invalid fault.
func withKey(err error, key string) error {
	e, ok := errors.AsType[*fault.Error](err)
	if !ok || e.Kind != fault.Invalid {
		return err
	}
	named := *e
	named.Key = key
	return &named
}

// questionOf returns the prompt and the answer of a cell.
func (x *answered) questionOf(number uint64, ask int) (*correctedCell, error) {
	var row *plannedRow
	err := x.eachRow(number, func(r *plannedRow) error {
		row = r
		return errPageFull
	})
	if err != nil && !errors.Is(err, errPageFull) {
		return nil, err
	}
	if row == nil || row.number != number {
		return nil, fault.New(fault.Invalid, "bulk.correct", "", "is %d, which is no row of the job", number)
	}
	answers, err := x.answersOf([]*plannedRow{row})
	if err != nil {
		return nil, err
	}
	text, instead, pending := x.promptOf(x.plan.Inputs[ask], ask, row, answers[0])
	if pending != nil {
		return nil, fault.New(fault.Conflict, "bulk.correct", "", "the cell in row %d needs an answer that is still pending", number).
			WithRemedy("wait for the column %q", x.q.Asks[pending.Ask].Columns[pending.Column].Name)
	}
	if text == "" {
		why := instead.Failure
		if instead.Skipped {
			why = "its inputs are empty, or its condition is false"
		}
		return nil, fault.New(fault.Invalid, "bulk.correct", "", "is %d, where the cell has no question: %s", number, why).
			WithRemedy("correct the cells that it depends on")
	}
	return &correctedCell{ask: ask, prompt: text, question: columns.QuestionOf(text), answer: answers[0][ask]}, nil
}

// storeCorrections checks all corrections, and then writes them.
func (b *Batches) storeCorrections(ctx context.Context, cache *jobCache, cells []*correctedCell) error {
	var ids []string
	for _, c := range cells {
		ids = append(ids, cache.correctionID(c.ask, c.prompt))
	}
	earlier, err := cache.Get(ctx, ids)
	if err != nil {
		return err
	}
	entries, byAsk, size := make([]*answercache.Entry, len(cells)), map[int][]int{}, 0
	for i, c := range cells {
		if byAsk[c.ask] = append(byAsk[c.ask], i); c.values == nil {
			ids, entries = append(ids, cache.answerID(c.ask, cache.model(c.ask), c.prompt)), append(entries, nil)
			continue
		}
		var replaced []string
		if earlier[i] != nil { // The run that shows it may not have begun.
			c.answer, replaced = cachedAnswer(earlier[i]), earlier[i].Replaced
		} else if !c.answer.Corrected {
			replaced = cache.valueHashes(c.ask, c.answer)
		}
		text, err := c.text(&cache.q.Asks[c.ask])
		if err != nil {
			return err
		}
		entries[i], size = &answercache.Entry{Text: text, Permanent: true, Replaced: replaced}, size+len(text)
	}
	if err := b.o.reserve(ctx, size); err != nil {
		return err
	}
	for ask, at := range byAsk { // The list comes first, because corrections are looked up only if it exists.
		err := cache.Update(ctx, []string{cache.examplesID(ask)}, func(_ int, old *answercache.Entry) *answercache.Entry {
			examples := examplesOf(old)
			for _, i := range at {
				examples = cells[i].changeExamples(examples, entries[i])
			}
			text, _ := json.Marshal(examples) // It has only texts.
			if old == nil && !slices.ContainsFunc(at, func(i int) bool { return entries[i] != nil }) || old != nil &&
				old.Text == string(text) {
				return old
			}
			return &answercache.Entry{Text: string(text), Permanent: true}
		})
		if err != nil {
			return err
		}
	}
	return cache.Update(ctx, ids, func(i int, _ *answercache.Entry) *answercache.Entry { return entries[i] })
}

// forgetAnswers deletes the answers that the next run would find for cells that are asked again.
// That run uses the examples as they are now, which are part of the id of an answer.
func (b *Batches) forgetAnswers(ctx context.Context, id string, h *Header, cells []*correctedCell) error {
	next := &Header{Table: h.Table, Job: &Job{ID: h.Job.ID, Renewed: h.Job.Renewed}}
	q, err := next.questions()
	if err != nil {
		return err
	}
	cache, err := b.o.openCache(ctx, tenant.Of(id), next, q)
	if err != nil {
		return err
	}
	var ids []string
	var entries []*answercache.Entry
	for _, c := range cells {
		if c.values != nil {
			continue
		}
		ids, entries = append(ids, cache.answerID(c.ask, cache.model(c.ask), c.prompt)), append(entries, nil)
		if q.Asks[c.ask].Accuracy > 0 {
			entries[len(entries)-1] = &answercache.Entry{Job: h.Job.ID} // See isAskAgain.
		}
	}
	return cache.Update(ctx, ids, func(i int, _ *answercache.Entry) *answercache.Entry { return entries[i] })
}

// text returns the corrected answer.
func (c *correctedCell) text(a *columns.Ask) (string, error) {
	if a.Computed { // Its last column says who decided.
		c.values[len(a.Columns)-1] = columns.ByPerson
	}
	text, err := a.Join(c.answer, c.values)
	switch {
	case err != nil:
		return "", withKey(err, c.key+".value")
	case c.example && !a.TakesExamples():
		return "", fault.New(fault.Invalid, "bulk.correct", c.key+".example",
			"is true, but a question with steps or a collection cannot have examples")
	case c.example && len(c.question)+len(text) > exampleMax:
		return "", fault.New(fault.Invalid, "bulk.correct", c.key+".example",
			"is true, but the question and its answer have more than %d bytes",
			exampleMax).WithRemedy("choose a shorter row")
	}
	return text, nil
}

// changeExamples adds, changes or removes the example of this cell.
func (c *correctedCell) changeExamples(examples []columns.Example, e *answercache.Entry) []columns.Example {
	switch at := slices.IndexFunc(examples, func(x columns.Example) bool { return x.Question == c.question }); {
	case at >= 0 && (e == nil || len(c.question)+len(e.Text) > exampleMax):
		return slices.Delete(examples, at, at+1)
	case at >= 0:
		examples[at].Answer = e.Text
	case e != nil && c.example:
		examples = append(examples, columns.Example{Question: c.question, Answer: e.Text})
	}
	return examples[max(0, len(examples)-examplesMax):]
}
