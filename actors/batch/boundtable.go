package batch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// boundTable is an open table in which the columns of the questions have been found.
type boundTable struct {
	*openTable
	q     *columns.Questions
	graph *columns.Graph // Its Order is empty for a JSON file without rows.

	first *tablefile.Row // was read to find the columns, and next has not returned it yet
	empty bool
}

// errUndecided says that the rows so far lack a column which a later row may have.
var errUndecided = errors.New("the columns of the table are not known yet")

// bind opens a table for its questions. In JSON and without a header, any row may add a column, so
// such a table is read until it has all of them: for at most lookRows rows, if that is not 0.
func (o *Options) bind(ctx context.Context, id string, read tablefile.Options, q *columns.Questions, p purpose, lookRows int,
) (*boundTable, error) {
	opened, _, err := o.openTable(ctx, id, read, p)
	if err != nil {
		return nil, err
	}
	t := &boundTable{openTable: opened, q: q}
	rows, err := t.findColumns(ctx, t.IsJSON() || read.NoHeader, lookRows)
	if t.empty = rows == 0; err == nil && t.empty && t.IsJSON() {
		t.graph = &columns.Graph{}
	} else if err == nil {
		t.graph, err = q.Bind(t.Columns(), t.Hint)
	}
	if err != nil {
		return nil, errors.Join(t.cause(err), t.Close())
	}
	if rows <= 1 {
		return t, nil
	}
	if err := t.Close(); err != nil {
		return nil, err
	}
	t.first = nil
	t.openTable, _, err = o.openTable(ctx, id, read, p)
	return t, err
}

// findColumns reads the first row, or more if columns can grow. It returns how many it has read.
func (t *boundTable) findColumns(ctx context.Context, grow bool, lookRows int) (rows int, err error) {
	var index tablefile.Index
	for size, width := 0, -1; ctx.Err() == nil; {
		row, err := t.Next()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return rows, err
		}
		if rows++; rows == 1 {
			t.first = &row
		}
		if names := t.Columns(); len(names) > width {
			index.Extend(names)
			if width = len(names); !grow || t.q.InTable(&index) {
				return rows, nil
			}
		}
		if size += cellBytes(row.Cells); lookRows > 0 && (rows >= lookRows || size >= checkBytes) {
			if _, err := t.q.Bind(t.Columns(), t.Hint); err != nil {
				return rows, errUndecided
			}
			return rows, nil
		}
	}
	return rows, context.Cause(ctx)
}

// next returns the rows from the first one on.
func (t *boundTable) next() (tablefile.Row, error) {
	if first := t.first; first != nil {
		t.first = nil
		return *first, nil
	}
	if t.empty {
		return tablefile.Row{}, io.EOF
	}
	row, err := t.Next()
	if errors.Is(err, io.EOF) {
		return row, err
	}
	return row, t.cause(err)
}

// pickSample reads the table and chooses n rows with different questions. It takes the first row of
// the questions with the lowest hashes, so the rows are spread over the table and are the same in
// each run.
func (t *boundTable) pickSample(n int, goOn func() error) (map[uint64]bool, error) {
	type pick struct {
		hash [sha256.Size]byte
		row  uint64
	}
	var lowest []pick
	for number := uint64(1); ; number++ {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, goOn()); err != nil {
			return nil, err
		}
		var questions []byte
		for ask, c := range t.begin(number, row).answers {
			if c.prompt != "" {
				questions = fmt.Appendf(questions, "%d %d %s", ask, len(c.prompt), c.prompt)
			}
		}
		next := pick{sha256.Sum256(questions), number}
		at, same := slices.BinarySearchFunc(lowest, next, func(a, b pick) int { return bytes.Compare(a.hash[:], b.hash[:]) })
		if len(questions) > 0 && !same && at < n {
			lowest = slices.Insert(lowest[:min(len(lowest), n-1)], at, next)
		}
	}
	rows := make(map[uint64]bool, len(lowest))
	for _, p := range lowest {
		rows[p.row] = true
	}
	return rows, nil
}

// newPlanner opens a table, and for a job the cache.
func (o *Options) newPlanner(ctx context.Context, h *Header, why purpose, goOn func() error) (*planner, error) {
	q, err := h.questions()
	if err != nil {
		return nil, err
	}
	p := &planner{goOn: goOn, byAsk: make([]askCounts, len(q.Asks))}
	if h.Job != nil {
		if p.cache, err = o.openCache(ctx, tenant.Of(h.InputFile), h, q); err != nil {
			return nil, err
		}
	}
	p.boundTable, err = o.bind(ctx, h.InputFile, h.options(q), q, why, 0)
	if err == nil && (h.Table.Sample > 0 || h.Table.Evaluate != nil) {
		err = o.pickRows(ctx, p, h)
		if err = cmp.Or(err, p.Close()); err == nil {
			p.boundTable, err = o.bind(ctx, h.InputFile, h.options(q), q, why, 0)
		}
	}
	if err != nil {
		return nil, err
	}
	if len(h.Table.RowNumbers) > 0 {
		p.sample = map[uint64]bool{}
		for _, number := range h.Table.RowNumbers {
			p.sample[number] = true
		}
	}
	p.seen = newSeen(o.Dir, uniqueMax)
	return p, nil
}

func (p *planner) close() {
	p.seen.close()
	_ = p.Close() // The table was only read.
}

// notes returns what the user should know about the table and its new columns.
func (t *boundTable) notes() []string { return slices.Concat(t.Notes, t.q.Notes(t.Columns())) }
