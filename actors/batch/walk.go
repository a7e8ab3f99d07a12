package batch

import (
	"context"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// rowFunc gets a row of the table with its cells.
type rowFunc func(row tablefile.Row, r *plannedRow) error

// walk reads the open table, and calls f with each row that the content has.
func (x *answered) walk(f rowFunc) error {
	switch {
	case x.plan != nil:
		return x.walkPlan(f)
	case x.cells != nil:
		return x.walkCells(f)
	}
	return x.walkUnplanned(x.t.Source, f)
}

// eachRow calls f with the rows from a number on. A job needs only its plan for that. Any other
// batch reads its table from the start.
func (x *answered) eachRow(from uint64, f func(*plannedRow) error) error {
	if x.plan == nil {
		return x.eachTableRow(from, f)
	}
	in, err := x.b.o.openPlan(x.ctx, x.s.Header, x.plan, from)
	if err != nil {
		return err
	}
	defer in.file.Close()
	for {
		r, err := in.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(r)
		}
		if err != nil {
			return err
		}
	}
}

func (x *answered) eachTableRow(from uint64, f func(*plannedRow) error) error {
	own := *x
	cells, _, err := x.b.openCells(x.ctx, x.s.Header.Cells)
	if err != nil {
		return err
	}
	defer cells.file.Close()
	own.cells = cells
	if own.t, _, err = own.open(""); err != nil {
		return err
	}
	defer own.t.Close()
	return own.walkCells(func(_ tablefile.Row, r *plannedRow) error {
		if r.number < from {
			return context.Cause(x.ctx)
		}
		return f(r)
	})
}

// unasked returns a row without any question.
func (x *answered) unasked(number uint64, row tablefile.Row) *plannedRow {
	r := &plannedRow{number: number, cells: row.Cells, answers: make([]plannedCell, len(x.q.Asks))}
	for i := range r.answers {
		r.answers[i].line = -1
	}
	return r
}

// walkUnplanned is walk for a table that is not expanded yet.
func (x *answered) walkUnplanned(source *tablefile.Source, f rowFunc) error {
	for number, limit := uint64(1), uint64(x.s.Header.Table.Rows); limit == 0 || number <= limit; number++ {
		row, err := source.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = f(row, x.unasked(number, row))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// walkPlan is walk for a job. Rows outside a sample have no answers.
func (x *answered) walkPlan(f rowFunc) error {
	number := uint64(0)
	upTo := func(last uint64, planned *plannedRow) error {
		for number < last {
			row, err := x.t.Next()
			if errors.Is(err, io.EOF) {
				return errReadDifferently
			}
			if err != nil {
				return err
			}
			r := planned
			if number++; planned == nil || number < last {
				r = x.unasked(number, row)
			}
			if err := f(row, r); err != nil {
				return err
			}
		}
		return nil
	}
	if err := x.eachRow(1, func(r *plannedRow) error { return upTo(r.number, r) }); err != nil {
		return err
	}
	return upTo(x.head.Rows, nil)
}

// walkCells is walk for a batch that is no job.
func (x *answered) walkCells(f rowFunc) error {
	number := uint64(0)
	each := func(row tablefile.Row, questions []string) (err error) {
		if number++; number > x.head.Rows {
			return errReadDifferently
		}
		r := x.unasked(number, row)
		for i, q := range questions {
			c := &r.answers[i]
			switch c.cell, err = x.cells.next(); {
			case err != nil:
				return fault.New(fault.Corrupt, "bulk.content", x.s.Header.Cells, "does not fit the table: %w", err)
			case c.refused && x.expandedEarlier():
				c.known = columns.Answer{Failure: earlierRefusal}
			case c.refused:
				c.known = columns.Answer{Failure: fault.Sentence(x.q.Validate(x.q.Spec(i, q)))}
			case c.line < 0:
				c.known.Skipped = true
			}
		}
		return f(row, r)
	}
	var err error
	if x.expandedEarlier() {
		err = x.walkEarlier(x.t.Source, each)
	} else {
		err = x.q.Walk(x.t.Source, x.s.Header.Table.Rows, each)
	}
	if err == nil && number < x.head.Rows {
		err = errReadDifferently
	}
	return err
}
