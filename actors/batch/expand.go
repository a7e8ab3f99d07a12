package batch

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The files that a table becomes, by the key that they are stored under.
func linesKey(batch string) string { return "lines of " + batch }
func cellsKey(batch string) string { return "cells of " + batch }

// dropTable deletes what was made of a batch's table. expansions is State.Expansions.
func (o *Options) dropTable(ctx context.Context, batch string, expansions int) error {
	ctx = tenant.With(ctx, tenant.Of(batch))
	return errors.Join(o.Files.DeleteInner(ctx, linesKey(batch)), o.Files.DeleteInner(ctx, cellsKey(batch)),
		o.dropPlans(ctx, batch, expansions))
}

// expansion stores the lines and the cells of the table. All of it may be done again.
func (d *worker) expansion(ctx context.Context, s State) (Fact, error) {
	ctx = tenant.With(ctx, tenant.Of(d.ID))
	f, err := d.store(ctx, s)
	if errors.Is(err, errChanged) {
		return Fact{}, nil
	}
	if err == nil || ctx.Err() != nil || gone(err) || fault.KindOf(err).Retryable() {
		return f, err
	}
	p := Problem{Code: codeInput, Param: "input_file_id", Message: fault.Sentence(err)}
	if e, ok := errors.AsType[*fault.Error](err); ok && strings.HasPrefix(e.Key, "table.") {
		p.Code, p.Param = codeInvalid, e.Key
	}
	return Fact{Event: Rejected, Errors: []Problem{p}}, nil
}

var (
	errChanged = fault.New(fault.Conflict, "bulk.expand", "", "the batch has changed")
	errStored  = fault.New(fault.Conflict, "bulk.expand", "", "no more lines are stored")
)

func (d *worker) store(ctx context.Context, s State) (Fact, error) {
	goOn := func() error {
		if news, err := d.changed(ctx, Expanding); err != nil || news {
			return cmp.Or[error](err, errChanged)
		}
		return context.Cause(ctx)
	}
	h := *s.Header
	h.InputFile, h.TableFile = h.Input(), h.Input()
	err := d.dropPlans(ctx, d.ID, s.Expansions-1)
	var r *rounds
	if err == nil && h.Table.HasRounds() {
		r, err = d.runRounds(ctx, s, goOn)
	}
	if err != nil {
		return Fact{}, err
	}
	p, err := d.newPlanner(ctx, &h, purpose{expansion: true}, goOn)
	if err != nil {
		return Fact{}, err
	}
	defer p.close()
	if r != nil {
		s = r.state
		p.follow(r)
	}
	if h.Job != nil {
		err = d.storePlan(ctx, p, &h, s.Expansions)
	} else {
		err = d.storeCells(ctx, p, &h)
	}
	if err != nil {
		return Fact{}, err
	}
	h.TableNotes = append(p.notes(), h.Table.accuracyNotes(p.q)...)
	if r != nil {
		h.TableNotes = append(h.TableNotes, r.notes...)
	}
	return Fact{Event: Expanded, Header: &h}, nil
}

// putInner stores what write writes as a file, and returns its id.
func (d *worker) putInner(ctx context.Context, key string, write func(io.Writer) error) (string, error) {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		out := bufio.NewWriterSize(w, 64<<10)
		err := write(out)
		if err == nil {
			err = out.Flush()
		}
		w.CloseWithError(err)
		written <- err
	}()
	info, err := d.Files.PutInner(ctx, key, r)
	_ = r.CloseWithError(errStored) // ends a write that goes on
	if cause := <-written; cause != nil && !errors.Is(cause, errStored) {
		return "", cause
	}
	return info.ID, err
}

// storeLines runs the planner, and makes its lines the input of the batch.
func (d *worker) storeLines(ctx context.Context, p *planner, h *Header, key string) (err error) {
	h.InputFile, err = d.putInner(ctx, key, func(w io.Writer) error {
		p.line = func(_ int, _ string, line []byte) error {
			_, err := w.Write(line)
			return err
		}
		return p.run(ctx, h.Table.Rows)
	})
	if err != nil {
		return err
	}
	p.wide = p.wide || slices.ContainsFunc(p.Columns(), columns.Wide)
	return p.checkOutput()
}

// storePlan stores the files of a job.
func (d *worker) storePlan(ctx context.Context, p *planner, h *Header, expansion int) (err error) {
	linesKey, rowsKey, indexKey := planKeys(d.ID, expansion)
	var rows *planWriter
	h.Cells, err = d.putInner(ctx, rowsKey, func(w io.Writer) error {
		rows = newPlanWriter(w)
		p.row = rows.write
		if err := d.storeLines(ctx, p, h, linesKey); err != nil {
			return err
		}
		return rows.out.Flush()
	})
	if err != nil {
		return err
	}
	plan, job := &Plan{PlanCounts: p.counts, Dependent: p.graph.AnyDependent()}, *h.Job
	for _, a := range p.q.Asks {
		plan.Examples = append(plan.Examples, a.Examples)
	}
	if strings.Join(p.cache.versions, "") != "" {
		plan.Versions = p.cache.versions
	}
	if p.rounds != nil {
		plan.Matchings = p.rounds.matchings
		plan.Cascades = p.rounds.reports(p.byAsk)
	}
	job.Plan, h.Job = plan, &job
	rows.head.Labels = p.labels
	rows.head.Columns, rows.head.Wide, rows.head.Rules, rows.head.Inputs = p.Columns(), p.wide, currentRules, p.graph.Inputs
	plan.Index, err = d.putInner(ctx, indexKey, func(w io.Writer) error { return json.NewEncoder(w).Encode(rows.head) })
	return err
}

// storeCells stores the files of a table that is no job, in the form that earlier versions read.
func (d *worker) storeCells(ctx context.Context, p *planner, h *Header) error {
	if p.graph.AnyDependent() { // The rows that checkTable has read did not show it.
		return fault.New(fault.Invalid, "bulk.expand", "table.reuse", "is missing, but a question needs the answer to another one").
			WithRemedy("set reuse or fresh")
	}
	cells, err := newCellsWriter(d.Dir, 1)
	if err != nil {
		return err
	}
	defer cells.close()
	p.row = func(r *plannedRow) error {
		for _, c := range r.answers {
			switch {
			case c.line >= 0:
				cells.line(0, uint64(c.line))
			case c.known.Failure != "": // One cell that is too long must not stop the others.
				cells.refused()
			default:
				cells.none()
			}
		}
		return cells.err
	}
	if err := d.storeLines(ctx, p, h, linesKey(d.ID)); err != nil {
		return err
	}
	body, err := cells.reader(cellsHead{Columns: p.Columns(), Wide: p.wide, Refused: p.counts.Refused, Rows: p.counts.Rows,
		Counted: true, Rules: currentRules, guarded: p.DiffersFromEarlier})
	if err != nil {
		return err
	}
	stored, err := d.Files.PutInner(ctx, cellsKey(d.ID), body)
	h.Cells = stored.ID
	return err
}
