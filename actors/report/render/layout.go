package render

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
)

const (
	shortTable = 15 // A table with up to this number of rows stays on one page.
	shortCell  = 14 // A cell with up to this number of columns of text stays on one line.
)

// page is a document as a list of blocks. All of its texts are printable.
type page struct {
	labels
	title  string
	blocks []block
	facts  map[string]factRef // by id
}

// factRef is what a link needs to know about a fact.
type factRef struct {
	id, title string
	anchor    string // It is made of the position of the fact, and needs no escaping.
}

// block is one of the types below.
type block any

type (
	heading struct {
		level    int // The title has level 1.
		text     string
		anchor   string
		appendix bool // The appendix starts here.
	}
	paragraph []span
	list      []paragraph
	remark    string // small print
	query     string
	figures   []figure
	quote     report.Quote
	chart     struct {
		report.Chart
		source   *factRef
		repeated bool // The table of the section shows the same fact.
		titled   bool // The heading of the section equals the title.
	}
	table struct {
		header  []string
		numeric []bool
		rows    [][]string // Each row is as long as the header.
		source  *factRef
		anchor  string // It is set if the table is the result of a query in the appendix.
	}
)

type figure struct {
	label  string
	number span
}

type span struct {
	text string
	fact *factRef // It is nil for plain text.
	cell string   // the anchor of the value in the appendix
}

func cellAnchor(fact string, row, column int) string {
	return fmt.Sprintf("%s_%d_%d", fact, row, column)
}

// layout decides what a report shows, and in which order.
func layout(doc *report.Document) *page {
	p := &page{labels: labelsFor(doc.Language), facts: map[string]factRef{}}
	p.title = cmp.Or(strings.TrimSpace(inline(doc.Title)), p.report)
	for i, f := range doc.Facts {
		p.facts[f.ID] = factRef{id: inline(f.ID), title: inline(f.Title), anchor: fmt.Sprintf("fact%d", i+1)}
	}
	p.addHead(doc)
	if len(doc.Summary) > 0 {
		p.add(heading{level: 2, text: p.summary})
		p.addParagraphs(doc.Summary)
	}
	for _, s := range doc.Sections {
		p.addSection(s)
	}
	p.addParts(doc.Parts)
	p.addList(p.assumptions, doc.Assumptions)
	p.addList(p.notes, doc.Notes)
	p.addAppendix(doc)
	return p
}

func (p *page) add(blocks ...block) { p.blocks = append(p.blocks, blocks...) }

func (p *page) addHead(doc *report.Document) {
	p.add(heading{level: 1, text: p.title})
	var about, names []string
	if request := strings.TrimSpace(inline(doc.Request)); request != "" && request != p.title {
		about = append(about, p.request+p.colon+shorten(request, 400))
	}
	for _, s := range doc.Sources {
		names = append(names, inline(cmp.Or(s.Name, s.Table)))
	}
	if len(names) > 0 {
		about = append(about, p.data+p.colon+strings.Join(names, p.comma))
	}
	if len(about) > 0 {
		p.add(remark(strings.Join(about, " · ")))
	}
	var key figures
	for _, f := range doc.Figures {
		key = append(key, figure{inline(f.Label), p.spanOf(f.Number)})
	}
	if len(key) > 0 {
		p.add(key)
	}
}

func (p *page) addSection(s report.Section) {
	if s.Heading != "" {
		p.add(heading{level: 2, text: inline(s.Heading)})
	}
	p.addParagraphs(s.Paragraphs)
	if s.Chart != nil {
		c := chart{Chart: report.Chart{Kind: s.Chart.Kind, Title: inline(s.Chart.Title)}, source: p.ref(s.Chart.Fact)}
		c.repeated = s.Table != nil && s.Table.Fact == s.Chart.Fact && len(s.Table.Rows) >= len(s.Chart.Points)
		c.titled = s.Chart.Title == s.Heading
		for _, point := range s.Chart.Points {
			if math.Abs(point.Value) < 1e300 { // An axis for other values would overflow.
				point.Label, point.Text = inline(point.Label), inline(point.Text)
				c.Points = append(c.Points, point)
			}
		}
		if len(c.Points) > 0 {
			p.add(c)
		}
	}
	if s.Table != nil && len(s.Table.Header) > 0 {
		t := newTable(s.Table.Header, s.Table.Numeric, s.Table.Rows)
		t.source = p.ref(s.Table.Fact)
		p.add(t)
	}
	for _, q := range s.Quotes {
		p.add(quote{Label: inline(q.Label), Text: inline(q.Text)})
	}
}

