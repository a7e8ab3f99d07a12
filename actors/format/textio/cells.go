package textio

import (
	"bytes"
	"fmt"
	"io"
)

// cells reads the rows of CSV, TSV and the like.
type cells struct {
	w         *window
	separator byte
	names     []string
	head      string
	line      int // of the next row
	newest    []byte
	fenced    bool  // the table stands in a Markdown fence
	cellsMax  int   // as in scan
	ends      []int // of the cells in newest
	gap       Gap   // before newest
}

// fence begins and ends a table that was copied out of a chat.
var fence = []byte("```")

func newCells(w *window) (*cells, error) {
	c := beginCells(w)
	l := layoutOf(w.rest(), w.end)
	c.separator = l.separator
	c.skip(l.header)
	return c, c.readHeader()
}

// beginCells skips byte order marks and the start of a Markdown fence.
func beginCells(w *window) *cells {
	w.at += len(w.rest()) - len(TrimMark(w.rest()))
	c := &cells{w: w, line: 1, fenced: bytes.HasPrefix(w.rest(), fence)}
	if end := bytes.IndexByte(w.rest(), '\n'); c.fenced && end >= 0 {
		c.skip(end + 1)
	}
	return c
}

func (c *cells) readHeader() error {
	header, err := c.next()
	if err == io.EOF {
		return ErrEmpty
	}
	if err != nil {
		return fmt.Errorf("the header: %w", err)
	}
	c.names = header.Cells
	if c.head = c.text(); c.head[len(c.head)-1] != '\n' {
		c.head += "\n"
	}
	return nil
}

func (c *cells) columns() []string { return c.names }
func (c *cells) header() string    { return c.head }
func (c *cells) text() string      { return lineFeeds(string(c.newest)) }

// skip takes text that is no row.
func (c *cells) skip(size int) {
	c.line += LineEnds(c.w.rest()[:size])
	c.w.at += size
}

func (c *cells) next() (Row, error) {
	c.gap = Gap{}
	for {
		afterCR := bytes.HasSuffix(c.newest, []byte("\r"))
		r, err := c.record()
		if err != nil {
			return Row{}, err
		}
		row := Row{Line: c.line, Cells: r.cells}
		c.newest = c.w.rest()[:r.size]
		c.skip(r.size)
		if c.fenced && bytes.Equal(bytes.TrimSpace(c.newest), fence) {
			return Row{}, io.EOF
		}
		switch {
		case afterCR && string(c.newest) == "\r\n": // Python ends lines with CR CR LF on Windows.
		case len(bytes.Trim(c.newest, "\r\n")) == 0:
			c.gap.Lines++
		case r.blank():
			c.gap.Rows++
		case !ruled(c.newest, c.separator):
			return row, nil
		}
	}
}

// ruled tells whether a row is a line between rows, as Markdown and the shells of databases draw them.
func ruled(row []byte, separator byte) bool {
	return separator == '|' && bytes.Contains(row, []byte("--")) && len(bytes.Trim(row, "-+|: \t\r\n")) == 0
}

// record scans the next record, in as much text as that takes.
func (c *cells) record() (record, error) {
	for size := sampleMax; ; size *= 2 {
		if err := c.w.fill(size / 2); err != nil {
			return record{}, err
		}
		text := c.w.rest()
		if c.w.end && len(text) == 0 {
			return record{}, io.EOF
		}
		if r, ok := c.scan(text, c.w.end); ok {
			return r, nil
		}
		if len(text) < RowMax {
			continue
		}
		if r, _ := c.scan(text, true); r.size < len(text) {
			return r, nil // a quote that nothing closes
		}
		return record{}, fmt.Errorf("line %d begins a row of more than %d bytes", c.line, RowMax)
	}
}

func (c *cells) scan(text []byte, whole bool) (record, bool) {
	s := scan{text: text, whole: whole, separator: c.separator, columns: len(c.names), cellsMax: c.cellsMax, cellEnds: c.ends[:0]}
	r, ok := s.next()
	c.ends = s.cellEnds
	return r, ok
}

// LineEnds counts the lines that end in a text: with LF, CRLF or CR.
func LineEnds(text []byte) int {
	return bytes.Count(text, []byte("\n")) + bytes.Count(text, []byte("\r")) - bytes.Count(text, []byte("\r\n"))
}
