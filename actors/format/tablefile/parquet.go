package tablefile

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/parquetfile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// pagesMax is the default of Options.PagesMax.
const pagesMax = 384 << 20

type parquetReader struct {
	rows  *parquetfile.Reader
	file  File // nil for a folder
	names []string
}

// blankCells is the Row.raw of a Parquet row that has empty texts. See parquetfile.Row.
type blankCells []int

func (o Options) parquetLimits() parquetfile.Limits {
	return parquetfile.Limits{Columns: ColumnsMax, RowBytes: RowBytesMax, PagesBytes: cmp.Or(o.PagesMax, pagesMax)}
}

func (s *Source) readParquet(name string, o Options) error {
	if err := o.checkNoHeaderOptions("Parquet"); err != nil {
		return err
	}
	size, err := s.file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	rows, err := parquetfile.Open(s.file, size, name, o.parquetLimits(), s.Note)
	if err != nil {
		return err
	}
	return s.setParquet(rows)
}

// openFolder opens a folder of Parquet parts as one table.
func openFolder(dir string, o Options) (*Source, error) {
	if err := cmp.Or(o.Check(), o.checkNoHeaderOptions("Parquet")); err != nil {
		return nil, err
	}
	s := &Source{dir: o.Dir, folder: dir}
	rows, err := parquetfile.OpenFolder(dir, o.parquetLimits(), s.Note)
	if err == nil {
		err = s.setParquet(rows)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Source) setParquet(rows *parquetfile.Reader) error {
	names, err := s.nameColumns(rows.Columns(), 0)
	if err != nil {
		return errors.Join(err, rows.Close())
	}
	s.Format, s.Reader = Parquet, &parquetReader{rows: rows, file: s.file, names: names}
	return nil
}

func (p *parquetReader) Columns() []string { return p.names }

func (p *parquetReader) Next() (Row, error) {
	r, err := p.rows.Next()
	row := Row{Cells: r.Cells}
	if r.Blank != nil {
		row.raw = blankCells(r.Blank)
	}
	return row, err
}

func (p *parquetReader) Close() error {
	if p.file == nil {
		return p.rows.Close()
	}
	return errors.Join(p.rows.Close(), p.file.Close())
}

// checkOutsideFolder refuses an output in the folder that is read. It would replace a part, or
// become one for the next reader.
func (s *Source) checkOutsideFolder(name string) error {
	if s.folder == "" || name == "" {
		return nil
	}
	folder, err := os.Stat(s.folder)
	if err != nil {
		return err
	}
	at, err := filepath.Abs(name)
	if err != nil {
		return err
	}
	if parent, err := filepath.EvalSymlinks(filepath.Dir(at)); err == nil {
		at = filepath.Join(parent, filepath.Base(at))
	}
	for ; at != filepath.Dir(at); at = filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil && os.SameFile(info, folder) {
			return fault.New(fault.Invalid, "sheet.write", name, "would change the folder of parts that is read").
				WithRemedy("write one file outside %s", s.folder)
		}
	}
	return nil
}

func checkParquetOutput(s *Source, o Output, l layout) error {
	if in, ok := s.Reader.(*parquetReader); ok {
		if err := in.rows.CheckWritable(); err != nil {
			return err
		}
	}
	seen := make(map[string]bool, len(l.names))
	for _, name := range l.names {
		if seen[name] {
			return fault.New(fault.Invalid, "sheet.write", o.Name, "two columns have the name %q, which Parquet does not allow", name).
				WithRemedy("rename one of them, or write CSV")
		}
		seen[name] = true
	}
	return nil
}

type parquetWriter struct {
	*parquetfile.Writer
	l    layout
	note func(format string, args ...any)
}

func newParquet(w io.Writer, s *Source, l layout) (Writer, error) {
	if err := checkParquetOutput(s, Output{}, l); err != nil {
		return nil, err
	}
	var source *parquetfile.Reader
	columns := make([]parquetfile.Column, len(l.names))
	if in, ok := s.Reader.(*parquetReader); ok {
		source = in.rows
		if len(columns) < len(in.names) {
			return nil, fault.New(fault.Conflict, "sheet.write", "", "the table changed while it was read").WithRemedy("start again")
		}
	}
	for i, name := range l.names {
		columns[i] = parquetfile.Column{Name: name, Keep: source != nil}
	}
	for _, at := range l.places {
		columns[at].Keep, columns[at].Type = false, l.of[at].Type
	}
	return &parquetWriter{parquetfile.NewWriter(w, source, columns, s.dir), l, s.Note}, nil
}

func (p *parquetWriter) Write(row Row, values []string) error {
	blank, _ := row.raw.(blankCells)
	return p.Writer.Write(parquetfile.Row{Cells: p.l.cells(row, values), Blank: blank})
}

// Close implements Writer.
func (p *parquetWriter) Close() error {
	for _, name := range p.Untyped() {
		p.note("the column %.100q is written as text, because one of its values does not fit its type", name)
	}
	return p.Writer.Close()
}