func (p *page) addParts(parts []report.Part) {
	if len(parts) == 0 {
		return
	}
	var rows [][]string
	for _, part := range parts {
		where := part.TaskID
		if part.Error != "" {
			where = p.noReport + p.colon + part.Error
		}
		rows = append(rows, []string{part.Value, where})
	}
	p.add(heading{level: 2, text: p.parts}, newTable([]string{p.value, p.task}, nil, rows))
}

func (p *page) addList(title string, items []report.Paragraph) {
	if len(items) == 0 {
		return
	}
	var l list
	for _, item := range items {
		l = append(l, p.paragraphOf(item))
	}
	p.add(heading{level: 2, text: title}, l)
}

func (p *page) addAppendix(doc *report.Document) {
	p.add(heading{level: 2, text: p.appendix, appendix: true}, remark(p.computed))
	if doc.Model == "" {
		p.add(remark(p.noModel))
	} else {
		p.add(remark(p.wordedBy + p.colon + inline(doc.Model)))
	}
	for _, s := range doc.Sources {
		p.add(remark(inline(s.Table + p.colon + cmp.Or(s.Name, s.Table) + " · SHA-256 " + s.SHA256)))
	}
	for _, f := range doc.Facts {
		ref := p.facts[f.ID]
		p.add(heading{level: 3, text: ref.id + " · " + ref.title, anchor: ref.anchor}, query(strings.TrimSpace(printable(f.Query))))
		if len(f.Rows) == 0 || len(f.Columns) == 0 {
			p.add(remark(p.noRows))
			continue
		}
		numeric, rows := make([]bool, len(f.Columns)), make([][]string, len(f.Rows))
		for i, row := range f.Rows {
			for j, value := range row[:min(len(row), len(numeric))] {
				text, number := cellText(value)
				rows[i], numeric[j] = append(rows[i], text), numeric[j] || number
			}
		}
		t := newTable(f.Columns, numeric, rows)
		t.anchor = ref.anchor
		p.add(t)
	}
}

func (p *page) addParagraphs(paragraphs []report.Paragraph) {
	for _, text := range paragraphs {
		if len(text) > 0 {
			p.add(p.paragraphOf(text))
		}
	}
}

func (p *page) paragraphOf(text report.Paragraph) (spans paragraph) {
	for _, s := range text {
		spans = append(spans, p.spanOf(s))
	}
	return spans
}

func (p *page) spanOf(s report.Span) span {
	out := span{text: inline(s.Text)}
	if s.Value != nil {
		if out.fact = p.ref(s.Value.Fact); out.fact != nil {
			out.cell = cellAnchor(out.fact.anchor, s.Value.Row, s.Value.Column)
		}
	}
	return out
}

// ref returns nil if the document has no fact with this id.
func (p *page) ref(id string) *factRef {
	if ref, ok := p.facts[id]; ok {
		return &ref
	}
	return nil
}

func newTable(header []string, numeric []bool, rows [][]string) table {
	clean := func(row []string) []string {
		cells := make([]string, len(header))
		for i, cell := range row[:min(len(row), len(cells))] {
			cells[i] = strings.TrimSpace(inline(cell))
		}
		return cells
	}
	t := table{header: clean(header), numeric: make([]bool, len(header))}
	copy(t.numeric, numeric)
	for _, row := range rows {
		t.rows = append(t.rows, clean(row))
	}
	return t
}

// facts returns the facts of the paragraph's numbers, each one once.
func (spans paragraph) facts() (all []factRef) {
	for _, s := range spans {
		if s.fact != nil && !slices.Contains(all, *s.fact) {
			all = append(all, *s.fact)
		}
	}
	return all
}

// widths returns the width of the longest text in each column.
func (t table) widths() []int {
	widths := make([]int, len(t.header))
	for _, row := range append([][]string{t.header}, t.rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], columnsOf(cell))
		}
	}
	return widths
}
