package similar

import (
	"errors"
	"strings"
)

// Limits of the distinct values of one table.
const (
	ValuesMax = 100_000
	BytesMax  = 8 << 20 // of all values together
	LengthMax = 500     // bytes of a value that is compared with values that have another key
)

// ErrTooMany says that Values has reached ValuesMax or BytesMax.
var ErrTooMany = errors.New("there are too many different values")

// cellSeparator separates the cells of a value, and those of its key.
const cellSeparator = "\t"

// Values collects the distinct values of a table, in the order of their first rows. A value is one
// cell, or several cells of a row. The zero value is empty.
type Values struct {
	texts []string
	rows  []int // how many rows have each text
	index map[string]int
	bytes int
}

// Add counts a value that so many rows have, and returns its position, or -1 for empty cells.
func (v *Values) Add(rows int, cells ...string) (int, error) {
	text := joinCells(cells)
	if text == "" {
		return -1, nil
	}
	at, known := v.index[text]
	if !known {
		if len(v.texts) == ValuesMax || v.bytes+len(text) > BytesMax {
			return -1, ErrTooMany
		}
		if v.index == nil {
			v.index = map[string]int{}
		}
		at, text = len(v.texts), strings.Clone(text) // The cell may be a part of a long row.
		v.index[text], v.texts, v.rows, v.bytes = at, append(v.texts, text), append(v.rows, 0), v.bytes+len(text)
	}
	v.rows[at] += rows
	return at, nil
}

// Find returns the position of a value, or -1.
func (v *Values) Find(cells ...string) int {
	if at, ok := v.index[joinCells(cells)]; ok {
		return at
	}
	return -1
}

// Len returns the number of distinct values.
func (v *Values) Len() int { return len(v.texts) }

// Text returns a value as people and the model see it.
func (v *Values) Text(at int) string {
	return strings.Join(strings.FieldsFunc(v.texts[at], func(r rune) bool { return r == '\t' }), "; ")
}

// joinCells reduces all white space in the cells to single spaces. It returns "" for empty cells.
func joinCells(cells []string) string {
	cleaned := make([]string, len(cells))
	for i, cell := range cells {
		cleaned[i] = strings.Join(strings.Fields(cell), " ")
	}
	if text := strings.Join(cleaned, cellSeparator); len(text) >= len(cells) {
		return text
	}
	return ""
}
