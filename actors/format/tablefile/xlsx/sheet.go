package xlsx

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Values for the header row of Book.Sheet, besides the number of a row.
const (
	GuessHeader  = 0
	NoHeader     = -1
	EarlierRules = -2 // the header and the rows that earlier versions read
)

// ErrEmpty is the error for a sheet without any text or formula.
var ErrEmpty = errors.New("the sheet is empty")

// Notef receives a sentence for the user.
type Notef func(format string, args ...any)

// Sheet reads the rows of one sheet.
type Sheet struct {
	Header    []string // nil with NoHeader
	HeaderRow int      // 0 with NoHeader
	Width     int      // columns up to the last one with a text or formula, from the header down

	book *Book
	info SheetInfo
	survey
	tables []table
	main   *table // see mainTable

	earlierRules bool
	rows         *rowParser
	nextFill     int          // index of the first merged range that has not started
	fills        map[int]fill // by column
}

// fill is the text of a range that is merged over rows.
type fill struct {
	text    string
	bottom  int
	numeric bool
}

// Sheet checks the sheet at an index of b.Sheets, and reads it up to its header row.
func (b *Book) Sheet(index, headerRow int, note Notef) (*Sheet, error) {
	s := &Sheet{book: b, info: b.Sheets[index], fills: map[int]fill{}}
	if err := cmp.Or(s.readSurvey(), s.readTables()); err != nil {
		return nil, err
	}
	switch {
	case len(s.sample) == 0 && s.formulas.missing > 0:
		return nil, fault.New(fault.Invalid, opOpen, b.name, "the sheet %.100q has only formulas without stored values", s.info.Name).
			WithRemedy(calculateRemedy)
	case len(s.sample) == 0:
		return nil, ErrEmpty
	case headerRow == GuessHeader:
		s.HeaderRow = findHeader(s.sample, s.merges, s.declaredHeaders())
	case headerRow == EarlierRules:
		s.HeaderRow, s.earlierRules = s.earlier.header(), true
	case headerRow > 0:
		s.HeaderRow = headerRow
	}
	for column, use := range s.columns {
		if use.content >= max(s.HeaderRow, 1) {
			s.Width = column + 1
		}
	}
	s.main, s.rows = s.mainTable(), b.parseRows(s.info)
	for s.rows.number < s.HeaderRow && s.rows.nextRow() {
		if texts := s.filledRow(); s.rows.number == s.HeaderRow {
			s.Header = texts
		}
	}
	if err := b.partError(s.info.part, s.rows.err); err != nil {
		return nil, err
	}
	if s.HeaderRow > 0 && len(s.Header) == 0 {
		return nil, fault.New(fault.Invalid, opOpen, b.name, "the header row %d of the sheet %.100q is empty", s.HeaderRow, s.info.Name).
			WithRemedy("name a row with text; the first one is row %d", s.sample[0].number)
	}
	s.Width = max(s.Width, len(s.Header))
	clear(s.fills) // a name is no value for the rows below it
	s.report(note)
	return s, nil
}

// FirstRow returns the number of the first row with text.
func (s *Sheet) FirstRow() int { return s.sample[0].number }

// Next returns the number and the texts of the next row that has any text. io.EOF ends the rows.
func (s *Sheet) Next() (int, []string, error) {
	for s.rows.nextRow() {
		if texts := s.filledRow(); len(texts) > 0 && s.rows.err == nil && s.isData(len(texts)) {
			return s.rows.number, texts, nil
		}
	}
	return 0, nil, cmp.Or(s.book.partError(s.info.part, s.rows.err), io.EOF)
}

// IsNumeric reports whether a cell of the last row of Next is stored as a number or a date.
func (s *Sheet) IsNumeric(column int) bool {
	if f, ok := s.fills[column]; ok {
		return f.numeric
	}
	return s.rows.isNumeric(column)
}

// GuessedHeader returns the likely header of the sheet at an index, from its first rows alone. It
// returns nil if the sheet cannot be read.
func (b *Book) GuessedHeader(index int) []string {
	var sample []rowShape
	for p := b.parseRows(b.Sheets[index]); len(sample) < sampleRows && p.nextRow(); {
		if shape := shapeOf(p.number, p.cells); shape.filled > 0 {
			sample = append(sample, shape)
		}
	}
	if len(sample) == 0 {
		return nil
	}
	header := sample[guessHeader(sample)].number
	for p := b.parseRows(b.Sheets[index]); p.nextRow(); {
		if p.number == header {
			return p.texts()
		}
	}
	return nil
}

// filledRow returns the texts of the current row, with the text of each range that is merged over
// it in the first column of that range. A row without a text of its own stays empty.
func (s *Sheet) filledRow() []string {
	p := s.rows
	texts := p.texts()
	for ; s.nextFill < len(s.merges) && s.merges[s.nextFill].top <= p.number; s.nextFill++ {
		if m := s.merges[s.nextFill]; m.top == p.number && m.bottom > m.top && m.left < len(texts) && texts[m.left] != "" {
			s.fills[m.left] = fill{texts[m.left], m.bottom, s.rows.isNumeric(m.left)}
		}
	}
	if len(texts) == 0 {
		return nil
	}
	size := p.rowBytes
	for column, f := range s.fills {
		if f.bottom < p.number {
			delete(s.fills, column)
			continue
		}
		texts = append(texts, make([]string, max(column+1-len(texts), 0))...)
		size += int64(len(f.text) - len(texts[column]))
		texts[column] = f.text
	}
	p.count(len(texts), size)
	return texts
}

// mainTable returns the table that starts in the header row or directly below it, or nil. Of
// several such tables it returns the rightmost one.
func (s *Sheet) mainTable() (main *table) {
	for i, t := range s.tables {
		if (t.hasHeader && t.top == s.HeaderRow || !t.hasHeader && t.top == max(s.HeaderRow+1, s.FirstRow())) &&
			(main == nil || t.right > main.right) {
			main = &s.tables[i]
		}
	}
	return main
}

// isData reports whether the current row, which has that many texts, is a row of the table.
func (s *Sheet) isData(width int) bool {
	if s.earlierRules {
		return s.rows.isDisplayed()
	}
	return !s.isTotalsRow(width)
}

// isTotalsRow reports whether the current row has nothing but the totals of the main table.
func (s *Sheet) isTotalsRow(width int) bool {
	t := s.main
	return t != nil && t.hasTotals && t.bottom == s.rows.number && width <= t.right+1 &&
		shapeOf(t.bottom, s.rows.cells).first >= t.left
}

func (s *Sheet) declaredHeaders() []area {
	all := []area{s.filter}
	for _, t := range s.tables {
		if t.hasHeader {
			all = append(all, t.area)
		}
	}
	return all
}

const calculateRemedy = "open the workbook in a spreadsheet program, recalculate it and save it"

func (s *Sheet) report(note Notef) {
	if f := s.formulas; f.missing > 0 {
		note("formulas without a stored value are read as empty cells (%d, the first in %s): "+calculateRemedy, f.missing, f.firstMissing)
	} else if s.book.uncalculated && f.all > 0 {
		note("the workbook is marked for recalculation, so its formulas may have old values or were never calculated: " + calculateRemedy)
	}
	if i := slices.IndexFunc(s.merges, func(m area) bool { return m.top > s.HeaderRow && m.bottom > m.top }); i >= 0 {
		note("a cell that is merged over rows, such as %s, counts for each of its rows", s.merges[i])
	}
	if t := s.main; t != nil && t.hasTotals && !s.earlierRules {
		note("the totals of the table %.100q in row %d are not read as data", t.name, t.bottom)
	}
}
