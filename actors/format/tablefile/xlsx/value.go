package xlsx

import (
	"fmt"
	"strconv"
	"unicode/utf16"
)

// DigitsMax is the number of digits of a number that spreadsheet programs keep.
const DigitsMax = 15

// Type is the type of a cell that is written.
type Type uint8

// Types of cells. A text stays a text whatever it starts with, so it is never run as a formula.
const (
	Text    Type = iota
	Number       // in decimal notation
	Boolean      // "true" or "false"
	Date         // like 2026-01-31; any other text stays a text
)

// Value is the content of a cell that is written. The zero value is an empty cell.
type Value struct {
	Text string
	Type Type
	Keep bool // an edit leaves the cell as it is
}

// Length returns the length of a text as Excel counts it. Compare it with TextMax.
func Length(text string) (units int) {
	for _, r := range text {
		units += utf16.RuneLen(r)
	}
	return units
}

// fitted returns a text that a cell can hold. A text that was cut says so at its end.
func fitted(text string) (string, bool) {
	if len(text) <= TextMax || Length(text) <= TextMax {
		return text, false
	}
	mark := fmt.Sprintf(" [cut: the text has %d characters, and a cell holds %d]", Length(text), TextMax)
	units := len(mark)
	for i, r := range text {
		if units += utf16.RuneLen(r); units > TextMax {
			text = text[:i]
			break
		}
	}
	return text + mark, true
}

// cellWriter makes the XML of cells.
type cellWriter struct {
	prefix string // of the names of elements, with its colon
	note   Notef
}

func (w *cellWriter) appendCell(b []byte, row, column, style int, v Value) []byte {
	put := func(parts ...string) {
		for _, part := range parts {
			b = append(b, part...)
		}
	}
	put("<", w.prefix, `c r="`)
	b = strconv.AppendInt(appendColumn(b, column), int64(row), 10)
	if style > 0 {
		put(`" s="`, strconv.Itoa(style))
	}
	switch {
	case v.Text == "":
		put(`">`)
	case v.Type == Number:
		put(`"><`, w.prefix, "v>", v.Text, "</", w.prefix, "v>")
	case v.Type == Boolean && v.Text == "true":
		put(`" t="b"><`, w.prefix, "v>1</", w.prefix, "v>")
	case v.Type == Boolean:
		put(`" t="b"><`, w.prefix, "v>0</", w.prefix, "v>")
	default:
		text, cut := fitted(v.Text)
		if cut {
			w.note("the text for the cell %s is cut, because a cell holds %d characters: write CSV or Parquet to get all of it",
				cellName(row, column), TextMax)
		}
		put(`" t="inlineStr"><`, w.prefix, "is><", w.prefix, `t xml:space="preserve">`)
		put(escape(text), "</", w.prefix, "t></", w.prefix, "is>")
	}
	put("</", w.prefix, "c>")
	return b
}
