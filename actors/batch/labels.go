package batch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KnownAnswers says where the right answers of a table are. A job with them asks only about the
// rows that have one, and shows the answers of the model where other jobs show corrections.
type KnownAnswers struct {
	Truth       map[string]string `json:"truth,omitempty" required:"false" doc:"For columns of answers, the columns with the right ones."`
	Corrections string            `json:"corrections,omitempty" required:"false" doc:"Instead: id of a corrected job on the same table."`
}

// Limits of known answers.
const (
	scoredColumnsMax  = 100
	correctedRowsMax  = 20_000
	correctedBytesMax = 4 << 20
)

const (
	fieldTruth       = "table.evaluate.truth"
	fieldCorrections = "table.evaluate.corrections"
)

func badLabels(field, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "bulk.evaluate", field, format, args...)
}

// labels are the known answers of a planned table.
type labels struct {
	Columns    []labelledColumn    `json:"columns"`
	Corrected  map[uint64][]string `json:"corrected,omitempty"` // by row: a value for each of Columns
	Unlabelled int                 `json:"unlabelled"`          // rows without any known answer

	hashes map[uint64][sha256.Size]byte // of the corrected rows, in their job
}

// labelledColumn is a column of answers that is scored.
type labelledColumn struct {
	Answer columns.Input `json:"answer"`
	Truth  string        `json:"truth,omitempty"` // "": the known answers are corrections
	Place  int           `json:"place"`           // of Truth in the table; -1: it has not come yet
}

// known returns the known answer of a row for one of l.Columns, or "".
func (l *labels) known(column int, row uint64, cells []string) string {
	if values := l.Corrected[row]; column < len(values) {
		return values[column]
	}
	if at := l.Columns[column].Place; at >= 0 && at < len(cells) {
		return strings.TrimSpace(cells[at])
	}
	return ""
}

// check refuses known answers that do not fit the questions.
func (k *KnownAnswers) check(t *Table, q *columns.Questions) error {
	switch {
	case k == nil:
		return nil
	case (len(k.Truth) == 0) == (k.Corrections == ""):
		return badLabels("table.evaluate", "needs either truth or corrections")
	case len(k.Truth) > scoredColumnsMax:
		return badLabels(fieldTruth, "has %d columns; the limit is %d", len(k.Truth), scoredColumnsMax)
	case t.Rows > 0:
		return badLabels("table.rows", "is set in an evaluation").WithRemedy("use sample")
	}
	_, err := k.truthColumns(q)
	return err
}

// truthColumns returns the columns of k.Truth in the order of the questions.
func (k *KnownAnswers) truthColumns(q *columns.Questions) (all []labelledColumn, err error) {
	for _, name := range slices.Sorted(maps.Keys(k.Truth)) {
		answer, err := q.Find(nil, name)
		if err != nil {
			return nil, badLabels(fieldTruth, "names %.100q, which no question fills", name).WithRemedy("%s", fault.RemedyOf(err))
		}
		truth := k.Truth[name]
		if strings.TrimSpace(truth) == "" {
			return nil, badLabels(fieldTruth, "names no column with the right answers for %.100q", name)
		}
		for ask := range q.Asks {
			if tablefile.Find(q.InputNames(ask), truth) >= 0 {
				return nil, q.Named(ask, badLabels("question", "names the column %.100q, which has the right answers", truth).
					WithRemedy("remove it from the question, or rename it in the table if you mean the answers to another question"))
			}
		}
		all = append(all, labelledColumn{Answer: answer, Truth: truth, Place: -1})
	}
	slices.SortStableFunc(all, func(a, b labelledColumn) int {
		return cmp.Or(a.Answer.Ask-b.Answer.Ask, a.Answer.Column-b.Answer.Column)
	})
	return all, nil
}

// rowHash identifies a row. Empty cells at the end do not count, because formats differ in them.
func rowHash(number uint64, cells []string) [sha256.Size]byte {
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	b := fmt.Append(nil, number, " ")
	for _, c := range cells {
		b = appendText(b, c)
	}
	return sha256.Sum256(b)
}

// readLabels finds the columns that are scored, and reads the corrections if there is no truth.
func (o *Options) readLabels(ctx context.Context, h *Header, q *columns.Questions) (l *labels, err error) {
	l = &labels{}
	k := h.Table.Evaluate
	if k.Corrections == "" {
		l.Columns, err = k.truthColumns(q)
		return l, err
	}
	x, _, err := (&Batches{o: *o}).openAnswered(ctx, tenant.Beside(h.InputFile, k.Corrections))
	if kind := fault.KindOf(err); kind == fault.NotFound || kind == fault.Conflict {
		return nil, badLabels(fieldCorrections, "is %.80q, which is no table job with answers", k.Corrections).
			WithRemedy("see the ids with: autoglm batch list")
	}
	if err != nil {
		return nil, err
	}
	defer x.close() //nolint:errcheck // It was only read.
	if x.plan != nil {
		err = l.readCorrections(x, q)
	}
	if err == nil && len(l.Corrected) == 0 {
		err = badLabels(fieldCorrections, "is %.80q, which has no corrections in the columns that the questions fill", k.Corrections).
			WithRemedy("correct cells of that job, and wait for the run that shows them")
	}
	return l, err
}

