package batch

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The files that a table becomes, by the key that they are stored under.
func linesKey(batch string) string { return "lines of " + batch }
func cellsKey(batch string) string { return "cells of " + batch }

// dropTable deletes what was made of a batch's table.
func (o *Options) dropTable(ctx context.Context, batch string) error {
	ctx = tenant.With(ctx, tenant.Of(batch))
	return errors.Join(o.Files.DeleteInner(ctx, linesKey(batch)), o.Files.DeleteInner(ctx, cellsKey(batch)))
}

// expansion stores the lines and the cells of the table. All of it may be done again: the files are the same.
func (d *worker) expansion(ctx context.Context, s State) (Fact, error) {
	ctx = tenant.With(ctx, tenant.Of(d.ID))
	f, err := d.store(ctx, s)
	if err == nil || ctx.Err() != nil || gone(err) || fault.KindOf(err).Retryable() {
		return f, err
	}
	p := Problem{Code: codeInput, Param: "input_file_id", Message: fault.Sentence(err)}
	if e, ok := errors.AsType[*fault.Error](err); ok && strings.HasPrefix(e.Key, "table.") {
		p.Code, p.Param = codeInvalid, e.Key
	}
	return Fact{Event: Rejected, Errors: []Problem{p}}, nil
}

func (d *worker) store(ctx context.Context, s State) (Fact, error) {
	q, err := s.Header.Table.questions()
	if err != nil {
		return Fact{}, err
	}
	t, _, err := d.openTable(ctx, s.Header.InputFile, s.Header.Table.options(q), purpose{expansion: true})
	if err != nil {
		return Fact{}, err
	}
	defer t.Close()
	cells, err := newCellsWriter(d.Dir, 1)
	if err != nil {
		return Fact{}, err
	}
	defer cells.close()
	x := &expander{q: q, seen: newSeen(d.Dir, uniqueMax), cells: cells}
	defer x.seen.close()
	r, w := io.Pipe()
	walked := make(chan error, 1)
	go func() {
		x.out = bufio.NewWriterSize(w, 64<<10)
		err := q.Walk(t.Source, s.Header.Table.Rows, func(row tablefile.Row, questions []string) error {
			news, err := d.changed(ctx, Expanding)
			switch {
			case err != nil:
				return err
			case news:
				return errChanged
			case ctx.Err() != nil:
				return context.Cause(ctx)
			}
			return x.row(row, questions)
		})
		if err == nil {
			err = x.out.Flush()
		}
		err = t.cause(err)
		w.CloseWithError(err)
		walked <- err
	}()
	lines, err := d.Files.PutInner(ctx, linesKey(d.ID), r)
	_ = r.CloseWithError(errStored) // ends a walk that goes on
	switch walk := <-walked; {
	case errors.Is(walk, errChanged):
		return Fact{}, nil
	case walk != nil && !errors.Is(walk, errStored): // the reason why nothing was stored
		return Fact{}, walk
	case err != nil:
		return Fact{}, err
	}
	if err := q.CheckOutput(t.Source, tablefile.Output{Format: tablefile.CSV, Columns: t.Columns()}, columns.Notes{}); err != nil {
		return Fact{}, err
	}
	head := cellsHead{Columns: t.Columns(), Wide: x.wide || slices.ContainsFunc(t.Columns(), columns.Wide),
		Refused: x.refused, Rows: x.rows,
		Counted: true, Rules: currentRules, guarded: t.DiffersFromEarlier}
	body, err := cells.reader(head)
	if err != nil {
		return Fact{}, err
	}
	stored, err := d.Files.PutInner(ctx, cellsKey(d.ID), body)
	if err != nil {
		return Fact{}, err
	}
	h := *s.Header
	h.TableFile, h.InputFile, h.Cells = h.InputFile, lines.ID, stored.ID
	h.TableNotes = t.Notes
	return Fact{Event: Expanded, Header: &h}, nil
}

var (
	errChanged = fault.New(fault.Conflict, "bulk.expand", "", "the batch has changed")
	errStored  = fault.New(fault.Conflict, "bulk.expand", "", "no more lines are stored")
)

// expander makes the questions of rows lines, each question once.
type expander struct {
	q       *columns.Questions
	out     *bufio.Writer
	seen    *seen
	cells   *cellsWriter
	lines   uint64
	rows    uint64
	refused uint64 // questions that cannot be a task, like one that is too long
	wide    bool
}

func (x *expander) row(row tablefile.Row, questions []string) error {
	x.rows++
	x.wide = x.wide || slices.ContainsFunc(row.Cells, columns.Wide)
	for i, q := range questions {
		if q == "" {
			x.cells.none()
			continue
		}
		spec := x.q.Spec(i, q)
		if err := x.q.Validate(spec); err != nil { // one cell that is too long must not stop the others
			x.refused++
			x.cells.refused()
			continue
		}
		body, err := json.Marshal(spec)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(body)
		line, known, err := x.seen.number([16]byte(sum[:16]), x.lines)
		if err != nil {
			return err
		}
		x.cells.line(0, line)
		if known {
			continue
		}
		x.lines++
		id, err := json.Marshal(fmt.Sprintf("%d:%s", x.rows, x.q.Asks[i].Columns[0].Name))
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(x.out, `{"custom_id":%s,"method":"POST","url":%q,"body":%s}`+"\n", textio.Escape(id), EndpointTasks, textio.Escape(body)); err != nil {
			return err
		}
	}
	return x.cells.err
}
