package batch

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Content is what a batch gives in a format: its table with the answers, or its results as rows. Of a batch that has not ended, it has the answers there are.
type Content struct {
	Filename string
	Format   string

	source *tablefile.Source // nil without a table
	write  func(w io.Writer) error
	close  func() error
}

// WriteAll writes all of it, as it goes.
func (c *Content) WriteAll(w io.Writer) error { return c.write(w) }

// Notes returns what the user should know about the table and its format, as far as it is written.
func (c *Content) Notes() []string {
	if c.source == nil {
		return nil
	}
	return c.source.Notes
}

// Close ends it.
func (c *Content) Close() error { return c.close() }

const (
	contentRows  = 256     // whose answers are read together
	contentBytes = 4 << 20 // of their cells, as far as they are more than one
	wideLook     = 50_000  // answers that are searched for characters beyond ASCII
)

// Content opens what a batch gives; format "" is that of its input.
func (b *Batches) Content(ctx context.Context, id, format string) (*Content, error) {
	s, err := b.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	if format != "" && !slices.Contains(tablefile.Formats(), format) {
		return nil, fault.New(fault.Invalid, "bulk.content", "format", "is %.40q: use %s", format, strings.Join(tablefile.Formats(), ", "))
	}
	if s.Header.Table == nil {
		return b.flat(ctx, []string{id}, []uint64{s.Reach}, format, false), nil
	}
	x, _, err := b.openAnswered(ctx, id)
	if err != nil {
		return nil, err
	}
	t, in, err := x.open(format)
	if errors.Is(err, errReadDifferently) {
		return x.withoutTable(cmp.Or(format, tablefile.FormatOf(in.Filename))), x.close()
	}
	if err != nil {
		return nil, errors.Join(err, x.close())
	}
	x.t = t
	format = cmp.Or(format, t.Format)
	x.name = tablefile.Stem(in.Filename) + "." + t.Extension(format)
	return &Content{Filename: x.name, Format: format, source: t.Source, close: func() error { return errors.Join(t.Close(), x.close()) },
		write: func(w io.Writer) error { return t.cause(x.write(w, format)) }}, nil
}

// openAnswered opens the answers of a batch with a table. It also returns the newest run of a job.
func (b *Batches) openAnswered(ctx context.Context, id string) (*answered, Item, error) {
	shown, newest, err := b.shown(ctx, id)
	if err != nil {
		return nil, newest, err
	}
	s := &shown.State
	switch {
	case s.Header.Table == nil:
		return nil, newest, fault.New(fault.Conflict, "bulk.content", id, "the batch has no table").WithRemedy("download its output file")
	case s.Phase == Failed:
		why := "its table was refused"
		if len(s.Errors) > 0 {
			why = s.Errors[0].Message
		}
		return nil, newest, fault.New(fault.Conflict, "bulk.content", id, "the batch has no answers: %s", why)
	}
	x := &answered{b: b, ctx: ctx, s: s, batches: []string{shown.ID}, reaches: []uint64{s.Reach},
		created: []time.Time{s.CreatedAt}}
	if x.q, err = s.Header.questions(); err != nil {
		return nil, newest, err
	}
	if p := s.Header.plan(); p != nil {
		var head planHead
		head, err = b.o.readPlanHead(ctx, p)
		x.plan, x.planned = &head, head.Planned
		x.head = cellsHead{Columns: head.Columns, Wide: head.Wide, Refused: p.Refused, Rows: p.Rows, Counted: true, Rules: head.Rules}
	} else if s.Header.Cells != "" {
		err = x.openCells()
		x.planned = x.head.Rows
	}
	return x, newest, err
}

// answered reads a table with its answers.
type answered struct {
	b       *Batches
	ctx     context.Context
	s       *State
	q       *columns.Questions
	t       *openTable
	name    string // of the content
	head    cellsHead
	batches []string      // this one, and those that it retries
	reaches []uint64      // State.Reach of each of them
	created []time.Time   // State.CreatedAt of each of them; zero if it was deleted
	notes   columns.Notes // that the retried batches need
	cells   *cellsReader  // nil: nothing is asked yet, or the batch is a job
	plan    *planHead     // of a job that has one
	planned uint64        // rows that have cells
}

