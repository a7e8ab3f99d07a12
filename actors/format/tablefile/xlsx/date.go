package xlsx

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// A date is a number with a date format. A column of the default width is too narrow for it.
const (
	dateStyleTag = `<%sxf numFmtId="14" fontId="0" fillId="0" borderId="0" xfId="0" applyNumberFormat="1"/>`
	dateWidthTag = `<%scol min="%d" max="%[2]d" width="12" customWidth="1"/>`

	newDateStyle = 1 // in a workbook that Create writes
)

// dateCell returns the number for a Value of the type Date, and the style. It returns a text if
// dateStyle is 0, or if spreadsheet programs do not agree on the number of the day.
func dateCell(v Value, date1904 bool, style, dateStyle int) (Value, int) {
	day, err := time.Parse(time.DateOnly, v.Text)
	zero, first := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC), int64(61) // Excel has a 29 February 1900.
	if date1904 {
		zero, first = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC), 1
	}
	days := (day.Unix() - zero.Unix()) / (24 * 60 * 60)
	if err != nil || days < first || dateStyle == 0 {
		return Value{Text: v.Text}, style
	}
	return Value{Text: strconv.FormatInt(days, 10), Type: Number}, dateStyle
}

// appendDateWidths appends the widths of the columns with dates, which count from 0.
func appendDateWidths(b []byte, prefix string, columns []int) []byte {
	for _, column := range columns {
		b = fmt.Appendf(b, dateWidthTag, prefix, column+1)
	}
	return b
}

// dateStyle returns the index of the style that an edit adds for dates, or 0 if it adds none.
func (p *Plan) dateStyle() int {
	if !slices.ContainsFunc(p.columns, func(c Column) bool { return c.Dates }) {
		return 0
	}
	return len(p.sheet.book.formats)
}

func (p *Plan) stylesToken(s *scanner) []byte {
	switch {
	case s.is(2, "cellXfs"):
		return withAttribute(s.raw, "count", strconv.Itoa(p.dateStyle()+1))
	case s.kind == endTag && s.depth == 2 && string(s.name) == "cellXfs":
		return append(fmt.Appendf(nil, dateStyleTag, s.prefix), s.raw...)
	}
	return s.raw
}

// dateWidths returns the tags that go before the current token of the sheet. They widen the columns
// with dates to the right of the last column that has a width.
func (e *Editor) dateWidths(s *scanner) []byte {
	endsList := s.kind == endTag && s.depth == 2 && string(s.name) == "cols"
	if s.is(3, "col") {
		e.sized = max(e.sized, atoi(s.attr("max")))
	}
	if !endsList && !s.is(2, "sheetData") {
		return nil
	}
	var columns []int
	for _, i := range e.order {
		if e.plan.columns[i].Dates && e.plan.places[i] >= e.sized {
			columns = append(columns, e.plan.places[i])
		}
	}
	e.sized = ColumnsMax
	tags := appendDateWidths(nil, string(s.prefix), columns)
	if endsList || tags == nil {
		return tags
	}
	return fmt.Appendf(nil, "<%[1]scols>%[2]s</%[1]scols>", s.prefix, tags)
}
