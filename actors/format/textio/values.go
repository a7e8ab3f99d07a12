package textio

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode"
	"unicode/utf8"
)

// names are the columns of JSON objects, in the order in which they came.
type names struct {
	all      []string
	places   map[string]int
	max      int    // more than max+1 columns are left out; 0: no bound
	rows     int    // objects that were read
	lastRow  []int  // for each column, the last object that had it
	repeated string // see Table.RepeatedKey
}

func (n *names) columns() []string { return slices.Clip(n.all) }
func (n *names) header() string    { return "" }

// cells returns the values of an object in the order of the columns, and of another value that value itself. Texts are without their
// quotes, null is empty, everything else is as written.
func (n *names) cells(value json.RawMessage) []string {
	if value[0] != '{' {
		return []string{Plain(value)}
	}
	n.rows++
	cells := make([]string, len(n.all))
	for name, v := range Members(value) {
		at, known := n.places[name]
		if !known {
			if n.max > 0 && len(n.all) > n.max {
				break
			}
			if n.places == nil {
				n.places = map[string]int{}
			}
			at = len(n.all)
			n.places[name] = at
			n.all, n.lastRow, cells = append(n.all, name), append(n.lastRow, 0), append(cells, "")
		}
		if n.lastRow[at] == n.rows {
			n.repeated = name
		}
		cells[at], n.lastRow[at] = Plain(v), n.rows
	}
	return cells
}

// Plain is a JSON value as a cell: a text without its quotes, null as nothing, everything else as written.
func Plain(value json.RawMessage) string {
	var text string
	if value[0] == '"' && json.Unmarshal(value, &text) == nil {
		return text
	}
	if string(value) == "null" {
		return ""
	}
	return string(value)
}

// jsonSource returns the source of a text in JSON, nil for another text.
func jsonSource(w *window) (source, error) {
	sample := bytes.TrimLeft(TrimMark(w.rest()), " \t\r\n")
	if len(sample) == 0 || sample[0] != '{' && sample[0] != '[' {
		return nil, nil
	}
	line, more, cut := bytes.Cut(sample, []byte("\n"))
	long := !cut && !w.end && sample[0] == '{' && startsJSON(sample, false)
	switch {
	case long, json.Valid(line) && (line[0] == '{' || len(bytes.TrimSpace(more)) > 0):
		return &jsonLines{in: NewLines(w.reader(), RowMax)}, nil
	case sample[0] == '[' && startsJSON(sample, w.end):
		return newJSONList(w), nil
	case startsJSON(sample, w.end):
		return nil, ErrNoRows
	}
	if inner := bytes.TrimLeft(sample[1:], " \t\r\n"); len(inner) > 0 && (inner[0] == '{' || sample[0] == '{' && inner[0] == '"') {
		return nil, errors.New("the data starts like JSON, but is not valid JSON")
	}
	return nil, nil
}

// startsJSON tells whether the sample is JSON as far as it goes.
func startsJSON(sample []byte, whole bool) bool {
	err := json.NewDecoder(bytes.NewReader(sample)).Decode(new(json.RawMessage))
	return err == nil || !whole && errors.Is(err, io.ErrUnexpectedEOF)
}

// jsonLines reads JSON Lines.
type jsonLines struct {
	names
	in     *Lines
	newest string
}

func (j *jsonLines) text() string { return j.newest }

func (j *jsonLines) next() (Row, error) {
	for {
		line, err := j.in.Next()
		if err != nil {
			return Row{}, err
		}
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if err := json.Unmarshal(line, new(json.RawMessage)); err != nil {
			return Row{}, fmt.Errorf("line %d is not valid JSON: %w", j.in.Number(), err)
		}
		j.newest = string(line) + "\n"
		return Row{Line: j.in.Number(), Cells: j.cells(line)}, nil
	}
}

// Values reads JSON values that follow each other, or that are the items of a list, over any number of lines.
type Values struct {
	dec   *json.Decoder
	list  bool
	begun bool
	count int
}

// NewValues reads the values of a text in UTF-8. One that begins with a bracket is a list.
func NewValues(r io.Reader) *Values {
	in := bufio.NewReader(r)
	v := &Values{dec: json.NewDecoder(in)}
	for {
		c, _, err := in.ReadRune()
		switch {
		case err != nil:
			return v // so will the decoder
		case c == '\ufeff' || c < utf8.RuneSelf && unicode.IsSpace(c):
			continue
		}
		v.list = c == '['
		_ = in.UnreadRune() // it was read just now
		return v
	}
}

// Count is how many values were read.
func (v *Values) Count() int { return v.count }

// Next returns a value as written, which is valid until the next call; io.EOF after the last one. io.ErrUnexpectedEOF tells that the text ends too early.
func (v *Values) Next() (json.RawMessage, error) {
	if v.list && !v.begun {
		v.begun = true
		if _, err := v.dec.Token(); err != nil {
			return nil, err
		}
	}
	if v.list && !v.dec.More() {
		if _, err := v.dec.Token(); err != nil { // the bracket
			return nil, v.unexpected(err)
		}
		if _, err := v.dec.Token(); !errors.Is(err, io.EOF) {
			return nil, errors.New("unexpected data after the JSON list")
		}
		return nil, io.EOF
	}
	var value json.RawMessage
	if err := v.dec.Decode(&value); err != nil {
		return nil, v.unexpected(err)
	}
	v.count++
	return value, nil
}

// unexpected is err, where the end of the text is none of the list.
func (v *Values) unexpected(err error) error {
	if v.list && errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// jsonList reads the items of a JSON list.
type jsonList struct {
	names
	in     *Values
	read   *metered
	newest string
}

// metered ends a stream that gives more than RowMax bytes for one row.
type metered struct {
	r    io.Reader
	left int
}

func (m *metered) Read(p []byte) (int, error) {
	if m.left <= 0 {
		return 0, fmt.Errorf("it has more than %d bytes", RowMax)
	}
	n, err := m.r.Read(p[:min(len(p), m.left)])
	m.left -= n
	return n, err
}

func newJSONList(w *window) *jsonList {
	read := &metered{w.reader(), RowMax}
	return &jsonList{in: NewValues(read), read: read}
}

func (j *jsonList) text() string { return j.newest }

func (j *jsonList) next() (Row, error) {
	j.read.left = RowMax
	value, err := j.in.Next()
	if err != nil {
		return Row{}, err
	}
	var line bytes.Buffer
	if err := json.Compact(&line, value); err != nil {
		return Row{}, err
	}
	j.newest = line.String() + "\n"
	return Row{Cells: j.cells(line.Bytes())}, nil
}
