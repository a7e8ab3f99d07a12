package batch

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// purpose says why a table is opened.
type purpose struct {
	expansion bool   // No client waits for it.
	format    string // of the output; "" if there is none, or if it is that of the table
}

// openTable is a table in a stored file.
type openTable struct {
	*tablefile.Source
	stored  *file.Random
	release func() // frees the slot of its child process, if it has one
}

// openTable opens a table until ctx ends. If the table or its output is XLSX or Parquet, a child
// process does the work.
func (o *Options) openTable(ctx context.Context, id string, read tablefile.Options, p purpose) (*openTable, file.Info, error) {
	r, in, err := o.Files.OpenRandom(ctx, id)
	if err != nil {
		return nil, in, err
	}
	if in.Bytes == 0 {
		return nil, in, fault.New(fault.Invalid, "bulk.table", in.Filename, "is empty").
			WithRemedy("upload a CSV, TSV, JSON Lines, XLSX or Parquet file")
	}
	t := &openTable{stored: r, release: func() {}}
	read.Dir, read.PackedMax, read.UnpackedMax = o.Dir, isolated.WorkbookPackedMax, isolated.WorkbookUnpackedMax
	inChild := p.format == tablefile.XLSX || p.format == tablefile.Parquet
	if !inChild && in.Of == nil { // The output of a batch is JSON Lines.
		head := make([]byte, 16)
		n, err := r.ReadAt(head, 0)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, in, err
		}
		inChild = tablefile.IsBinary(head[:n])
	}
	if inChild {
		if t.release, err = o.children.acquire(ctx, childKey{tenant.Of(id), p.expansion}); err != nil {
			return nil, in, err
		}
		t.Source, err = isolated.Open(ctx, r, in.Filename, read, o.children.limits)
	} else {
		t.Source, err = tablefile.OpenFile(r, in.Filename, read)
	}
	if err != nil {
		t.release()
		return nil, in, t.cause(err)
	}
	return t, in, nil
}

// cause returns why the stored file could not be read, where that is behind an error about the
// table.
func (t *openTable) cause(err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(t.stored.Err(), err)
}

// Close ends it.
func (t *openTable) Close() error {
	defer t.release()
	return t.Source.Close()
}
