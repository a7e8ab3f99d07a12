package tablefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/xlsx"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// workbook reads a sheet. The raw value of a Row is its number in the sheet.
type workbook struct {
	file  File
	book  *xlsx.Book
	sheet *xlsx.Sheet
	names []string
}

// isWorkbook reports whether a zip archive is a workbook, wherever in the archive its parts are.
func isWorkbook(f File) bool {
	size, err := f.Seek(0, io.SeekEnd)
	_, rewindErr := f.Seek(0, io.SeekStart)
	return err == nil && rewindErr == nil && xlsx.IsWorkbook(f, size)
}

// refuseSpreadsheet returns the error for a spreadsheet in a format that is not read.
func refuseSpreadsheet(f File, name, format string) error {
	if xlsx.IsEncrypted(f) {
		return fault.New(fault.Invalid, "sheet.open", name, "cannot be read, because it is encrypted with a password").
			WithRemedy("open it in a spreadsheet program, and save it as .xlsx without a password")
	}
	return fault.New(fault.Invalid, "sheet.open", name, "cannot be read, because it is %s", format).
		WithRemedy("save it as an Excel workbook (.xlsx) or as CSV")
}

func (s *Source) readWorkbook(name string, o Options) error {
	size, err := s.file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	archive, err := xlsx.OpenArchive(s.file, size, name, xlsx.Limits{Packed: o.PackedMax, Unpacked: o.UnpackedMax, Row: RowBytesMax})
	if err != nil {
		return err
	}
	w := &workbook{file: s.file}
	if w.book, err = xlsx.Open(archive); err != nil {
		return err
	}
	for _, info := range w.book.Sheets {
		s.Sheets = append(s.Sheets, info.Name)
	}
	if err := w.chooseSheet(s, name, o); err != nil {
		return err
	}
	s.HeaderRow = w.sheet.HeaderRow
	s.DiffersFromEarlier = o.Sheet == "" && s.Sheet != s.Sheets[0] || w.sheet.DiffersFromEarlier()
	if o.HeaderRow == 0 && w.sheet.HeaderRow > w.sheet.FirstRow() {
		s.Note("row %d is taken as the header, and the rows above it are not read as data: to change that, use %s",
			w.sheet.HeaderRow, o.headerOptions())
	}
	if w.names, err = s.nameColumns(w.sheet.Header, w.sheet.Width); err != nil {
		return err
	}
	s.Reader, s.Hint = w, w.hint(s.Sheet, o)
	return nil
}

// chooseSheet opens the sheet that the options name, or else the first visible one with any text.
func (w *workbook) chooseSheet(s *Source, name string, o Options) (err error) {
	header := o.HeaderRow
	if o.NoHeader {
		header = xlsx.NoHeader
	}
	if o.EarlierRules && len(s.Sheets) > 0 {
		header, o.Sheet = xlsx.EarlierRules, cmp.Or(o.Sheet, s.Sheets[0])
	}
	refuse := func(format string, args ...any) error {
		err := fault.New(fault.Invalid, "sheet.open", name, format, args...)
		if others := w.otherSheets(s.Sheet); others != "" {
			return err.WithRemedy("use %s with one of: %s", o.option("sheet"), others)
		}
		return err.WithRemedy("use a workbook with a table in it")
	}
	if o.Sheet != "" {
		at := Find(s.Sheets, o.Sheet)
		if at < 0 {
			return refuse("has no sheet %.100q", o.Sheet)
		}
		if s.Sheet = s.Sheets[at]; !w.book.Sheets[at].Cells {
			return refuse("the sheet %.100q is a chart, a dialog or a macro sheet, and has no table", s.Sheet)
		}
		if w.sheet, err = w.book.Sheet(at, header, s.Note); errors.Is(err, xlsx.ErrEmpty) {
			return refuse("the sheet %.100q is empty", s.Sheet)
		}
		return err
	}
	for at, info := range w.book.Sheets {
		if info.Hidden || !info.Cells {
			continue
		}
		if w.sheet, err = w.book.Sheet(at, header, s.Note); errors.Is(err, xlsx.ErrEmpty) {
			continue
		}
		s.Sheet = info.Name
		if others := w.otherSheets(s.Sheet); others != "" {
			s.Note("the sheet %.100q is read; %s selects another one: %s", s.Sheet, o.option("sheet"), others)
		}
		return err
	}
	if slices.ContainsFunc(w.book.Sheets, func(info xlsx.SheetInfo) bool { return info.Hidden && info.Cells }) {
		return refuse("all visible sheets of the workbook are empty")
	}
	return fault.New(fault.Invalid, "sheet.open", name, "all sheets of the workbook are empty").
		WithRemedy("use a workbook with a table in it")
}

// sheetsListedMax bounds the sheets that a message lists, and that are searched for a column.
const sheetsListedMax = 50

// otherSheets lists the sheets with cells, except one.
func (w *workbook) otherSheets(except string) string {
	var names []string
	for _, info := range w.book.Sheets {
		switch {
		case info.Name == except || !info.Cells:
		case len(names) == sheetsListedMax:
			return strings.Join(names, ", ") + " and more"
		case info.Hidden:
			names = append(names, fmt.Sprintf("%.100s (hidden)", info.Name))
		default:
			names = append(names, fmt.Sprintf("%.100s", info.Name))
		}
	}
	return strings.Join(names, ", ")
}

// hint returns the remedy if the sheet lacks a wanted column: another sheet, or another header.
func (w *workbook) hint(current string, o Options) string {
	hasAll := func(columns []string) bool {
		var index Index
		index.Extend(columns)
		return !slices.ContainsFunc(o.Wanted, func(name string) bool { return index.Find(name) < 0 })
	}
	if hasAll(w.names) {
		return ""
	}
	for at, info := range w.book.Sheets[:min(len(w.book.Sheets), sheetsListedMax)] {
		if info.Name != current && info.Cells && hasAll(w.book.GuessedHeader(at)) {
			return fmt.Sprintf("the sheet %.100q has that column: use %s %.100q", info.Name, o.option("sheet"), info.Name)
		}
	}
	return "if the names are in another row or missing, use " + o.headerOptions()
}

// Columns implements Reader.
func (w *workbook) Columns() []string { return w.names }

// Next implements Reader.
func (w *workbook) Next() (Row, error) {
	number, cells, err := w.sheet.Next()
	if err != nil {
		return Row{}, err
	}
	return Row{Cells: cells, raw: number}, nil
}

// Close implements Reader.
func (w *workbook) Close() error { return w.file.Close() }

// Extension returns the extension, without a dot, that fits an output of s in a format. A workbook
// with macros and a template keep their kind.
func (s *Source) Extension(format string) string {
	if r, ok := s.Reader.(Remote); ok {
		return r.Extension(format)
	}
	if w, ok := s.Reader.(*workbook); ok && format == XLSX {
		return w.book.Extension()
	}
	return format
}
