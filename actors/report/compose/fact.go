package compose

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

// fact is a query, and later its result. It gets its id when the report first cites it.
type fact struct {
	report.Fact
	optional bool // If the query fails, the fact has no rows and the report continues.
}

func newFact(title text, query string) *fact {
	return &fact{Fact: report.Fact{Title: title.title(), Query: query}}
}

// cell is the position of one value of a fact.
type cell struct {
	fact        *fact
	row, column int
}

func (f *fact) at(row int, column string) cell { return cell{f, row, slices.Index(f.Columns, column)} }

// value returns nil for NULL, and for a position that the fact does not have.
func (c cell) value() any {
	if c.row < 0 || c.row >= len(c.fact.Rows) || c.column < 0 || c.column >= len(c.fact.Rows[c.row]) {
		return nil
	}
	return c.fact.Rows[c.row][c.column]
}

func (c cell) isNumber() bool {
	_, ok := c.value().(float64)
	return ok
}

func (c cell) number() float64 {
	n, _ := c.value().(float64)
	return n
}

func (c cell) text() string {
	s, _ := c.value().(string)
	return s
}

const noValue = "–"

// format says how a number is written.
type format struct {
	decimals int
	unit     string // a currency, or typed.Percent
	signed   bool   // A positive number has a plus sign.
	absolute bool   // The sentence gives the sign in words.
}

var (
	countFormat   = format{}
	percentFormat = format{decimals: 1, unit: typed.Percent}
)

func (f format) withSign() format    { f.signed = true; return f }
func (f format) withoutSign() format { f.absolute = true; return f }

func (f format) write(n float64) string {
	digits := strconv.FormatFloat(math.Abs(n), 'f', f.decimals, 64)
	for at := len(digits) - len(strings.TrimLeft(digits, "0123456789")) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	sign := ""
	switch {
	case f.absolute || strings.Trim(digits, "0.") == "":
	case n < 0:
		sign = "-"
	case f.signed:
		sign = "+"
	}
	switch last, _ := utf8.DecodeLastRuneInString(f.unit); {
	case f.unit == "" || f.unit == typed.Percent || isHan(last):
		return sign + digits + f.unit
	case unicode.Is(unicode.Sc, last):
		return sign + f.unit + digits
	}
	return sign + digits + " " + f.unit
}

// writer collects the parts of a document.
type writer struct {
	language
	doc        report.Document
	statements []statement
	warnings   []text // The summary starts with them.
	usesModel  bool   // The document has words of the model.
}

// statement is a correct sentence that can stand alone in the summary.
type statement struct {
	text     text
	caveat   text // follows the sentence, however the model words it
	priority priority
}

type priority uint8

const (
	essential priority = iota // always in the summary
	important                 // in the summary unless the model chooses others
	minor
)

// state offers a sentence for the summary.
func (w *writer) state(p priority, t text) {
	w.statements = append(w.statements, statement{text: t.capital(), priority: p})
}

// qualify adds a caveat to the latest statement, and returns the caveat.
func (w *writer) qualify(caveat text) text {
	w.statements[len(w.statements)-1].caveat = caveat
	return caveat
}

// cite adds a fact to the document, and returns its id.
func (w *writer) cite(f *fact) string {
	if f.ID == "" {
		f.ID = "F" + strconv.Itoa(len(w.doc.Facts)+1)
		w.doc.Facts = append(w.doc.Facts, f.Fact)
	}
	return f.ID
}

func (w *writer) cited(c cell, kind pieceKind, s string) text {
	return text{{Span: report.Span{Text: s, Value: &report.Value{Fact: w.cite(c.fact), Row: c.row, Column: c.column}}, kind: kind}}
}

// number is the only way in which a number gets into a document.
func (w *writer) number(c cell, f format) text {
	switch {
	case !c.isNumber():
		return plain(noValue)
	case f.unit == typed.Percent:
		return w.cited(c, percentPiece, f.write(c.number()))
	}
	return w.cited(c, numberPiece, f.write(c.number()))
}

