package batch

import (
	"bytes"
	"io"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// lines numbers the lines of an input, and knows where each begins: drivers go on there.
type lines struct {
	in     *textio.Lines
	from   int64 // offset of the first line that is read
	first  uint64
	offset int64  // of the next line
	number uint64 // of the next line
}

// newLines reads on from a line of the input that begins at offset.
func newLines(r io.Reader, offset int64, number uint64, max int) *lines {
	return &lines{in: textio.NewLines(r, max), from: offset, first: number, offset: offset, number: number}
}

// next returns a line, valid until the next call; io.EOF after the last, and textio.ErrLong for one that is too long, after which the
// others can be read.
func (l *lines) next() ([]byte, error) {
	b, err := l.in.Next()
	l.offset, l.number = l.from+l.in.Offset(), l.first+uint64(l.in.Number())
	return b, err
}

// blank tells whether a line says nothing.
func blank(b []byte) bool { return len(bytes.TrimSpace(b)) == 0 }
