package textio

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// documentMax bounds a JSON object that holds a whole table, in bytes. It is read into memory.
const documentMax = 32 << 20

var jsonStart = regexp.MustCompile(`^(\{\s*["}]|\[\s*[\[{"\]])`)

// looksLikeJSON also reports true for JSON with a later syntax error, so that the error is named.
func looksLikeJSON(w *window) bool {
	sample := bytes.TrimSpace(w.rest())
	return jsonStart.Match(sample) || bytes.HasPrefix(sample, []byte("[")) && startsJSON(sample, w.end)
}

func (t *Table) openJSON(w *window, o TableOptions) error {
	if bytes.TrimSpace(w.rest())[0] == '[' {
		t.readValues(w, JSONList, o)
		return nil
	}
	first, only, err := firstValue(w)
	if err != nil {
		return err
	}
	if only && !o.NoJSONColumns {
		if columns := newJSONColumns(first, o.ColumnsMax); columns != nil {
			t.in, t.keys, t.Form = columns, &columns.names, JSONColumns
			return nil
		}
	}
	line, _, _ := bytes.Cut(bytes.TrimSpace(w.rest()), []byte("\n"))
	switch {
	case only && len(first) > len(line):
		return ErrNoRows
	case len(first) > len(line) || first == nil && len(bytes.TrimSpace(line)) == 1: // indented objects, as jq writes them
		t.readValues(w, JSONLines, o)
		return nil
	}
	lines := &jsonLines{in: NewLines(w.reader(), RowMax), names: names{max: o.ColumnsMax}}
	t.in, t.keys, t.Form = lines, &lines.names, JSONLines
	if only {
		t.Form = JSONObject
	}
	return nil
}

func (t *Table) readValues(w *window, form Form, o TableOptions) {
	list := newJSONList(w)
	list.max = o.ColumnsMax
	t.in, t.keys, t.Form = list, &list.names, form
}

// firstValue returns the JSON value at the start of the window, and whether nothing follows it.
// The value is nil if it is invalid. It stays in the window.
func firstValue(w *window) (value []byte, only bool, err error) {
	for size := sampleMax; size <= documentMax; size *= 8 {
		if err := w.fill(size + 1); err != nil {
			return nil, false, err
		}
		text := bytes.TrimSpace(w.rest())
		d := json.NewDecoder(bytes.NewReader(text))
		err := d.Decode(&struct{}{})
		switch end := int(d.InputOffset()); {
		case err == nil && (end < len(text) || w.end):
			return text[:end], end == len(text), nil
		case err != nil && (w.end || !errors.Is(err, io.ErrUnexpectedEOF)):
			return nil, false, nil
		}
	}
	return nil, false, fmt.Errorf("the first JSON object has more than %d MiB: %w", documentMax>>20, ErrLong)
}

// jsonColumns reads {"Name":{"0":"Ann","1":"Bo"},"Age":{"0":31,"1":45}} as one object for each row.
type jsonColumns struct {
	names
	keys   [][]byte        // of the columns, in JSON
	values []*json.Decoder // for each column, within its object
	index  []byte          // the key for the labels of the rows, in JSON; nil if they are 0, 1, 2 and so on
	newest string
}

// newJSONColumns returns nil unless all members of a valid object are objects with the same keys.
func newJSONColumns(object []byte, columnsMax int) *jsonColumns {
	j := &jsonColumns{names: names{max: columnsMax}}
	var first labels
	var columns []string
	for name, value := range Members(object) {
		l := labelsOf(value)
		if len(columns) == 0 {
			first = l
		}
		if l.count == 0 || l != first {
			return nil
		}
		d := json.NewDecoder(bytes.NewReader(value))
		_, _ = d.Token() // The brace is there, because the object has members.
		columns, j.keys, j.values = append(columns, name), append(j.keys, Quote(name)), append(j.values, d)
		if columnsMax > 0 && len(columns) > columnsMax {
			break
		}
	}
	if len(columns) == 0 || len(columns) == 1 && !first.numeric { // one row with a nested object
		return nil
	}
	if !first.sequential {
		index := "index"
		for n := 2; slices.Contains(columns, index) && n < 100; n++ {
			index = "index_" + strconv.Itoa(n)
		}
		j.index = Quote(index)
	}
	return j
}

// labels summarises the keys of a JSON object.
type labels struct {
	count      int
	sum        [sha256.Size]byte
	numeric    bool // all are integers
	sequential bool // they are 0, 1, 2 and so on
}

func labelsOf(value []byte) labels {
	l, hash := labels{numeric: true, sequential: true}, sha256.New()
	for key := range Members(value) {
		l.numeric = l.numeric && key != "" && strings.Trim(key, "-0123456789") == ""
		l.sequential = l.sequential && key == strconv.Itoa(l.count)
		l.count++
		hash.Write(strconv.AppendQuote(nil, key))
	}
	hash.Sum(l.sum[:0])
	return l
}

func (j *jsonColumns) text() string { return j.newest }

func (j *jsonColumns) next() (Row, error) {
	if !j.values[0].More() {
		return Row{}, io.EOF
	}
	row := []byte{'{'}
	for i, d := range j.values {
		label, err := d.Token()
		if err != nil {
			return Row{}, err
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return Row{}, err
		}
		if i == 0 && j.index != nil {
			row = fmt.Appendf(row, "%s:%s,", j.index, Quote(fmt.Sprint(label)))
		}
		row = fmt.Appendf(row, "%s:%s,", j.keys[i], value)
	}
	row[len(row)-1] = '}'
	var line bytes.Buffer
	if err := json.Compact(&line, row); err != nil {
		return Row{}, err
	}
	j.newest = line.String() + "\n"
	return Row{Cells: j.cells(line.Bytes())}, nil
}

// Members iterates over the members of a valid JSON object, in order. Another value has none.
func Members(object []byte) func(yield func(key string, value json.RawMessage) bool) {
	return func(yield func(string, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(object))
		if open, err := d.Token(); err != nil || open != json.Delim('{') {
			return
		}
		for d.More() {
			token, err := d.Token()
			key, ok := token.(string)
			var value json.RawMessage
			if err != nil || !ok || d.Decode(&value) != nil || !yield(key, value) {
				return
			}
		}
	}
}

// Quote returns a text as a JSON string, without escapes for HTML.
func Quote(text string) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(text) // Every string can be encoded, and the buffer does not fail.
	return bytes.TrimSpace(b.Bytes())
}
