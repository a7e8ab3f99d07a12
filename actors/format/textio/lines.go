package textio

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
)

// ErrLong is the error of a line that is longer than allowed. The lines after it can be read.
var ErrLong = errors.New("the line is too long")

// mark is the byte order mark in UTF-8.
var mark = []byte("\xef\xbb\xbf")

// TrimMark returns b without byte order marks at its start: a program may add one to a text that has one.
func TrimMark(b []byte) []byte {
	for bytes.HasPrefix(b, mark) {
		b = b[len(mark):]
	}
	return b
}

// Lines cuts a stream into lines: JSON Lines, or any text. It needs the memory of one line, and none for a line that is too long.
type Lines struct {
	r      *bufio.Reader
	max    int
	long   []byte // of a line that is longer than r's buffer
	number int
	offset int64
}

// NewLines reads lines of at most max bytes, their ends not counted.
func NewLines(r io.Reader, max int) *Lines {
	return &Lines{r: bufio.NewReaderSize(r, linesBuffer), max: max}
}

const linesBuffer = 64 << 10 // bytes

// Number is that of the newest line, from 1. Empty lines count.
func (l *Lines) Number() int { return l.number }

// Offset is where the next line begins, in bytes of the stream.
func (l *Lines) Offset() int64 { return l.offset }

// Next returns the next line without its end (LF or CRLF) and without a byte order mark: a file that was put together from several has
// marks in the middle. The line is valid until the next call. io.EOF ends the stream, and the last line needs no end. After any other
// error than ErrLong the start of an unfinished line is dropped.
func (l *Lines) Next() ([]byte, error) {
	line, size, long := []byte(nil), 0, false
	l.long = l.long[:0]
	for {
		part, err := l.r.ReadSlice('\n')
		size += len(part)
		full := errors.Is(err, bufio.ErrBufferFull)
		switch {
		case long:
		case !full && len(l.long) == 0:
			line = part
		case len(l.long)+len(part) > l.max+len(mark)+len("\r\n"):
			long, l.long = true, nil // do not keep the memory of the longest line
		default:
			l.long = append(l.long, part...)
			line = l.long
		}
		if full {
			continue
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if size == 0 || errors.Is(err, io.EOF) && bytes.Equal(line, endOfFile) {
			return nil, io.EOF
		}
		l.offset += int64(size)
		l.number++
		line = TrimMark(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r")))
		if long || len(line) > l.max {
			return nil, ErrLong
		}
		return line, nil
	}
}

// SplitLines cuts a text into its lines, and ends each with LF, but for a last one without an end. Lines end with LF or CRLF, or with CR
// in a text that has no LF.
func SplitLines(text string) (lines []string) {
	if strings.IndexByte(text, '\n') < 0 {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	for line := range strings.Lines(text) {
		if whole, ok := strings.CutSuffix(line, "\r\n"); ok {
			line = whole + "\n"
		}
		lines = append(lines, line)
	}
	return lines
}