// open opens the table, and makes sure that x.head has its columns.
func (x *answered) open(format string) (*openTable, file.Info, error) {
	if x.expandedEarlier() {
		return x.openEarlier(format)
	}
	if x.head.Rules > currentRules {
		return nil, file.Info{}, errReadDifferently
	}
	open := func() (*openTable, file.Info, error) {
		return x.b.o.openTable(x.ctx, x.s.Header.Input(), x.s.Header.options(x.q), purpose{format: format})
	}
	t, in, err := open()
	switch {
	case err != nil:
		return nil, in, err
	case x.s.Header.Cells != "":
		return t, in, nil
	case !t.IsJSON() && !x.s.Header.Table.NoHeader:
		x.head.Columns = t.Columns()
		return t, in, nil
	}
	// The table is not expanded yet, and any of its rows may add columns.
	err = x.walkUnplanned(t.Source, func(tablefile.Row, *plannedRow) error { return context.Cause(x.ctx) })
	x.head.Columns = t.Columns()
	if err = errors.Join(t.cause(err), t.Close()); err != nil {
		return nil, in, err
	}
	return open()
}

// errReadDifferently keeps answers from being written beside the wrong rows.
var errReadDifferently = fault.New(fault.Conflict, "bulk.content", "",
	"the batch was created by a version that read the table differently").
	WithRemedy("create the batch again, or download its output file")

// openCells opens the file that says which line answers which cell.
func (x *answered) openCells() (err error) {
	x.cells, x.head, err = x.b.openCells(x.ctx, x.s.Header.Cells)
	if err != nil {
		return err
	}
	for _, older := range x.head.Batches {
		older = tenant.Beside(x.batches[0], older)
		x.batches = append(x.batches, older)
		s, err := x.b.Get(x.ctx, older)
		deleted := fault.KindOf(err) == fault.NotFound
		if err != nil && !deleted {
			return errors.Join(err, x.close())
		}
		x.reaches, x.created = append(x.reaches, s.Reach), append(x.created, s.CreatedAt)
		x.notes.Errors = x.notes.Errors || deleted || s.Incomplete > 0
		x.notes.Warnings = x.notes.Warnings || s.Warned > 0
	}
	return nil
}

func (x *answered) close() error {
	if x.cells == nil {
		return nil
	}
	return x.cells.file.Close()
}