func (l language) emptyLabel() string { return l.pick("(not specified)", "（未填写）") }

// label returns the content of a cell for a table or a chart.
func (w *writer) label(c cell) string {
	if c.value() == nil {
		return w.emptyLabel()
	}
	return clip(c.text(), nameMax)
}

// name returns the content of a cell for a sentence. A cell that could be read as a number or as a
// part of the sentence is put in quotes.
func (w *writer) name(c cell) text {
	s := w.label(c)
	if strings.ContainsAny(s, "0123456789.,:;!?，。：") || len(strings.Fields(s)) > 3 || len(s) > 30 {
		s = "“" + s + "”"
	}
	return w.cited(c, namePiece, s)
}

func (w *writer) figure(label, number text) {
	if number[0].Value != nil {
		w.doc.Figures = append(w.doc.Figures, report.Figure{Label: label.title(), Number: number[0].Span})
	}
}

func (w *writer) note(t text)   { w.doc.Notes = appendNew(w.doc.Notes, t) }
func (w *writer) assume(t text) { w.doc.Assumptions = appendNew(w.doc.Assumptions, t) }

// appendNew appends a paragraph unless the list has one with the same words.
func appendNew(all []report.Paragraph, t text) []report.Paragraph {
	p := t.paragraph()
	same := func(other report.Paragraph) bool {
		return slices.EqualFunc(p, other, func(a, b report.Span) bool { return a.Text == b.Text })
	}
	if slices.ContainsFunc(all, same) {
		return all
	}
	return append(all, p)
}

// section adds a section with one paragraph.
func (w *writer) section(heading, body text, chart *report.Chart, table *report.Table) {
	s := report.Section{Heading: heading.title(), Table: table}
	if chart != nil && len(chart.Points) > 1 {
		s.Chart = chart
	}
	if len(body) > 0 {
		s.Paragraphs = []report.Paragraph{body.paragraph()}
	}
	w.doc.Sections = append(w.doc.Sections, s)
}

// tableColumn shows a column of a fact.
type tableColumn struct {
	header text
	name   string
	format format
	hides  func(row int) bool // It is true for a value that would mislead.
}

func showing(header text, name string, f format) tableColumn {
	return tableColumn{header, name, f, func(int) bool { return false }}
}

// table shows some rows of a fact. It leaves out the columns without numbers in these rows.
func (w *writer) table(f *fact, rows []int, header text, label func(row int) string, columns ...tableColumn) *report.Table {
	t := &report.Table{Fact: w.cite(f), Header: []string{header.title()}, Numeric: []bool{false}}
	for _, row := range rows {
		t.Rows = append(t.Rows, []string{label(row)})
	}
	for _, c := range columns {
		shown := func(row int) bool { return f.at(row, c.name).isNumber() && !c.hides(row) }
		if !slices.ContainsFunc(rows, shown) {
			continue
		}
		t.Header, t.Numeric = append(t.Header, c.header.title()), append(t.Numeric, true)
		for i, row := range rows {
			value := noValue
			if shown(row) {
				value = w.number(f.at(row, c.name), c.format).String()
			}
			t.Rows[i] = append(t.Rows[i], value)
		}
	}
	return t
}

// chart shows the column "value" of some rows of a fact.
func (w *writer) chart(kind string, f *fact, rows []int, label func(row int) string, form format) *report.Chart {
	c := &report.Chart{Kind: kind, Title: f.Title, Fact: w.cite(f)}
	for _, row := range rows {
		value := f.at(row, "value")
		c.Points = append(c.Points, report.Point{Label: label(row), Value: value.number(), Text: w.number(value, form).String()})
	}
	return c
}

func (f *fact) allRows() []int {
	rows := make([]int, len(f.Rows))
	for i := range rows {
		rows[i] = i
	}
	return rows
}
