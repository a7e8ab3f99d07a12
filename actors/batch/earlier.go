package batch

import (
	"context"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// expandedEarlier reports whether a version with other rules for sheets, headers and rows has
// stored the cells. Its table is read by those rules, and its rows are matched by position alone:
// the names of columns and the texts of cells, and so the questions, may have changed.
func (x *answered) expandedEarlier() bool { return x.cells != nil && x.head.Rules == 0 }

// earlierRefusal is the reason for a question that an earlier version did not ask.
const earlierRefusal = "the question was too long or invalid, and was not asked"

// openEarlier is open for such a batch. It counts the rows first, so that errReadDifferently comes
// before any output.
func (x *answered) openEarlier(format string) (*openTable, file.Info, error) {
	read := tablefile.Options{Sheet: x.s.Header.Table.Sheet, Encoding: x.s.Header.Table.Encoding, EarlierRules: true}
	t, in, err := x.b.o.openTable(x.ctx, x.s.Header.Input(), read, purpose{})
	if err == nil {
		err = t.cause(x.walkEarlier(t.Source, func(tablefile.Row, []string) error { return context.Cause(x.ctx) }))
		x.head.Columns = t.Columns()
		err = errors.Join(err, t.Close())
	}
	if kind := fault.KindOf(err); err != nil && (kind == fault.Invalid || kind == fault.TooLarge) {
		err = errReadDifferently // The earlier version accepted the file.
	}
	if err != nil {
		return nil, in, err
	}
	return x.b.o.openTable(x.ctx, x.s.Header.Input(), read, purpose{format: format})
}

// walkEarlier is Questions.Walk for the rows that the expansion has counted, without questions.
func (x *answered) walkEarlier(source *tablefile.Source, f func(row tablefile.Row, questions []string) error) error {
	questions := make([]string, len(x.q.Asks))
	for range x.head.Rows {
		row, err := source.Next()
		if errors.Is(err, io.EOF) {
			return errReadDifferently
		}
		if err == nil {
			err = f(row, questions)
		}
		if err != nil {
			return err
		}
	}
	if limit := x.s.Header.Table.Rows; limit > 0 && x.head.Rows >= uint64(limit) {
		return nil // The expansion may have ended before the table.
	}
	switch _, err := source.Next(); {
	case err == nil:
		return errReadDifferently
	case !errors.Is(err, io.EOF):
		return err
	}
	return nil
}

// withoutTable returns the answers as result rows, for a table whose rows cannot be matched.
func (x *answered) withoutTable(format string) *Content {
	c := x.b.flat(x.ctx, x.batches, x.reaches, format, true)
	c.source = &tablefile.Source{}
	c.source.Note("the batch was created by a version that read the table differently, so its answers are result rows " +
		"with their questions; to get the table, create the batch again")
	return c
}
