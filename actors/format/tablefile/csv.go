package tablefile

import (
	"bufio"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// textWriter writes CSV and TSV. Cells of a delimited source keep their quotes, which encoding/csv
// cannot do. The bufio.Writer keeps the first error, and the end of each row returns it.
type textWriter struct {
	w         *bufio.Writer
	s         *Source
	l         layout
	separator byte
	lineEnd   string
	special   string // characters that need quotes
	delimited bool   // the source is CSV or TSV
}

func newText(w io.Writer, format string, s *Source, l layout, o WriterOptions) (Writer, error) {
	t := &textWriter{w: bufio.NewWriter(w), s: s, l: l, separator: ',', lineEnd: "\n"}
	switch {
	case format == TSV:
		t.separator = '\t'
	case s.Format == CSV && s.separator != 0:
		t.separator = s.separator
	}
	t.special = "\"\r\n" + string(t.separator)
	if o.Mark {
		_, _ = t.w.WriteString("\ufeff")
	}
	var written []string
	if in, ok := s.Reader.(*textReader); ok && in.Form == textio.Delimited {
		t.delimited, written = true, in.writtenHeader
		if in.CRLF {
			t.lineEnd = "\r\n"
		}
		for _, cells := range in.Above {
			_ = t.writeRow(cells, nil)
		}
		if in.o.NoHeader {
			return t, nil
		}
	}
	names := make([]string, len(l.names))
	for i, name := range l.names {
		if t.delimited && i < len(s.Header) {
			names[i] = s.Header[i]
		} else {
			names[i] = t.convert(name)
		}
	}
	return t, t.writeRow(names, written)
}

// convert returns a text of another format as a cell. In that format it was no formula.
func (t *textWriter) convert(text string) string {
	escaped := textio.EscapeCall(text)
	if len(escaped) != len(text) {
		t.s.Note("a spreadsheet program would run the text %.40q as a formula, so it has an apostrophe in front", text)
	}
	return escaped
}

func (t *textWriter) Write(row Row, values []string) error {
	raw, _ := row.raw.(textRow)
	for range raw.gap.Lines {
		_, _ = t.w.WriteString(t.lineEnd)
	}
	for range raw.gap.Rows {
		if err := t.writeRow(make([]string, len(t.l.names)), nil); err != nil {
			return err
		}
	}
	cells := make([]string, len(t.l.names))
	copy(cells, row.Cells)
	var answers []int // A cell that keeps its value is the user's own, and no answer.
	for i, at := range t.l.places {
		if values[i] != cells[at] {
			answers, cells[at] = append(answers, i), ""
		}
	}
	for i := 0; i < len(cells) && !t.delimited; i++ {
		cells[i] = t.convert(cells[i])
	}
	for _, i := range answers {
		cells[t.l.places[i]] = textio.EscapeFormula(values[i])
	}
	return t.writeRow(cells, raw.written[:min(len(raw.written), len(row.Cells))])
}

// writeRow writes cells. written has the first cells as they were in the source, or is nil.
func (t *textWriter) writeRow(cells, written []string) error {
	for i, cell := range cells {
		if i > 0 {
			_ = t.w.WriteByte(t.separator)
		}
		first, _ := utf8.DecodeRuneInString(cell)
		switch {
		case i < len(written) && quotes(written[i], cell):
			cell = written[i]
		case strings.ContainsAny(cell, t.special), !t.delimited && unicode.IsSpace(first):
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		_, _ = t.w.WriteString(cell)
	}
	_, err := t.w.WriteString(t.lineEnd)
	return err
}

var lineFeeds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// quotes reports whether written is the cell in correct quotes, with any line ends.
func quotes(written, cell string) bool {
	if len(written) < 2 || written[0] != '"' || written[len(written)-1] != '"' {
		return false
	}
	return lineFeeds.Replace(written[1:len(written)-1]) == strings.ReplaceAll(cell, `"`, `""`)
}

func (t *textWriter) Close() error { return t.w.Flush() }
