package tablefile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/wlynxg/chardet"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// sampleMax is how much of a text in an unknown charset is looked at, from its first byte that is not ASCII, in bytes.
const sampleMax = 256 << 10

func (s *Source) readText(f File, o Options) error {
	encoding := o.Encoding
	if encoding == "" {
		var err error
		if encoding, err = detect(f, o.DetectMax); err != nil {
			return err
		}
	}
	t, err := textio.NewReader(textio.Text(f, encoding))
	if err != nil {
		return o.charsetRemedy(err)
	}
	s.Format, s.separator = CSV, t.Separator()
	switch {
	case t.Header() == "":
		s.Format = JSONL
	case s.separator == '\t':
		s.Format = TSV
	}
	s.Reader = &textReader{f, o, t}
	return nil
}

// detect returns the charset of a text that is not UTF-8 or UTF-16, which tell themselves; "" for those. At most the first max bytes are searched, unless it is 0.
func detect(f File, max int64) (string, error) {
	defer f.Seek(0, io.SeekStart) //nolint:errcheck // it was done before
	buf, carry := make([]byte, sampleMax), 0
	for read := int64(0); ; {
		n, err := io.ReadFull(f, buf[carry:])
		read += int64(n)
		b := buf[:carry+n]
		at := bytes.IndexFunc(b, func(r rune) bool { return r >= 0x80 })
		last := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		switch {
		case err != nil && !last:
			return "", err
		case at < 0 && (last || max > 0 && read >= max):
			return "", nil
		case at < 0:
			carry = 0
			continue
		case at > len(b)/2 && !last: // more of what follows it
			carry = copy(buf, b[at:])
			n, err = io.ReadFull(f, buf[carry:])
			if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				return "", err
			}
			b = buf[:carry+n]
		}
		if !last {
			b = b[:bytes.LastIndexByte(b, '\n')+1]
		}
		if _, err := textio.Decode(b, ""); !errors.Is(err, textio.ErrCharset) {
			return "", nil
		}
		found := chardet.Detect(b)
		if _, err := textio.Decode(b, found.Encoding); err != nil {
			return "", nil // the reader says what is wrong
		}
		return found.Encoding, nil
	}
}

func (o Options) charsetRemedy(err error) error {
	if errors.Is(err, textio.ErrCharset) {
		return fault.New(fault.Invalid, "sheet.open", "", "%s", strings.TrimSuffix(err.Error(), ": "+textio.ErrCharset.Error())).WithRemedy("name its character set: %s gb18030", o.option("encoding"))
	}
	return err
}

type textReader struct {
	f File
	o Options
	*textio.Reader
}

func (t *textReader) Next() (Row, error) {
	r, err := t.Reader.Next()
	if err != nil {
		if errors.Is(err, textio.ErrEmpty) || errors.Is(err, textio.ErrHeader) {
			err = io.EOF
		}
		return Row{}, t.o.charsetRemedy(err)
	}
	columns := len(t.Columns())
	for len(r.Cells) > columns {
		if last := len(r.Cells) - 1; r.Cells[last] == "" {
			r.Cells = r.Cells[:last]
			continue
		}
		return Row{}, fault.New(fault.Invalid, "sheet.read", "", "line %d has %d cells, and the header has %d columns", r.Line, len(r.Cells), columns).
			WithRemedy("put quotes around cells that contain the separator")
	}
	row := Row{Cells: r.Cells}
	if t.Header() == "" {
		row.raw = json.RawMessage(strings.TrimSpace(t.Text()))
	}
	return row, nil
}

func (t *textReader) Close() error { return t.f.Close() }

// textWriter writes CSV and TSV.
type textWriter struct {
	w *csv.Writer
	l layout
}

func newText(w io.Writer, separator byte, l layout, o WriterOptions) (Writer, error) {
	if o.Mark {
		if _, err := io.WriteString(w, "\ufeff"); err != nil {
			return nil, err
		}
	}
	t := &textWriter{w: csv.NewWriter(w), l: l}
	t.w.Comma = rune(separator)
	return t, t.w.Write(l.names)
}

func (t *textWriter) Write(row Row, values []string) error {
	cells := t.l.cells(row, values)
	for i, at := range t.l.places {
		cells[at] = unformula(values[i])
	}
	return t.w.Write(cells)
}

func (t *textWriter) Close() error {
	t.w.Flush()
	return t.w.Error()
}

// unformula puts an apostrophe before a text that a spreadsheet program would run as a formula. Numbers and telephone numbers are none.
func unformula(s string) string {
	if s == "" || !strings.ContainsRune("=+-@\t\r", rune(s[0])) {
		return s
	}
	if (s[0] == '+' || s[0] == '-') && strings.Trim(s[1:], "0123456789 .,()/-") == "" {
		return s
	}
	return "'" + s
}

// jsonWriter writes JSON Lines.
type jsonWriter struct {
	w *bufio.Writer
	l layout
}

func (j *jsonWriter) Write(row Row, values []string) error {
	fields, err := fieldsOf(row, j.l.names)
	if err != nil {
		return err
	}
	for i, a := range j.l.added {
		v, err := valueOf(values[i], a.Bare)
		if err != nil {
			return err
		}
		fields.set(a.Name, v)
	}
	_, err = j.w.Write(append(textio.Escape(fields.encode()), '\n'))
	return err
}

func (j *jsonWriter) Close() error { return j.w.Flush() }

func valueOf(text string, bare bool) (json.RawMessage, error) {
	if bare {
		if text == "" {
			return json.RawMessage("null"), nil
		}
		if json.Valid([]byte(text)) {
			return json.RawMessage(text), nil
		}
	}
	return encode(text)
}

// encode is json.Marshal of a text, without escapes for HTML.
func encode(text string) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(text)
	return bytes.TrimSpace(b.Bytes()), err
}

// field is one of a JSON object; the order counts.
type field struct {
	name  string
	value json.RawMessage
}

type fields []field

// fieldsOf returns what a row of JSON has, or texts by the names of the columns.
func fieldsOf(row Row, names []string) (all fields, err error) {
	raw, ok := row.raw.(json.RawMessage)
	if !ok {
		for i, cell := range row.Cells {
			v, err := encode(cell)
			if err != nil {
				return nil, err
			}
			all = append(all, field{names[i], v})
		}
		return all, nil
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil, fmt.Errorf("a row is not a JSON object: %.100s", raw)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return nil, err
		}
		f := field{name: name.(string)}
		if err := d.Decode(&f.value); err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

func (f *fields) set(name string, value json.RawMessage) {
	for i := range *f {
		if (*f)[i].name == name {
			(*f)[i].value = value
			return
		}
	}
	*f = append(*f, field{name, value})
}

func (f fields) encode() []byte {
	b := []byte{'{'}
	for i, x := range f {
		if i > 0 {
			b = append(b, ',')
		}
		name, _ := encode(x.name) // a string encodes
		b = append(append(append(b, name...), ':'), x.value...)
	}
	return append(b, '}')
}
