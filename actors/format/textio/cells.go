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
	fenced    bool // the table stands in a Markdown fence
}

// fence begins and ends a table that was copied out of a chat.
var fence = []byte("```")

func newCells(w *window) (*cells, error) {
	w.at += len(w.rest()) - len(TrimMark(w.rest()))
	c := &cells{w: w, line: 1, fenced: bytes.HasPrefix(w.rest(), fence)}
	if end := bytes.IndexByte(w.rest(), '\n'); c.fenced && end >= 0 {
		c.skip(end + 1)
	}
	l := layoutOf(w.rest(), w.end)
	c.separator = l.separator
	c.skip(l.header)
	header, err := c.next()
	if err == io.EOF {
		return nil, ErrEmpty
	}
	if err != nil {
		return nil, fmt.Errorf("the header: %w", err)
	}
	c.names = header.Cells
	if c.head = c.text(); c.head[len(c.head)-1] != '\n' {
		c.head += "\n"
	}
	return c, nil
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
	for {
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
		if !r.blank() && !ruled(c.newest, c.separator) {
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
		s := scan{text: text, whole: c.w.end, separator: c.separator, columns: len(c.names)}
		if r, ok := s.next(); ok {
			return r, nil
		}
		if len(text) < RowMax {
			continue
		}
		s = scan{text: text, whole: true, separator: c.separator, columns: len(c.names)}
		if r, _ := s.next(); r.size < len(text) {
			return r, nil // a quote that nothing closes
		}
		return record{}, fmt.Errorf("line %d begins a row of more than %d bytes", c.line, RowMax)
	}
}

// LineEnds counts the lines that end in a text: with LF, CRLF or CR.
func LineEnds(text []byte) int {
	return bytes.Count(text, []byte("\n")) + bytes.Count(text, []byte("\r")) - bytes.Count(text, []byte("\r\n"))
}
