package tablefile

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/parquetfile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/xlsx"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// checkWorkbookOutput is the part of CheckOutput for XLSX.
func checkWorkbookOutput(s *Source, o Output, l layout) error {
	if at := slices.IndexFunc(l.names, tooLongForCell); at >= 0 && (s.Format != XLSX || at >= len(o.Columns)) {
		return fault.New(fault.TooLarge, "sheet.write", o.Name, "the name of column %d has more than the %d characters that a cell holds",
			at+1, xlsx.TextMax).WithRemedy("shorten it, or write CSV, JSON Lines or Parquet")
	}
	if w, ok := s.Reader.(*workbook); ok {
		_, err := w.plan(s, o.Name, layoutOf(w.names, l.added))
		return err
	}
	if c := s.longCell; c.row > 0 {
		return fault.New(fault.TooLarge, "sheet.write", o.Name, "row %d has more than the %d characters that a cell holds in column %.100q",
			c.row, xlsx.TextMax, c.column).WithRemedy("write CSV, JSON Lines or Parquet")
	}
	return xlsx.CheckSize(o.Name, o.Rows+1, len(l.names))
}

func tooLongForCell(text string) bool {
	return len(text) > xlsx.TextMax && xlsx.Length(text) > xlsx.TextMax
}

// longCell is the first cell of a Source that a workbook cannot hold.
type longCell struct {
	row    int // from 1, without the header; 0 if there is no such cell
	column string
	rows   int // that were examined
}

// examine is called with each row that is read.
func (c *longCell) examine(r Reader, row Row) {
	if c.rows++; c.row == 0 {
		if at := slices.IndexFunc(row.Cells, tooLongForCell); at >= 0 {
			c.row, c.column = c.rows, r.Columns()[at]
		}
	}
}

func (w *workbook) plan(s *Source, name string, l layout) (*xlsx.Plan, error) {
	columns := make([]xlsx.Column, len(l.places))
	for i, at := range l.places {
		if at >= len(w.names) {
			at = -1
		}
		columns[i] = xlsx.Column{Name: l.added[i].Name, Replaces: at, Dates: l.added[i].Type == Date}
	}
	return w.sheet.Plan(name, columns, s.Note)
}

// workbookEditor sets columns in a copy of a workbook, of which everything else stays as it is.
type workbookEditor struct {
	*xlsx.Editor
	l layout
}

func editWorkbook(out io.Writer, s *Source, name string, l layout) (Writer, error) {
	w := s.Reader.(*workbook)
	// A new column must not take the position of a column of the sheet that the caller left out.
	l = layoutOf(w.names, l.added)
	plan, err := w.plan(s, name, l)
	if err != nil {
		return nil, err
	}
	editor, err := plan.Edit(out, s.Note)
	if err != nil {
		return nil, err
	}
	return &workbookEditor{editor, l}, nil
}

// Write implements Writer. A cell whose text stays the same keeps its type and its formula.
func (e *workbookEditor) Write(row Row, values []string) error {
	cells := make([]xlsx.Value, len(values))
	for i, at := range e.l.places {
		cells[i] = answerCell(values[i], e.l.added[i])
		cells[i].Keep = at < len(row.Cells) && row.Cells[at] == values[i]
	}
	return e.Editor.Write(row.raw.(int), cells)
}

// workbookWriter writes a new workbook.
type workbookWriter struct {
	*xlsx.Writer
	l     layout
	cells []xlsx.Value
}

func newWorkbook(out io.Writer, s *Source, name string, l layout) (Writer, error) {
	var dates []int
	for at, a := range l.of {
		if a.Type == Date {
			dates = append(dates, at)
		}
	}
	writer, err := xlsx.Create(out, name, s.Note, dates...)
	if err != nil {
		return nil, err
	}
	w := &workbookWriter{writer, l, make([]xlsx.Value, len(l.names))}
	for i, name := range l.names {
		w.cells[i].Text = name
	}
	return w, writer.Write(w.cells)
}

// Write implements Writer.
func (w *workbookWriter) Write(row Row, values []string) error {
	for i, text := range w.l.cells(row, values) {
		if w.cells[i] = answerCell(text, w.l.of[i]); isPlainNumber(text) {
			w.cells[i].Type = xlsx.Number
		}
	}
	return w.Writer.Write(w.cells)
}

// answerCell returns the cell for an answer. A number with more digits than Excel keeps is a text.
func answerCell(text string, a Added) xlsx.Value {
	v := xlsx.Value{Text: text}
	switch {
	case a.Type == Date:
		v.Type = xlsx.Date
	case !a.Bare:
	case text == "true" || text == "false":
		v.Type = xlsx.Boolean
	case fewDigits(text) && parquetfile.IsNumber(text):
		if n, err := strconv.ParseFloat(text, 64); err == nil && math.Abs(n) < 1e308 {
			v.Type = xlsx.Number
		}
	}
	return v
}

// isPlainNumber reports whether a text is a number that is read back as the same text, unlike
// "007" and "1.50".
func isPlainNumber(text string) bool {
	if text == "" || !fewDigits(text) || text == "-0" || text[len(text)-1] < '0' || text[len(text)-1] > '9' {
		return false
	}
	n, err := strconv.ParseFloat(text, 64)
	return err == nil && strconv.FormatFloat(n, 'f', -1, 64) == text && (n == 0 || math.Abs(n) >= 1e-9)
}

// fewDigits reports whether Excel keeps all digits of a number. The sign, the point and leading
// zeros do not count.
func fewDigits(number string) bool {
	digits := strings.TrimLeft(number, "-0.")
	return len(digits)-strings.Count(digits, ".") <= xlsx.DigitsMax
}