func (x *answered) write(w io.Writer, format string) error {
	columns := x.head.Columns
	mark := false
	if format == tablefile.CSV {
		var err error
		if mark, err = x.marked(); err != nil {
			return err
		}
	}
	notes, err := x.neededNotes()
	if err != nil {
		return err
	}
	output := tablefile.Output{Name: x.name, Format: format, Columns: columns, Rows: int(x.head.Rows)}
	if err := x.q.CheckOutput(x.t.Source, output, notes); err != nil {
		return err
	}
	stop := &stoppable{w: w}
	out, err := x.q.NewWriter(stop, format, x.t.Source, columns, notes, tablefile.WriterOptions{Name: x.name, Mark: mark})
	if err != nil {
		return err
	}
	var rows []tablefile.Row
	var chunk []*plannedRow
	size := 0
	flush := func() error {
		answers, err := x.answersOf(chunk)
		for i := 0; i < len(chunk) && err == nil; i++ {
			err = out.Write(rows[i], answers[i])
		}
		rows, chunk, size = rows[:0], chunk[:0], 0
		return err
	}
	err = x.walk(func(row tablefile.Row, r *plannedRow) error {
		rows, chunk, size = append(rows, row), append(chunk, r), size+cellBytes(row.Cells)
		for _, c := range r.answers {
			size += len(c.known.Text)
		}
		if len(chunk) < contentRows && size < contentBytes {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	if err != nil {
		stop.stopped = true // Close releases what the writer holds, but must not complete the file.
	}
	return cmp.Or(err, out.Close())
}

// stoppable drops what is written after a failure, so that a client gets the error if it has got
// nothing yet.
type stoppable struct {
	w       io.Writer
	stopped bool
}

// Write implements io.Writer.
func (s *stoppable) Write(p []byte) (int, error) {
	if s.stopped {
		return len(p), nil
	}
	return s.w.Write(p)
}

// neededNotes returns the columns that the table needs for failures and warnings. For a table of an
// earlier version it reads the answers: otherwise an incomplete one would leave an empty cell
// without a reason.
func (x *answered) neededNotes() (notes columns.Notes, err error) {
	_, _, failed := x.s.Counts()
	failed += x.s.Incomplete - x.s.Auxiliary.Failed
	notes = columns.Notes{Errors: x.notes.Errors || failed+x.head.Refused > 0, Warnings: x.notes.Warnings || x.s.Warned > 0}
	for batch := 0; batch < len(x.reaches) && !x.head.Counted && !notes.Errors && err == nil; batch++ {
		notes.Errors, err = x.anyAnswer(batch, 0, x.reaches[batch], func(a columns.Answer) bool { return a.Incomplete })
	}
	return notes, err
}

// answersOf returns an Answer for each question about each row.
func (x *answered) answersOf(rows []*plannedRow) ([][]columns.Answer, error) {
	var cells []cell
	for _, r := range rows {
		for _, c := range r.answers {
			cells = append(cells, c.cell)
		}
	}
	found, err := x.load(cells)
	if err != nil {
		return nil, err
	}
	all := make([][]columns.Answer, len(rows))
	for n, r := range rows {
		all[n] = make([]columns.Answer, len(r.answers))
		for i, c := range r.answers {
			if all[n][i] = c.known; c.line >= 0 {
				all[n][i] = found[c.cell]
			}
		}
	}
	return all, nil
}

// load returns the answers to cells.
func (x *answered) load(cells []cell) (map[cell]columns.Answer, error) {
	found := make(map[cell]columns.Answer, len(cells))
	var missing []cell
	for _, c := range cells {
		if _, ok := found[c]; ok || c.line < 0 || c.refused {
			continue
		}
		a, ok := x.b.o.recent.get(lineKeyOf(x.batches[c.batch], x.created[c.batch], uint64(c.line)))
		if !ok && c.batch == 0 && uint64(c.line) >= x.s.Reach { // it is no task
			a, ok = answerOf(&task.Record{}, x.s.Phase.Final()), true
		}
		if found[c] = a; !ok {
			missing = append(missing, c)
		}
	}
	ids := make([]string, len(missing))
	for i, c := range missing {
		ids[i] = LineID(x.batches[c.batch], uint64(c.line))
	}
	recs, err := x.b.o.records(x.ctx, ids)
	if err != nil {
		return nil, err
	}
	for i, c := range missing {
		a := answerOf(&recs[i], x.s.Phase.Final())
		if c.batch > 0 && recs[i].State == task.None {
			a = columns.Answer{Failure: "the answer was deleted with " + tenant.Bare(x.batches[c.batch])}
		}
		found[c] = a
		x.b.o.recent.put(lineKeyOf(x.batches[c.batch], x.created[c.batch], uint64(c.line)), &recs[i])
	}
	return found, nil
}

// answerOf is what a line brought; ended: there will be no more.
func answerOf(r *task.Record, ended bool) columns.Answer {
	switch supplied := r.Supplied(); {
	case supplied == task.FinishSkipped:
		return columns.Answer{Skipped: true}
	case supplied != "":
		return columns.Answer{Text: r.Text(), Answered: true, Warning: r.Warning(), Sources: suppliedSources(&r.Answers[0]),
			Reused: supplied == task.FinishReused, Corrected: supplied == task.FinishCorrected}
	case r.State == task.Completed:
		a := columns.AnswerOf(r.Text(), r.Warning(), r.Incomplete() == "")
		if a.Answered {
			a.Sources = columns.SourcesOf(r.Citations())
		}
		return a
	case r.State.Final() && r.Error != nil:
		return columns.Answer{Failure: r.Error.Text()}
	case r.State.Final():
		return columns.Answer{Failure: r.State.String()}
	case ended:
		return columns.Answer{Failure: "the batch ended before it was asked"}
	}
	return columns.Answer{}
}

// marked tells whether CSV begins with a byte order mark: the table, or an answer, has characters beyond ASCII.
func (x *answered) marked() (bool, error) {
	if x.head.Wide {
		return true, nil
	}
	wide := func(a columns.Answer) bool { return columns.Wide(a.Text + a.Sources) }
	first := x.s.Rounds.Lines // The plan has looked at the answers of the rounds.
	return x.anyAnswer(0, first, min(x.s.Reach, first+wideLook), wide)
}

// anyAnswer reports whether match is true for a line of x.batches[batch], from first up to lines.
func (x *answered) anyAnswer(batch int, first, lines uint64, match func(columns.Answer) bool) (bool, error) {
	for from := first; from < lines; from += contentRows {
		var cells []cell
		for n := from; n < min(lines, from+contentRows); n++ {
			cells = append(cells, cell{batch: batch, line: int64(n)})
		}
		found, err := x.load(cells)
		if err != nil {
			return false, err
		}
		for _, a := range found {
			if match(a) {
				return true, nil
			}
		}
	}
	return false, nil
}

// flat gives the results of batches as rows. reaches has State.Reach of each batch.
func (b *Batches) flat(ctx context.Context, batches []string, reaches []uint64, format string, prompts bool) *Content {
	nothing := func() error { return nil }
	format = cmp.Or(format, tablefile.JSONL)
	return &Content{Filename: tenant.Bare(batches[0]) + "." + format, Format: format, close: nothing, write: func(w io.Writer) error {
		put, end, err := flatWriter(w, format)
		if err != nil {
			return err
		}
		for at, id := range batches {
			for from := uint64(0); from < reaches[at] && err == nil; from += contentRows {
				var ids []string
				for n := from; n < min(reaches[at], from+contentRows); n++ {
					ids = append(ids, LineID(id, n))
				}
				var recs []task.Record
				recs, err = b.o.records(ctx, ids)
				for i := range recs {
					if err == nil && recs[i].State.Final() {
						r := result.Of(tenant.Bare(ids[i]), &recs[i], prompts)
						err = put(&r)
					}
				}
			}
		}
		return errors.Join(err, end())
	}}
}

// flatWriter writes results in a format.
func flatWriter(w io.Writer, format string) (put func(*result.Result) error, end func() error, err error) {
	switch format {
	case tablefile.JSONL:
		out := bufio.NewWriter(w)
		return func(r *result.Result) error {
			b, err := r.Line()
			if err == nil {
				_, err = out.Write(append(b, '\n'))
			}
			return err
		}, out.Flush, nil
	case tablefile.Parquet:
		p := flat.NewParquet(w)
		return func(r *result.Result) error { row := flat.Of(r); return p.Write(&row) }, p.Close, nil
	case tablefile.CSV, tablefile.TSV:
		c := flat.NewCSV(w)
		if format == tablefile.TSV {
			c.UseTabs()
		}
		return func(r *result.Result) error { row := flat.Of(r); return c.Write(&row) }, c.Flush, c.Header()
	}
	out, err := tablefile.Create(w, format, &tablefile.Source{}, flat.Columns(), nil, tablefile.WriterOptions{})
	return func(r *result.Result) error {
		row := flat.Of(r)
		return out.Write(tablefile.Row{Cells: row.Texts()}, nil)
	}, func() error { return out.Close() }, err
}
