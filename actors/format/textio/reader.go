package textio

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// RowMax bounds a row, in bytes. A quote that nothing closes within them is an ordinary character.
const RowMax = 16 << 20

// Errors of tables that have no rows.
var (
	ErrEmpty  = errors.New("the table is empty")
	ErrHeader = errors.New("no rows below the header")
)

// Row is one row of a table.
type Row struct {
	Number int      // from 1; empty rows, the header and what is above it do not count
	Line   int      // of the text where it begins, from 1; 0 in a JSON list
	Cells  []string // in the order of the columns; there may be more or fewer
}

// Reader reads the rows of a table one after the other, in the memory of one row.
type Reader struct {
	in     source
	number int
}

// source is a form of tables. Its rows are not empty, and io.EOF ends them.
type source interface {
	next() (Row, error)
	text() string // the newest row as written, its lines ended by LF
	columns() []string
	header() string // the row of names as written, ended by LF; "" where each row has the names
}

// NewReader reads the header of a table in UTF-8 (see Text): CSV, TSV or the like, JSON Lines, or a JSON list.
func NewReader(r io.Reader) (*Reader, error) {
	w := &window{r: r}
	if err := w.fill(sampleMax); err != nil {
		return nil, err
	}
	in, err := jsonSource(w)
	if in == nil && err == nil {
		in, err = newCells(w)
	}
	return &Reader{in: in}, err
}

// Columns are the names of the columns, in order. In JSON each row may add some.
func (t *Reader) Columns() []string { return t.in.columns() }

// Header is the row of names as written, ended by LF, or "" in JSON.
func (t *Reader) Header() string { return t.in.header() }

// Separator is the character between two cells; 0 in JSON, and in a table with one column.
func (t *Reader) Separator() byte {
	if c, ok := t.in.(*cells); ok {
		return c.separator
	}
	return 0
}

// Text is the newest row as written. Its lines end with LF, the last one of a file where it had an end.
func (t *Reader) Text() string { return t.in.text() }

// Next returns the next row that is not empty. io.EOF ends the table; one without any rows gives ErrHeader or ErrEmpty.
func (t *Reader) Next() (Row, error) {
	row, err := t.in.next()
	switch {
	case errors.Is(err, io.EOF) && t.number == 0 && t.Header() == "":
		return Row{}, ErrEmpty
	case errors.Is(err, io.EOF) && t.number == 0:
		return Row{}, ErrHeader
	case errors.Is(err, io.EOF):
		return Row{}, io.EOF
	case err != nil:
		return Row{}, fmt.Errorf("row %d: %w", t.number+1, err)
	}
	t.number++
	row.Number = t.number
	return row, nil
}

// window is the part of a stream that is in memory.
type window struct {
	r   io.Reader
	buf []byte
	at  int // of the first byte that was not taken
	end bool
}

func (w *window) rest() []byte { return w.buf[w.at:] }

// fill reads on until there are n bytes, or the stream ends.
func (w *window) fill(n int) error {
	if len(w.buf)-w.at >= n || w.end {
		return nil
	}
	if cap(w.buf)-w.at < n {
		buf := make([]byte, 0, max(n, sampleMax))
		if cap(w.buf) >= n {
			buf = w.buf[:0]
		}
		w.buf, w.at = append(buf, w.buf[w.at:]...), 0
	}
	for len(w.buf)-w.at < n {
		m, err := w.r.Read(w.buf[len(w.buf):cap(w.buf)])
		w.buf = w.buf[:len(w.buf)+m]
		if errors.Is(err, io.EOF) {
			w.end = true
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reader reads the rest of the stream.
func (w *window) reader() io.Reader {
	if w.end {
		return bytes.NewReader(w.rest())
	}
	return io.MultiReader(bytes.NewReader(w.rest()), w.r)
}
