package tablefile

import (
	"archive/zip"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// titlesMax is how many lines above a header are looked at.
const titlesMax = 20

// workbook reads a sheet.
type workbook struct {
	file   File
	book   *excelize.File
	rows   *excelize.Rows
	names  []string
	header int // its row, from 1
	number int // of the newest row
}

func (s *Source) readWorkbook(name string, o Options) error {
	var err error
	if s.Unpacked, err = o.fits(s.file, name); err != nil {
		return err
	}
	if o.Load != nil {
		if err := o.Load(); err != nil {
			return err
		}
	}
	book, err := excelize.OpenReader(s.file, excelize.Options{TmpDir: s.dir})
	if err != nil {
		return err
	}
	w := &workbook{file: s.file, book: book}
	s.Reader, s.Sheet, s.Sheets = w, o.Sheet, book.GetSheetList()
	if err := w.open(s, name, o); err != nil {
		return errors.Join(err, book.Close())
	}
	return nil
}

// open finds the sheet and its header.
func (w *workbook) open(s *Source, name string, o Options) (err error) {
	if s.Sheet == "" && len(s.Sheets) > 0 {
		s.Sheet = s.Sheets[0]
	}
	at, err := w.book.GetSheetIndex(s.Sheet)
	if err != nil || at < 0 {
		return fault.New(fault.Invalid, "sheet.open", name, "has no sheet %q", s.Sheet).WithRemedy("use one of: %s", strings.Join(s.Sheets, ", "))
	}
	if w.header, err = headerOf(w.book, s.Sheet); err != nil {
		return err
	}
	if w.header == 0 {
		return fault.New(fault.Invalid, "sheet.open", s.Sheet, "the sheet is empty").WithRemedy("name another sheet: %s NAME", o.option("sheet"))
	}
	if w.rows, err = w.book.Rows(s.Sheet); err != nil {
		return err
	}
	for w.number < w.header {
		if w.names, err = w.next(); err != nil {
			return errors.Join(err, w.rows.Close())
		}
	}
	return nil
}

// directoryMax bounds the list of the files in a workbook, in bytes; an entry has 46 or more.
const directoryMax = 1 << 20

// fits returns how large the files in a workbook are, and refuses one that needs too much memory. It reads only the list of the files in it. A file that is longer than the list says is refused as it is read.
func (o Options) fits(f File, name string) (unpacked int64, err error) {
	if o.PackedMax == 0 || o.UnpackedMax == 0 {
		return 0, nil
	}
	tooLarge := func(format string, args ...any) (int64, error) {
		return 0, fault.New(fault.TooLarge, "sheet.open", name, format, args...).WithRemedy("save the sheet as CSV or Parquet, which may have any size")
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return 0, err
	}
	if size > o.PackedMax {
		return tooLarge("the workbook has %.1f MB; the limit for workbooks is %d MB", float64(size)/1e6, o.PackedMax/1e6)
	}
	files, err := zip.NewReader(&atMost{f, directoryMax}, size)
	if errors.Is(err, errDirectory) {
		return tooLarge("the workbook has too many files in it")
	}
	if err != nil {
		return 0, err
	}
	for _, x := range files.File {
		if x.UncompressedSize64 > uint64(o.UnpackedMax-unpacked) {
			return tooLarge("the workbook has more than %d MB when it is unpacked, which is the limit for workbooks", o.UnpackedMax/1e6)
		}
		unpacked += int64(x.UncompressedSize64)
	}
	return unpacked, nil
}

var errDirectory = errors.New("the list of files is too long")

// atMost reads so many bytes in all.
type atMost struct {
	io.ReaderAt
	left int64
}

// ReadAt is io.ReaderAt's.
func (a *atMost) ReadAt(b []byte, at int64) (int, error) {
	if a.left -= int64(len(b)); a.left < 0 {
		return 0, errDirectory
	}
	return a.ReaderAt.ReadAt(b, at)
}

// headerOf returns the row with the names of the columns: the first one that has at least half as many cells as the fullest of the first rows. 0: the sheet is empty.
func headerOf(book *excelize.File, sheet string) (int, error) {
	rows, err := book.Rows(sheet)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	var filled []int
	most := 0
	for rows.Next() && len(filled) < titlesMax {
		cells, err := rows.Columns()
		if err != nil {
			return 0, err
		}
		n := 0
		for _, c := range cells {
			if strings.TrimSpace(c) != "" {
				n++
			}
		}
		filled, most = append(filled, n), max(most, n)
	}
	for i, n := range filled {
		if n > 0 && 2*n > most {
			return i + 1, rows.Error()
		}
	}
	return 0, rows.Error()
}

func (w *workbook) next() ([]string, error) {
	if !w.rows.Next() {
		if err := w.rows.Error(); err != nil {
			return nil, err
		}
		return nil, io.EOF
	}
	w.number++
	return w.rows.Columns()
}

func (w *workbook) Columns() []string { return w.names }

func (w *workbook) Next() (Row, error) {
	for {
		cells, err := w.next()
		if err != nil {
			return Row{}, err
		}
		if strings.Join(cells, "") == "" {
			continue
		}
		for len(w.names) < len(cells) { // cells beside the table
			name, err := excelize.ColumnNumberToName(len(w.names) + 1)
			if err != nil {
				return Row{}, err
			}
			w.names = append(w.names, name)
		}
		return Row{Cells: cells, raw: w.number}, nil
	}
}

func (w *workbook) Close() error {
	err := w.rows.Close()
	if e := w.book.Close(); err == nil {
		err = e
	}
	if e := w.file.Close(); err == nil {
		err = e
	}
	return err
}

// checkWorkbookOutput is the part of CheckOutput for XLSX.
func checkWorkbookOutput(_ *Source, o Output, _ layout) error {
	if o.Rows >= excelize.TotalRows {
		return fault.New(fault.TooLarge, "sheet.write", o.Name, "a sheet has at most %d rows", excelize.TotalRows).
			WithRemedy("write CSV or Parquet")
	}
	return nil
}

// editor adds columns to a workbook, of which everything else stays as it is.
type editor struct {
	w     io.Writer
	book  *excelize.File
	sheet string
	l     layout
}

func editWorkbook(w io.Writer, s *Source, l layout) (Writer, error) {
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	book, err := excelize.OpenReader(s.file, excelize.Options{TmpDir: s.dir})
	if err != nil {
		return nil, err
	}
	e := &editor{w: w, book: book, sheet: s.Sheet, l: l}
	for i, at := range l.places {
		if err := e.set(at, s.Reader.(*workbook).header, l.added[i].Name, false); err != nil {
			return nil, err
		}
	}
	return e, nil
}

func (e *editor) set(column, row int, text string, bare bool) error {
	cell, err := excelize.CoordinatesToCellName(column+1, row)
	if err != nil {
		return err
	}
	return e.book.SetCellValue(e.sheet, cell, excelValue(text, bare))
}

func (e *editor) Write(row Row, values []string) error {
	for i, at := range e.l.places {
		if at < len(row.Cells) && row.Cells[at] == values[i] { // it keeps its type and format
			continue
		}
		if err := e.set(at, row.raw.(int), values[i], e.l.added[i].Bare); err != nil {
			return err
		}
	}
	return nil
}

func (e *editor) Close() error {
	err := e.book.Write(e.w)
	if e := e.book.Close(); err == nil {
		err = e
	}
	return err
}

// newSheet writes a workbook row by row.
type newSheet struct {
	w    io.Writer
	book *excelize.File
	out  *excelize.StreamWriter
	l    layout
	row  int
}

func newWorkbook(w io.Writer, dir string, l layout) (Writer, error) {
	s := &newSheet{w: w, book: excelize.NewFile(excelize.Options{TmpDir: dir}), l: l}
	var err error
	if s.out, err = s.book.NewStreamWriter(s.book.GetSheetName(0)); err != nil {
		return nil, err
	}
	return s, s.write(l.names, func(string, int) any { return nil })
}

// write writes cells; value may return another value than the text.
func (s *newSheet) write(cells []string, value func(text string, column int) any) error {
	s.row++
	if s.row > excelize.TotalRows {
		return fault.New(fault.TooLarge, "sheet.write", "", "a sheet has at most %d rows", excelize.TotalRows).WithRemedy("write CSV or Parquet")
	}
	out := make([]any, len(cells))
	for i, c := range cells {
		if out[i] = value(c, i); out[i] == nil && c != "" {
			out[i] = excelValue(c, false)
		}
	}
	at, err := excelize.CoordinatesToCellName(1, s.row)
	if err != nil {
		return err
	}
	return s.out.SetRow(at, out)
}

func (s *newSheet) Write(row Row, values []string) error {
	return s.write(s.l.cells(row, values), func(text string, column int) any {
		n, err := strconv.ParseFloat(text, 64)
		added := s.l.bare(column)
		if err == nil && len(text) <= digitsMax && (added || strconv.FormatFloat(n, 'f', -1, 64) == text) {
			return n
		}
		return nil
	})
}

// digitsMax is how many digits of a number Excel keeps.
const digitsMax = 15

// excelValue is a value as a cell has it. A text stays a text, whatever it begins with. Excel has 32,767 characters in a cell: the rest is cut.
func excelValue(text string, bare bool) any {
	if bare {
		if n, err := strconv.ParseFloat(text, 64); err == nil && len(text) <= digitsMax {
			return n
		}
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	}
	return text
}

func (s *newSheet) Close() error {
	err := s.out.Flush()
	if err == nil {
		err = s.book.Write(s.w)
	}
	if e := s.book.Close(); err == nil {
		err = e
	}
	return err
}
