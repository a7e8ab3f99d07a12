package render

import "strings"

// textWidth is the width of an A4 page between its margins, in twentieths of a point.
const textWidth = 9412

// Properties of a paragraph.
const (
	keepNext   = `<w:keepNext/>`
	alignRight = `<w:jc w:val="right"/>`
)

// word collects the body of a Word document, and the parts of its charts.
type word struct {
	markup
	*page
	charts    []part
	bookmarks int
}

func (w *word) block(b block) {
	switch b := b.(type) {
	case heading:
		w.heading(b)
	case remark:
		w.text("Remark", "", string(b))
	case paragraph:
		w.paragraph("Normal", b)
	case list:
		for _, item := range b {
			w.paragraph("ListBullet", item)
		}
	case figures:
		w.figures(b)
	case quote:
		w.text("Quote", keepNext, b.Text)
		w.text("QuoteSource", "", b.Label)
	case query:
		w.text("Code", "", string(b))
	case chart:
		w.text("Caption", "", b.Title)
		w.chart(b)
		w.sourceLine(w.footnote(b))
	case table:
		w.table(b)
		w.sourceLine(footnote{source: b.source})
	}
}

// open starts a paragraph. properties is trusted XML.
func (w *word) open(style, properties string) {
	w.f(`<w:p><w:pPr><w:pStyle w:val="%s"/>`, style)
	w.WriteString(properties + `</w:pPr>`)
}

func (w *word) text(style, properties, text string) {
	w.open(style, properties)
	w.run("", text)
	w.f(`</w:p>`)
}

func (w *word) run(style, text string) {
	if w.f(`<w:r>`); style != "" {
		w.f(`<w:rPr><w:rStyle w:val="%s"/></w:rPr>`, style)
	}
	for i, line := range strings.Split(text, "\n") {
		if i > 0 {
			w.f(`<w:br/>`)
		}
		w.f(`<w:t xml:space="preserve">%s</w:t>`, line)
	}
	w.f(`</w:r>`)
}

// link writes a text that leads to the query of a fact, or plain text if fact is nil.
func (w *word) link(fact *factRef, style, text string) {
	if fact == nil {
		w.run(style, text)
		return
	}
	w.f(`<w:hyperlink w:anchor="%s" w:tooltip="%s">`, fact.anchor, shorten(fact.id+" · "+fact.title, 200))
	w.run(style, text)
	w.f(`</w:hyperlink>`)
}

func (w *word) heading(h heading) {
	properties := ""
	if h.appendix {
		properties = `<w:pageBreakBefore/>`
	}
	w.open([]string{"Title", "Heading1", "Heading2"}[h.level-1], properties)
	if h.anchor != "" {
		w.bookmarks++
		w.f(`<w:bookmarkStart w:id="%d" w:name="%s"/><w:bookmarkEnd w:id="%[1]d"/>`, w.bookmarks, h.anchor)
	}
	w.run("", h.text)
	w.f(`</w:p>`)
}

func (w *word) paragraph(style string, spans paragraph) {
	w.open(style, "")
	for _, s := range spans {
		w.link(s.fact, "", s.text)
	}
	for _, fact := range spans.facts() {
		w.link(&fact, "FactId", "\u00a0"+fact.id)
	}
	w.f(`</w:p>`)
}

// sourceLine also writes an empty footnote, because Word joins tables that follow each other.
func (w *word) sourceLine(note footnote) {
	w.open("Source", "")
	w.run("", note.text)
	if note.source != nil {
		w.link(note.source, "", w.source+w.colon+note.source.id)
	}
	w.f(`</w:p>`)
}

func (w *word) figures(all figures) {
	widths := make([]int, len(all))
	for i := range widths {
		widths[i] = textWidth / len(all)
	}
	w.openTable("KeyFigures", widths)
	w.f(`<w:tr>`)
	for i, f := range all {
		w.f(`<w:tc><w:tcPr><w:tcW w:w="%d" w:type="dxa"/><w:shd w:val="clear" w:fill="F3F6F9"/></w:tcPr>`, widths[i])
		w.open("KeyFigure", "")
		w.link(f.number.fact, "", f.number.text)
		w.f(`</w:p>`)
		w.text("Remark", "", f.label)
		w.f(`</w:tc>`)
	}
	w.f(`</w:tr></w:tbl>`)
}

func (w *word) openTable(style string, widths []int) {
	w.f(`<w:tbl><w:tblPr><w:tblStyle w:val="%s"/><w:tblW w:w="%d" w:type="dxa"/><w:tblLayout w:type="fixed"/></w:tblPr><w:tblGrid>`,
		style, textWidth)
	for _, width := range widths {
		w.f(`<w:gridCol w:w="%d"/>`, width)
	}
	w.f(`</w:tblGrid>`)
}

func (w *word) table(t table) {
	widths, sum := t.widths(), 0
	for i := range widths {
		widths[i] = min(widths[i], 36) + 4 // Longer texts wrap.
		sum += widths[i]
	}
	for i := range widths {
		widths[i] = widths[i] * textWidth / sum
	}
	w.openTable("ReportTable", widths)
	for i, row := range append([][]string{t.header}, t.rows...) {
		style, keep := "Cell", ""
		if i == 0 || i == len(t.rows) || len(t.rows) <= shortTable {
			keep = keepNext
		}
		if w.f(`<w:tr><w:trPr><w:cantSplit/>`); i == 0 {
			style = "HeaderCell"
			w.f(`<w:tblHeader/>`)
		}
		w.f(`</w:trPr>`)
		for j, text := range row {
			if w.f(`<w:tc><w:tcPr><w:tcW w:w="%d" w:type="dxa"/>`, widths[j]); i == 0 {
				w.f(`<w:shd w:val="clear" w:fill="F3F6F9"/>`)
			}
			if w.f(`</w:tcPr>`); t.numeric[j] {
				w.text(style, keep+alignRight, text)
			} else {
				w.text(style, keep, text)
			}
			w.f(`</w:tc>`)
		}
		w.f(`</w:tr>`)
	}
	w.f(`</w:tbl>`)
}
