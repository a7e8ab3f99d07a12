package batch

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// indexStates translates the states of rows. All other states of a cell are tableindex.Answered.
var indexStates = map[string]tableindex.State{StateAnswered: tableindex.Answered, StateWarning: tableindex.Warning,
	StatePending: tableindex.Pending, StateFailed: tableindex.Failed}

// knownSlotsBytes bounds the known answers that a builder remembers, because many repeat.
const knownSlotsBytes = 4 << 20

// batchHead is the head of the index of a batch. Only an Update of the index uses it.
type batchHead struct {
	ends    []Mark // by shard: the newest ended line that the index has
	retried bool   // The index has the lines of the batches that this one retries.
}

// jobID returns the qualified id that all runs of a job share, or else that of the batch.
func (h *Header) jobID(batch string) string {
	if h.Job == nil {
		return batch
	}
	return tenant.Beside(batch, h.Job.ID)
}

// withIndex calls f with the index of the table, which has the answers so far.
func (x *answered) withIndex(f func(*tableindex.Index) error) error {
	own := *x // The builder may outlive the request.
	version := fmt.Sprint(x.s.Header.Cells, " ", x.s.CreatedAt.UnixMicro())
	index, release, err := x.b.openIndex(x.s.Header.jobID(x.batches[0]), version, own.buildIndex)
	if err != nil {
		return err
	}
	defer release()
	err = index.Update(x.ctx, x.s.Phase.Final(), func(u tableindex.Updater) error { return x.update(u, index.Head().(*batchHead)) })
	if err != nil {
		return err
	}
	return f(index)
}

func (x *answered) buildIndex(ctx context.Context, index *tableindex.Index) (err error) {
	x.ctx = ctx
	if x.q, err = x.s.Header.questions(); err != nil {
		return err
	}
	index.SetHead(&batchHead{ends: make([]Mark, x.b.o.Router.Shards())})
	type knownKey struct {
		ask    int
		answer columns.Answer
	}
	known, knownBytes := map[knownKey]tableindex.Slot{}, 0
	row := tableindex.Row{Slots: make([]tableindex.Slot, len(x.q.Asks))}
	return x.eachRow(1, func(r *plannedRow) error {
		row.Number, row.Cells = r.number, r.cells
		for ask, c := range r.answers {
			if c.line >= 0 {
				row.Slots[ask] = tableindex.Slot{Line: x.indexLine(c.cell)}
				continue
			}
			slot, ok := known[knownKey{ask, c.known}]
			if !ok {
				detail, _ := json.Marshal(c.known) // It has only texts and flags.
				slot = tableindex.Slot{Line: -1, Detail: string(detail), Answer: indexAnswer(&x.q.Asks[ask], c.known)}
				if knownBytes += 3*len(detail) + 200; knownBytes > knownSlotsBytes {
					known, knownBytes = map[knownKey]tableindex.Slot{}, 0
				}
				known[knownKey{ask, c.known}] = slot
			}
			row.Slots[ask] = slot
		}
		if err := index.Add(&row); err != nil {
			return err
		}
		return context.Cause(ctx)
	})
}

// indexLine gives the lines of all of x.batches different numbers. lineCell is its inverse.
func (x *answered) indexLine(c cell) int64 { return c.line*int64(len(x.batches)) + int64(c.batch) }

func (x *answered) lineCell(n int64) cell {
	return cell{batch: int(n % int64(len(x.batches))), line: n / int64(len(x.batches))}
}

func indexAnswer(ask *columns.Ask, a columns.Answer) tableindex.Answer {
	c := rowCell(ask, a)
	status := tableindex.Status{State: indexStates[c.State], Doubtful: c.Doubtful, Corrected: c.State == StateCorrected}
	return tableindex.Answer{Status: status, Values: c.Values}
}

// plannedRowOf is the inverse of what buildIndex does with a row.
func (x *answered) plannedRowOf(r *tableindex.Row) (*plannedRow, error) {
	row := &plannedRow{number: r.Number, cells: r.Cells, answers: make([]plannedCell, len(r.Slots))}
	for i, slot := range r.Slots {
		c := &row.answers[i]
		if c.line = -1; slot.Line >= 0 {
			c.cell = x.lineCell(slot.Line)
		} else if err := json.Unmarshal([]byte(slot.Detail), &c.known); err != nil {
			return nil, err
		}
	}
	return row, nil
}

// update adds the answers that the index lacks. While the batch runs, these are the lines that it
// has counted since the last update, so each task is read once.
func (x *answered) update(u tableindex.Updater, head *batchHead) error {
	var cells []cell
	if final := x.s.Phase.Final(); final || !head.retried {
		for n := range u.Wanted() {
			if c := x.lineCell(n); final || c.batch > 0 {
				cells = append(cells, c)
			}
			if len(cells) == contentRows {
				if err := x.addAnswers(u, cells); err != nil {
					return err
				}
				cells = cells[:0]
			}
		}
		if err := x.addAnswers(u, cells); err != nil || final {
			return err
		}
		head.retried = true
	}
	for shard, last := range x.s.Ends {
		if err := x.addEnded(u, shard, &head.ends[shard], last); err != nil {
			return err
		}
	}
	return nil
}

// addEnded adds the lines of a shard that ended after from and up to last, and advances from.
func (x *answered) addEnded(u tableindex.Updater, shard int, from *Mark, last Mark) error {
	id := x.batches[0]
	for from.Micro < last.Micro || from.Micro == last.Micro && from.Number < last.Number {
		page, err := x.b.o.Router.Scan(x.ctx, shard, taskactor.IndexLineEnd, from.after(id), last.after(id), contentRows)
		if err != nil || len(page.Rows) == 0 {
			return err
		}
		var cells []cell
		next := last
		for _, row := range page.Rows {
			if _, ended, number, ok := taskactor.ParseLineEndKey(row.Key); ok { // The driver reports a damaged row.
				next, cells = Mark{ended.UnixMicro(), number}, append(cells, cell{line: int64(number)})
			}
		}
		if err := x.addAnswers(u, cells); err != nil {
			return err
		}
		*from = next
	}
	return nil
}

func (x *answered) addAnswers(u tableindex.Updater, cells []cell) error {
	var wanted []cell
	for _, c := range cells {
		if u.Wants(x.indexLine(c)) {
			wanted = append(wanted, c)
		}
	}
	found, err := x.load(wanted)
	for i := 0; i < len(wanted) && err == nil; i++ {
		n := x.indexLine(wanted[i])
		if a := indexAnswer(&x.q.Asks[u.Slot(n)], found[wanted[i]]); a.State != tableindex.Pending {
			err = u.Set(n, a)
		}
	}
	return err
}

// eachSelected calls f with the selected rows from the first one of the page on. It returns the
// number of all selected rows.
func (x *answered) eachSelected(query *RowQuery, selection tableindex.Query, f func(*plannedRow) error) (matched uint64, err error) {
	err = x.withIndex(func(index *tableindex.Index) error {
		view, err := index.View(x.ctx, selection)
		if matched = uint64(len(view)); err == nil {
			view, err = query.rest(index, view)
		}
		if err != nil {
			return err
		}
		return x.eachIndexed(index, view, f)
	})
	return matched, err
}

func (x *answered) eachIndexed(index *tableindex.Index, view tableindex.View, f func(*plannedRow) error) error {
	return index.Rows(view, func(r *tableindex.Row) error {
		row, err := x.plannedRowOf(r)
		if err != nil {
			return err
		}
		return f(row)
	})
}
