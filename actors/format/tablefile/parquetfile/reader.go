package parquetfile

import (
	"errors"
	"io"
)

// Reader reads the rows of a table.
type Reader struct {
	table   *table
	closer  io.Closer // of the first part of a folder
	groups  groupCursor
	group   *group
	left    int64 // rows of the group
	builder rowBuilder
	ends    []int // of the cells in builder.out
	note    func(format string, args ...any)
	err     error
}

// Row has the text of each column. A null is "".
type Row struct {
	Cells []string
	Blank []int // the positions of the cells that are an empty text and not null, in order
}

// Open opens one file, which the caller closes. name is for errors. note is called with sentences
// for the user.
func Open(r io.ReaderAt, size int64, name string, limits Limits, note func(format string, args ...any)) (*Reader, error) {
	f, err := openFile(r, size, limits)
	if err != nil {
		return nil, named(err, name)
	}
	return newReader(&table{limits: limits, first: f, rows: f.rows, parts: []part{{name: name}}}, note), nil
}

func newReader(t *table, note func(format string, args ...any)) *Reader {
	converters := t.first.converters()
	for i, leaf := range t.first.schema.leaves {
		if !leaf.logical.fits(leaf.physical, leaf.width) {
			note("the column %.100q has an unknown Parquet type: its stored values are used as they are", leaf.path())
		}
		if c := converters[i]; c.kind == logicalPeriod && periods[c.frequency] == nil {
			note("the periods in the column %.100q are read as numbers: convert them with to_timestamp() in pandas", leaf.path())
		}
	}
	builder := rowBuilder{converters: converters, bytesMax: t.limits.RowBytes}
	return &Reader{table: t, groups: groupCursor{table: t}, builder: builder, note: note}
}

// Columns returns the names of the top-level fields, and then those of the partitions.
func (r *Reader) Columns() (names []string) {
	for _, n := range r.table.fields() {
		names = append(names, n.name)
	}
	for _, p := range r.table.partitions {
		names = append(names, p.name)
	}
	return names
}

// Next returns the next row, or io.EOF.
func (r *Reader) Next() (row Row, err error) {
	if r.err == nil && r.left == 0 {
		r.err = r.nextGroup()
	}
	if r.err != nil {
		return Row{}, r.err
	}
	b := &r.builder
	b.number, b.out, b.entries, r.ends = b.number+1, b.out[:0], 0, r.ends[:0]
	for i, n := range r.table.fields() {
		if start := len(b.out); !b.cell(n) && len(b.out) == start {
			row.Blank = append(row.Blank, i)
		}
		r.ends = append(r.ends, len(b.out))
	}
	if r.left--; r.left == 0 {
		r.checkEnd()
	}
	if !b.fits(0) {
		r.err = named(b.err, r.group.part.name)
		return Row{}, r.err
	}
	row.Cells = make([]string, 0, len(r.ends)+len(r.table.partitions))
	all, start := string(b.out), 0
	for _, end := range r.ends {
		row.Cells, start = append(row.Cells, all[start:end]), end
	}
	row.Cells = append(row.Cells, r.group.part.values...)
	return row, nil
}

func (r *Reader) nextGroup() (err error) {
	r.builder.columns = nil
	if r.group, err = r.groups.next(); err != nil {
		return err
	}
	leaves, memory := r.table.first.schema.leaves, &pageMemory{limit: r.table.limits.PagesBytes}
	r.left, r.builder.columns = r.group.rows, make([]columnReader, len(leaves))
	for i, leaf := range leaves {
		r.builder.columns[i] = r.group.column(leaf, memory)
	}
	return nil
}

// checkEnd verifies that no column has values after the last row of the group.
func (r *Reader) checkEnd() {
	for i := range r.builder.columns {
		if c := r.builder.peek(i); r.builder.err == nil && c.rep != endOfChunk {
			r.builder.err = c.pages.damaged("more values than the table has rows")
		}
	}
}

// Close closes the files of a folder. A Writer for the table must be closed first.
func (r *Reader) Close() error {
	err := r.groups.close()
	if r.closer != nil {
		err = errors.Join(err, r.closer.Close())
	}
	return err
}

// IsText reports whether a column has texts or plain bytes. The values of partitions do not count,
// because they have no type.
func (r *Reader) IsText(column int) bool {
	fields := r.table.fields()
	if column >= len(fields) || fields[column].shape != shapeLeaf {
		return false
	}
	n := fields[column]
	return n.physical == typeByteArray && n.logical.kind != logicalDecimal && n.logical.kind != logicalJSON
}
