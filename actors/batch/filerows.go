package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// readPatience is how long a page of a file waits for the rows behind it, so that it has the total.
const readPatience = 200 * time.Millisecond

// FileForm says how an uploaded table is read. It has the guesses or the given options.
type FileForm struct {
	Format    string   `json:"format" enum:"csv,tsv,jsonl,json,xlsx,parquet"`
	Sheet     string   `json:"sheet,omitempty" required:"false" doc:"Of a workbook: the sheet with these rows."`
	Sheets    []string `json:"sheets,omitempty" required:"false" doc:"Names of all sheets of a workbook."`
	HeaderRow int      `json:"header_row" doc:"Row with the column names, from 1. 0: there is none."`
	Encoding  string   `json:"encoding,omitempty" required:"false" doc:"Character set of a text. Missing for Unicode, which needs no guess."`
	Notes     []string `json:"notes,omitempty" required:"false" doc:"What was guessed about the file, and how to override it."`
}

// fileHead is the head of the index of a file.
type fileHead struct {
	form    FileForm
	columns []string
}

// FileRows returns a page of an uploaded table. The first request starts to read the whole file.
func (b *Batches) FileRows(ctx context.Context, id string, read tablefile.Options, query RowQuery) (*RowPage, error) {
	if err := cmp.Or(query.check(), read.Check()); err != nil {
		return nil, err
	}
	in, err := b.o.Files.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	version := fmt.Sprintf("%d %q %q %d %t", in.CreatedAt.UnixMicro(), read.Sheet, read.Encoding, read.HeaderRow, read.NoHeader)
	index, release, err := b.openIndex(id, version, func(ctx context.Context, index *tableindex.Index) error {
		return b.o.indexFile(ctx, id, read, index)
	})
	if err != nil {
		return nil, err
	}
	defer release()
	view, complete := tableindex.View(nil), true
	if query.inOrder() && !query.Counts && !query.Summary {
		view, complete, err = index.Start(ctx, query.After+query.Offset+uint64(query.Limit), readPatience)
	} else {
		err = index.Wait(ctx)
	}
	if err != nil {
		return nil, err
	}
	head := index.Head().(*fileHead)
	page := &RowPage{File: &head.form, Columns: head.columns, AnswerColumns: [][]string{}, Rows: []Row{}, Last: query.After,
		Total: uint64(len(view)), Reading: !complete}
	if complete {
		if view, err = page.selectInFile(ctx, index, &query); err != nil {
			return nil, err
		}
	}
	page.Matched = uint64(len(view))
	return page, page.addFileRows(index, view, &query)
}

// selectInFile returns the rows that a query selects, and adds what it asks about the whole file.
func (p *RowPage) selectInFile(ctx context.Context, index *tableindex.Index, query *RowQuery) (tableindex.View, error) {
	none := &columns.Questions{}
	selection, err := query.selection(none, p.Columns)
	if err != nil {
		return nil, err
	}
	if p.Total = uint64(index.Len()); query.Counts {
		p.Counts = &RowCounts{Answered: p.Total}
	}
	if query.Summary {
		if p.Summary, _, err = summarize(ctx, index, none, p.Columns); err != nil {
			return nil, err
		}
	}
	return index.View(ctx, selection)
}

func (p *RowPage) addFileRows(index *tableindex.Index, view tableindex.View, query *RowQuery) error {
	view, err := query.rest(index, view)
	if err != nil {
		return err
	}
	size := 0
	err = index.Rows(view, func(r *tableindex.Row) error {
		if len(p.Rows) == query.Limit || size >= pageBytes {
			return errPageFull
		}
		row := Row{Number: r.Number, State: StateAnswered, Cells: padded(r.Cells, len(p.Columns)), Answers: []RowCell{}}
		p.Rows, p.Last, size = append(p.Rows, row), r.Number, size+cellBytes(row.Cells)
		return nil
	})
	if p.HasMore = errors.Is(err, errPageFull); p.HasMore {
		return nil
	}
	return err
}

// openIndex opens the index of a file or a job. Tenants share the slots of builders as they share
// those of child processes.
func (b *Batches) openIndex(id, version string, build func(context.Context, *tableindex.Index) error,
) (index *tableindex.Index, release func(), err error) {
	return b.indexes.Open(tableindex.Key{Table: id, Version: version}, func(ctx context.Context, index *tableindex.Index) error {
		release, err := b.builders.acquire(ctx, childKey{tenant: tenant.Of(id)})
		if err != nil {
			return err
		}
		defer release()
		return build(tenant.With(ctx, tenant.Of(id)), index)
	})
}

// indexFile adds all rows of a file to an index. The head precedes the rows that need it.
func (o *Options) indexFile(ctx context.Context, id string, read tablefile.Options, index *tableindex.Index) error {
	t, _, err := o.openTable(ctx, id, read, purpose{})
	if err != nil {
		return err
	}
	defer t.Close()
	for number, width := uint64(1), -1; ctx.Err() == nil; number++ {
		row, err := t.Next()
		if names := t.Columns(); len(names) > width || err != nil {
			width = len(names)
			index.SetHead(&fileHead{columns: append([]string{}, names...), form: FileForm{Format: t.Format, Sheet: t.Sheet,
				Sheets: t.Sheets, HeaderRow: t.HeaderRow, Encoding: t.Encoding, Notes: slices.Clone(t.Notes)}})
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return t.cause(err)
		}
		if err := index.Add(&tableindex.Row{Number: number, Cells: row.Cells}); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
