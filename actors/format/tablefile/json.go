package tablefile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// jsonWriter writes JSON Lines, or a JSON list with one object in each line.
type jsonWriter struct {
	w     *bufio.Writer
	l     layout
	list  bool
	rows  int
	keys  [][]byte       // l.names in JSON
	added map[string]int // positions in l.added
}

func newJSON(w io.Writer, l layout, list bool) *jsonWriter {
	j := &jsonWriter{w: bufio.NewWriter(w), l: l, list: list, added: map[string]int{}}
	for _, name := range l.names {
		j.keys = append(j.keys, textio.Quote(name))
	}
	for i, a := range l.added {
		j.added[a.Name] = i
	}
	return j
}

func (j *jsonWriter) Write(row Row, values []string) error {
	object, done := []byte{'{'}, make([]bool, len(values))
	add := func(key, value []byte) {
		if len(object) > 1 {
			object = append(object, ',')
		}
		object = append(append(append(object, key...), ':'), value...)
	}
	raw, isJSON := row.raw.(json.RawMessage)
	for name, value := range textio.Members(raw) {
		if i, ok := j.added[name]; ok {
			if done[i] = true; values[i] != textio.Plain(value) { // An unchanged value keeps its type.
				value = valueOf(values[i], j.l.added[i])
			}
		}
		add(textio.Quote(name), value)
	}
	for at := 0; at < min(len(row.Cells), len(j.keys)) && !isJSON; at++ {
		if i, ok := j.added[j.l.names[at]]; ok {
			done[i] = true
			add(j.keys[at], valueOf(values[i], j.l.added[i]))
		} else {
			add(j.keys[at], textio.Quote(row.Cells[at]))
		}
	}
	for i, at := range j.l.places {
		if !done[i] {
			add(j.keys[at], valueOf(values[i], j.l.added[i]))
		}
	}
	before, after := "", "\n"
	if j.list {
		if before, after = ",\n", ""; j.rows == 0 {
			before = "[\n"
		}
	}
	j.rows++
	_, _ = j.w.WriteString(before) // The next write returns the error.
	_, err := j.w.Write(append(textio.Escape(append(object, '}')), after...))
	return err
}

func (j *jsonWriter) Close() error {
	switch {
	case j.list && j.rows == 0:
		_, _ = j.w.WriteString("[]\n") // Flush returns the error.
	case j.list:
		_, _ = j.w.WriteString("\n]\n")
	}
	return j.w.Flush()
}

// valueOf returns the value of an added column in JSON, on one line.
func valueOf(text string, a Added) json.RawMessage {
	var compact bytes.Buffer
	switch {
	case (a.Bare || a.Type == Date) && text == "":
		return json.RawMessage("null")
	case a.Bare && json.Compact(&compact, []byte(text)) == nil:
		return compact.Bytes()
	}
	return textio.Quote(text)
}