// readCorrections takes the corrected cells of a job for the columns that q fills. A correction
// applies to all rows with its question, and only the first of them is taken.
func (l *labels) readCorrections(x *answered, q *columns.Questions) error {
	l.Corrected, l.hashes = map[uint64][]string{}, map[uint64][sha256.Size]byte{}
	seen, size := map[[sha256.Size]byte]bool{}, 0
	return x.eachAnswered(func(r *plannedRow) error {
		for ask, cell := range r.answers {
			if !cell.known.Corrected {
				continue
			}
			question := rowHash(uint64(ask), valueTexts(x.inputsOf(r, ask)))
			if seen[question] {
				continue
			}
			seen[question] = true
			values, _ := x.q.Asks[ask].Split(cell.known)
			for i, value := range values {
				if answer, err := q.Find(nil, x.q.Asks[ask].Columns[i].Name); err == nil && value != "" {
					l.addCorrection(r, answer, value)
					size += len(value)
				}
			}
		}
		if len(seen) > correctedRowsMax || size > correctedBytesMax || len(l.Columns) > scoredColumnsMax {
			return badLabels(fieldCorrections, "has more than %d corrections, %d bytes of them or %d columns, which are the limits",
				correctedRowsMax, correctedBytesMax, scoredColumnsMax).WithRemedy("download its table, and use the columns as truth")
		}
		return nil
	})
}

func (l *labels) addCorrection(r *plannedRow, answer columns.Input, value string) {
	column := labelledColumn{Answer: answer, Place: -1}
	if !slices.Contains(l.Columns, column) {
		l.Columns = append(l.Columns, column)
	}
	values := make([]string, len(l.Columns))
	copy(values, l.Corrected[r.number])
	values[slices.Index(l.Columns, column)] = value
	l.Corrected[r.number], l.hashes[r.number] = values, rowHash(r.number, r.cells)
}

// pickLabelled reads the table and chooses the rows with a known answer, or n of them. The choice
// depends only on the rows, so that jobs with different questions get the same ones.
func (t *boundTable) pickLabelled(l *labels, n int, goOn func() error) (map[uint64]bool, error) {
	type pick struct {
		hash [sha256.Size]byte
		row  uint64
	}
	var lowest []pick
	rows, matched := map[uint64]bool{}, 0
	for number, width := uint64(1), 0; ; number++ {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, goOn()); err != nil {
			return nil, err
		}
		labelled, names := false, t.Columns()
		for i := range l.Columns {
			if c := &l.Columns[i]; c.Truth != "" && c.Place < 0 && len(names) > width {
				c.Place = tablefile.Find(names, c.Truth)
			}
			labelled = labelled || l.known(i, number, row.Cells) != ""
		}
		if width = len(names); !labelled {
			l.Unlabelled++
			continue
		}
		next := pick{rowHash(number, row.Cells), number}
		if l.hashes[number] == next.hash {
			matched++
		}
		at, _ := slices.BinarySearchFunc(lowest, next, func(a, b pick) int { return bytes.Compare(a.hash[:], b.hash[:]) })
		if n == 0 {
			rows[number] = true
		} else if at < n {
			lowest = slices.Insert(lowest[:min(len(lowest), n-1)], at, next)
		}
	}
	for _, p := range lowest {
		rows[p.row] = true
	}
	return rows, l.checkTable(t.Columns(), len(rows), matched)
}

// checkTable refuses a table that lacks the known answers. matched counts the corrected rows that
// the table has unchanged.
func (l *labels) checkTable(names []string, rows, matched int) error {
	if matched < len(l.hashes) {
		return badLabels(fieldCorrections, "is a job on another table: %d of its corrected rows differ", len(l.hashes)-matched).
			WithRemedy("use the table of that job")
	}
	for _, c := range l.Columns {
		if c.Truth != "" && c.Place < 0 {
			_, err := (&columns.Questions{}).Find(names, c.Truth)
			return badLabels(fieldTruth, "names the column %.100q, which the table does not have", c.Truth).
				WithRemedy("%s", fault.RemedyOf(err))
		}
	}
	if rows == 0 {
		return badLabels(fieldTruth, "names only empty columns").WithRemedy("write the right answers into some rows")
	}
	return nil
}

// pickRows sets the rows that are planned for a sample or an evaluation. It reads the whole table.
func (o *Options) pickRows(ctx context.Context, p *planner, h *Header) (err error) {
	if h.Table.Evaluate == nil {
		p.sample, err = p.pickSample(h.Table.Sample, p.goOn)
	} else if p.labels, err = o.readLabels(ctx, h, p.q); err == nil {
		p.sample, err = p.pickLabelled(p.labels, h.Table.Sample, p.goOn)
	}
	return err
}
