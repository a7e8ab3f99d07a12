package textio

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Form is the way in which a text holds its rows.
type Form uint8

// Forms of tables.
const (
	Delimited   Form = iota // CSV, TSV and the like
	JSONLines               // one object after the other
	JSONObject              // JSONLines with a single line
	JSONList                // a list of objects
	JSONColumns             // an object of columns, as pandas writes it by default
)

// Errors of NewTable and of its rows, for which the caller knows the remedy.
var (
	ErrHeaderRow = errors.New("cannot be the header")
	ErrNoRows    = errors.New("the data is a single JSON object, which has no rows")
)

// aboveMax bounds the text above the header, in bytes.
const aboveMax = 1 << 20

// TableOptions override the guesses of NewTable.
type TableOptions struct {
	HeaderRow int  // from 1; empty rows count, and a "sep=" line does not; 0: it is guessed
	NoHeader  bool // Columns is empty, and the first row is data
	// ColumnsMax bounds the memory of a row. A wider row or table is cut to ColumnsMax+1 columns,
	// and the caller must refuse it. 0 means no bound.
	ColumnsMax int

	NoJSONColumns bool // An object of columns is one row, as for NewReader.
}

// Table is a Reader that keeps what a caller needs to write the file again. It reads more forms of
// JSON than NewReader. The rows of NewReader must not change, because running tasks depend on them.
type Table struct {
	*Reader
	Form      Form
	HeaderRow int        // as in TableOptions; 0 without a header
	Above     [][]string // the rows above the header
	CRLF      bool       // the first row ends with CRLF
	cells     *cells     // nil in JSON
	keys      *names     // nil unless it is JSON
}

// NewTable reads the start of a table in UTF-8 (see Text).
func NewTable(r io.Reader, o TableOptions) (*Table, error) {
	w := &window{r: r}
	if err := w.fill(sampleMax); err != nil {
		return nil, err
	}
	w.at += len(w.rest()) - len(TrimMark(w.rest()))
	t := &Table{Reader: &Reader{}}
	if looksLikeJSON(w) {
		return t, t.openJSON(w, o)
	}
	return t, t.openCells(w, o)
}

func (t *Table) openCells(w *window, o TableOptions) error {
	c := beginCells(w)
	t.in, t.cells, c.cellsMax = c, c, o.ColumnsMax
	guess := layoutOf(w.rest(), w.end)
	named, begin := excelSeparator(w.rest())
	c.separator = guess.separator
	c.skip(begin)
	guessed := o.HeaderRow == 0 && !o.NoHeader
	var above []byte
	for t.HeaderRow = 1; t.HeaderRow < o.HeaderRow || guessed && begin+len(above) < guess.header; t.HeaderRow++ {
		r, err := c.record()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if len(above)+r.size > aboveMax {
			return fmt.Errorf("row %d %w: the rows above it have more than %d bytes", o.HeaderRow, ErrHeaderRow, aboveMax)
		}
		above = append(above, w.rest()[:r.size]...)
		c.skip(r.size)
	}
	if err := w.fill(sampleMax); err != nil {
		return err
	}
	if !guessed && named == 0 {
		c.separator = separatorOf(w.rest(), w.end, o.NoHeader)
	}
	t.Above = rowsAbove(above, c.separator)
	first, err := c.record()
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case o.HeaderRow > 0 && first.blank():
		return fmt.Errorf("row %d %w, because it is empty", o.HeaderRow, ErrHeaderRow)
	}
	t.CRLF = bytes.HasSuffix(w.rest()[:first.size], []byte("\r\n"))
	if o.NoHeader {
		t.HeaderRow = 0
		return nil
	}
	return c.readHeader()
}

// rowsAbove returns the cells of the text above a header, without the lines that only draw a frame.
func rowsAbove(text []byte, separator byte) (rows [][]string) {
	for len(text) > 0 {
		s := scan{text: text, whole: true, separator: separator}
		r, _ := s.next()
		if !ruled(text[:r.size], separator) {
			rows = append(rows, r.cells)
		}
		text = text[r.size:]
	}
	return rows
}

// Written returns the cells of the newest row, or of the header, with their quotes and line ends
// as they are in the file. It returns nil if the row has no quote, and in JSON.
func (t *Table) Written() []string {
	if t.cells == nil || bytes.IndexByte(t.cells.newest, '"') < 0 {
		return nil
	}
	text, from := string(t.cells.newest), 0
	written := make([]string, len(t.cells.ends))
	for i, end := range t.cells.ends {
		written[i], from = text[from:end], end+1
	}
	return written
}

// Gap returns what was skipped before the newest row.
func (t *Table) Gap() Gap {
	if t.cells == nil {
		return Gap{}
	}
	return t.cells.gap
}

// Gap counts the empty rows between two rows of a delimited text.
type Gap struct {
	Lines int // without any character
	Rows  int // with empty cells
}

// RepeatedKey returns the newest key that occurred twice in one JSON object, or "".
func (t *Table) RepeatedKey() string {
	if t.keys == nil {
		return ""
	}
	return t.keys.repeated
}
