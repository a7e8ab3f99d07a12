// Package ndjson cuts a stream of newline-delimited JSON into lines in constant memory. It
// looks at no JSON: server and client share it so that they agree on what a line is.
package ndjson

import (
	"bytes"
	"errors"
	"io"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// Reader cuts a stream into lines.
type Reader struct{ in *textio.Lines }

// Line is one line of a stream with something on it.
type Line struct {
	Number  int    // from 1; blank lines count too
	Text    []byte // owned by whoever has the line; nil when TooLong
	TooLong bool
}

// TrimBOM returns b without a byte order mark.
func TrimBOM(b []byte) []byte { return textio.TrimMark(b) }

// NewReader reads lines of at most max bytes from r.
func NewReader(r io.Reader, max int) *Reader { return &Reader{textio.NewLines(r, max)} }

// Next returns the next line that is not blank: without its end (LF or CRLF), the last
// one with or without a newline, and without a byte order mark. A line over
// max is read to its end and returned without its text. io.EOF ends the stream; with any
// other error, what came of an unfinished line is dropped.
func (l *Reader) Next() (Line, error) {
	for {
		text, err := l.in.Next()
		switch {
		case errors.Is(err, textio.ErrLong):
			return Line{Number: l.in.Number(), TooLong: true}, nil
		case err != nil:
			return Line{}, err
		case len(bytes.TrimSpace(text)) > 0:
			return Line{Number: l.in.Number(), Text: bytes.Clone(text)}, nil
		}
	}
}
