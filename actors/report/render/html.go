package render

import (
	"cmp"
	_ "embed" // for the styles
	"fmt"
	"html"
	"reflect"
	"strings"

	"github.com/open-autoglm/autoglm/actors/report"
)

// Policy is the Content-Security-Policy of the HTML. It allows no script and no request.
const Policy = "default-src 'none'; style-src 'unsafe-inline'; form-action 'none'"

//go:embed style.css
var style string

// markup collects HTML or XML.
type markup struct{ strings.Builder }

// f is like fmt.Fprintf, but escapes each argument of the type string. The format is trusted.
func (w *markup) f(format string, args ...any) {
	escaped := make([]any, len(args))
	for i, arg := range args {
		if escaped[i] = arg; isString(arg) {
			escaped[i] = html.EscapeString(fmt.Sprint(arg))
		}
	}
	fmt.Fprintf(w, format, escaped...)
}

func isString(v any) bool { return reflect.ValueOf(v).Kind() == reflect.String }

// HTML returns the report as one page that needs no other file. Each number links to its cell in
// the result of its query.
func HTML(doc *report.Document) string {
	p, w := layout(doc), &markup{}
	w.f(`<!doctype html>
<html lang="%s"><head><meta charset="utf-8"><meta http-equiv="Content-Security-Policy" content="%s">
<meta name="viewport" content="width=device-width, initial-scale=1"><title>%s</title>
`, cmp.Or(inline(doc.Language), p.tag), Policy, p.title)
	w.WriteString("<style>\n" + style + "</style></head>\n<body><main>\n")
	for _, b := range p.blocks {
		p.html(w, b)
		w.f("\n")
	}
	w.f("</section></main></body></html>\n")
	return w.String()
}

func (p *page) html(w *markup, b block) {
	switch b := b.(type) {
	case heading:
		if b.appendix {
			w.f(`<section class="appendix">`)
		}
		if w.f(`<h%d`, b.level); b.anchor != "" {
			w.f(` id="%s"`, b.anchor)
		}
		w.f(`>%s</h%d>`, b.text, b.level)
	case remark:
		w.f(`<p class="remark">%s</p>`, b)
	case paragraph:
		w.htmlParagraph("p", b)
	case list:
		w.f(`<ul>`)
		for _, item := range b {
			w.htmlParagraph("li", item)
		}
		w.f(`</ul>`)
	case figures:
		w.f(`<dl>`)
		for _, f := range b {
			w.f(`<div><dt>%s</dt><dd>`, f.label)
			w.htmlSpan(f.number)
			w.f(`</dd></div>`)
		}
		w.f(`</dl>`)
	case quote:
		w.f(`<blockquote><p>%s</p><footer>%s</footer></blockquote>`, b.Text, b.Label)
	case query:
		w.f(`<pre>%s</pre>`, b)
	case chart:
		if b.titled { // On paper, the heading can be on the previous page.
			w.f(`<figure><figcaption class="print">%s</figcaption>`, b.Title)
		} else {
			w.f(`<figure><figcaption>%s</figcaption>`, b.Title)
		}
		if b.Kind == report.Bars {
			w.ranking(b)
		} else {
			w.periods(b, "wide", wideChart)
			w.periods(b, "narrow", narrowChart)
		}
		p.htmlSource(w, p.footnote(b))
		w.f(`</figure>`)
	case table:
		w.htmlTable(b)
		p.htmlSource(w, footnote{source: b.source})
	}
}

func (w *markup) htmlParagraph(tag string, spans paragraph) {
	w.f(`<%s>`, tag)
	for _, s := range spans {
		w.htmlSpan(s)
	}
	for _, fact := range spans.facts() { // On paper, only these ids lead to the queries.
		w.f(`<sup>&nbsp;<a href="#%s" title="%s">%s</a></sup>`, fact.anchor, fact.title, fact.id)
	}
	w.f(`</%s>`, tag)
}

func (w *markup) htmlSpan(s span) {
	if s.fact == nil {
		w.f(`%s`, s.text)
		return
	}
	w.f(`<a class="number" href="#%s" title="%s · %s">%s</a>`, s.cell, s.fact.id, s.fact.title, s.text)
}

func (p *page) htmlSource(w *markup, note footnote) {
	if note == (footnote{}) {
		return
	}
	if w.f(`<p class="source">%s`, note.text); note.source != nil {
		w.f(`%s<a href="#%s" title="%s">%s</a>`, p.source+p.colon, note.source.anchor, note.source.title, note.source.id)
	}
	w.f(`</p>`)
}

func (w *markup) htmlTable(t table) {
	cell := func(tag string, column int, id, text string) {
		if w.f(`<%s`, tag); t.numeric[column] {
			w.f(` class="n"`)
		} else if columnsOf(text) <= shortCell {
			w.f(` class="short"`)
		}
		if id != "" {
			w.f(` id="%s"`, id)
		}
		w.f(`>%s</%s>`, text, tag)
	}
	if len(t.rows) <= shortTable {
		w.f(`<div class="table whole">`)
	} else {
		w.f(`<div class="table">`)
	}
	w.f(`<table><thead><tr>`)
	for j, text := range t.header {
		cell("th", j, "", text)
	}
	w.f("</tr></thead><tbody>\n")
	for i, row := range t.rows {
		w.f(`<tr>`)
		for j, text := range row {
			id := ""
			if t.anchor != "" {
				id = cellAnchor(t.anchor, i, j)
			}
			cell("td", j, id, text)
		}
		w.f("</tr>\n")
	}
	w.f(`</tbody></table></div>`)
}
