package render

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	markdownhtml "github.com/yuin/goldmark/renderer/html"
	"golang.org/x/net/html"

	"github.com/open-autoglm/autoglm/actors/report"
)

var samples = flag.String("samples", "", "write a report with all kinds of charts to this folder, in each format")

// uniform returns a document that has text in each of its places.
func uniform(text string) *report.Document {
	number := report.Span{Text: text, Value: &report.Value{Fact: "F1"}}
	plain := []report.Paragraph{{{Text: text}}}
	doc := &report.Document{Title: text, Request: "r " + text, Model: text, Summary: []report.Paragraph{{number}, {{Text: text}}},
		Sources: []report.Source{{Table: text, Name: text}}, Figures: []report.Figure{{Label: text, Number: number}},
		Assumptions: plain, Notes: plain, Parts: []report.Part{{Value: text, Error: text}},
		Facts: []report.Fact{{ID: "F1", Title: text, Query: text, Columns: []string{text}, Rows: [][]any{{text}}}}}
	for _, kind := range []string{report.Columns, report.Line, report.Bars} {
		points := []report.Point{{Label: text, Value: 1, Text: text}, {Label: "b", Value: 2, Text: "2"}}
		doc.Sections = append(doc.Sections, report.Section{Heading: text, Paragraphs: plain,
			Chart:  &report.Chart{Kind: kind, Title: text, Fact: "F1", Points: points},
			Table:  &report.Table{Fact: "F1", Header: []string{text, text}, Rows: [][]string{{text, text}}},
			Quotes: []report.Quote{{Label: text, Text: text}}})
	}
	return doc
}

var markupTexts = []string{
	`<script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`, `</title></svg></pre><b>`, `</w:t></w:r><w:br/>]]>`, `<!-- a`,
	`[a](https://example.com) ![b](c) [F1]: d`, `https://example.com www.example.com a@example.com <http://example.com>`,
	`a | b \| c \`, "`a` ``` b", "````", `**a** _b_ ~~c~~ a*b*c __d__ 名_称_`, `&amp; &#60; R&D`, `# a #`, `a ##`, `> a`, `- a`, `+ a`,
	`* a`, `* * *`, `---`, `===`, `1. a`, `2) a`, `2025.`, `[x] a`, `$a$ %s %!d`, `~~~`,
}

// parsed returns the elements and the text of HTML, without its charts.
func parsed(t *testing.T, source string) (elements []string, text string) {
	root, err := html.Parse(strings.NewReader(source))
	require.NoError(t, err)
	for n := range root.Descendants() {
		switch {
		case n.Type != html.TextNode:
			name := n.Data
			for _, a := range n.Attr {
				if a.Key != "class" {
					name += " " + a.Key
				}
			}
			if n.Namespace != "svg" || !slices.Contains([]string{"text", "path"}, n.Data) { // Their number depends on the widths of texts.
				elements = append(elements, name)
			}
		case n.Parent.Namespace != "svg" && n.Parent.Data != "style":
			text += n.Data
		}
	}
	return elements, text
}

func fromMarkdown(t *testing.T, doc *report.Document) string {
	var out strings.Builder
	converter := goldmark.New(goldmark.WithExtensions(extension.GFM), goldmark.WithRendererOptions(markdownhtml.WithUnsafe()))
	require.NoError(t, converter.Convert([]byte(Markdown(doc)), &out))
	return out.String()
}

// unpacked parses each part of the DOCX. It returns the elements and the text of the body.
func unpacked(t *testing.T, doc *report.Document) (elements []string, text string) {
	content, err := DOCX(doc)
	require.NoError(t, err)
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	require.NoError(t, err)
	for _, file := range archive.File {
		r, err := file.Open()
		require.NoError(t, err)
		for decoder := xml.NewDecoder(r); ; {
			token, err := decoder.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			require.NoError(t, err, file.Name)
			if start, ok := token.(xml.StartElement); ok && file.Name == "word/document.xml" {
				elements = append(elements, start.Name.Local)
			} else if data, ok := token.(xml.CharData); ok && file.Name == "word/document.xml" {
				text += string(data)
			}
		}
	}
	return elements, text
}

// TestTextStaysText expects the same elements for markup as for a word, and the markup as text.
func TestTextStaysText(t *testing.T) {
	const word = "WORD"
	for format, read := range map[string]func(*report.Document) ([]string, string){
		"html": func(doc *report.Document) ([]string, string) { return parsed(t, HTML(doc)) },
		"md":   func(doc *report.Document) ([]string, string) { return parsed(t, fromMarkdown(t, doc)) },
		"docx": func(doc *report.Document) ([]string, string) { return unpacked(t, doc) },
	} {
		wantElements, wantText := read(uniform(word))
		require.Greater(t, strings.Count(wantText, word), 30, format)
		for _, markup := range markupTexts {
			elements, text := read(uniform(markup))
			assert.Equal(t, wantElements, elements, "%s: %s", format, markup)
			assert.Equal(t, strings.ReplaceAll(wantText, word, markup), text, "%s: %s", format, markup)
		}
	}
}

func TestControlCharactersAreRemoved(t *testing.T) {
	doc := uniform("a\x00\x1b[2J\u202eb\u2066\u0085\uffff\xff\r\n\n# c\n```\n<d>")
	doc.Language = "\x00\"><b>"
	_, word := unpacked(t, doc)
	for _, text := range []string{Markdown(doc), HTML(doc), word} {
		assert.NotRegexp(t, `[\x00\x1b\r\x{202e}\x{2066}\x{85}\x{ffff}]`, text)
		assert.Equal(t, strings.ToValidUTF8(text, ""), text)
	}
	want, _ := parsed(t, fromMarkdown(t, uniform("a")))
	got, _ := parsed(t, fromMarkdown(t, doc))
	assert.Equal(t, want, got, "line breaks start no blocks")
}

func TestOrdinaryMarkdownHasNoEscapes(t *testing.T) {
	for _, text := range []string{"unit_price * quantity", "-5.2% (R&D), $1,200.50 > 3", "+3 in #2", "1.5 million", "销售额：¥1,200。"} {
		assert.Equal(t, text, escapeLine(text))
	}
}

// series returns a chart of n months.
func series(kind string, n int, value func(i int) float64) *report.Chart {
	c := &report.Chart{Kind: kind, Title: fmt.Sprintf("Revenue, %d points", n), Fact: "F1"}
	for i := range n {
		c.Points = append(c.Points, report.Point{Label: fmt.Sprintf("%d-%02d", 2021+i/12, i%12+1), Value: value(i),
			Text: fmt.Sprintf("$%.2f", value(i)), Partial: n > 1 && i == n-1 && kind != report.Bars})
	}
	return c
}

func gallery() *report.Document {
	wave := func(i int) float64 { return 900 + 400*math.Sin(float64(i)) + 9*float64(i) }
	mixed := func(i int) float64 { return wave(i) - 1000 }
	ranking := series(report.Bars, 5, mixed)
	ranking.Points[0].Label, ranking.Points[1].Label = strings.Repeat("A very long label ", 9), "华东地区上海市浦东新区张江高科技园区旗舰店"
	total := report.Span{Text: "$125.86", Value: &report.Value{Fact: "F1", Row: 1, Column: 1}}
	doc := &report.Document{Title: "Quarterly sales 季度销售", Request: "Analyse the sales", Language: "en", Model: "small",
		Sources: []report.Source{{Table: "data", Name: "sales.csv", SHA256: strings.Repeat("ab", 32)}},
		Figures: []report.Figure{{Label: "Revenue in 2025-Q4", Number: total}, {Label: "Rows", Number: report.Span{Text: "2,240"}}},
		Summary: []report.Paragraph{{{Text: "Revenue rose to "}, total, {Text: "."}}}, Notes: []report.Paragraph{{{Text: "有重复的行。"}}},
		Facts: []report.Fact{{ID: "F1", Title: "Revenue by quarter", Query: "SELECT quarter, sum(price)\nFROM data GROUP BY 1",
			Columns: []string{"quarter", "revenue"}, Rows: [][]any{{nil, 1e21}, {"2025-Q4", 125.86}, {"large", int64(1<<53 + 1)}}}},
		Sections: []report.Section{{Heading: "Quarters", Quotes: []report.Quote{{Label: "Delivery, row 17", Text: "It came late."}},
			Table: &report.Table{Fact: "F1", Header: []string{"Quarter", "Revenue"}, Numeric: []bool{false, true},
				Rows: [][]string{{"第三季度", "$12.86"}, {"2025-Q4", "$125.86"}}}}}}
	for _, c := range []*report.Chart{series(report.Columns, 4, wave), series(report.Line, 60, wave), series(report.Columns, 8, mixed),
		series(report.Columns, 60, mixed), series(report.Line, 9, mixed), series(report.Line, 1, wave), ranking,
		series(report.Columns, 3, func(int) float64 { return 0 }), series(report.Bars, 2, func(i int) float64 { return -wave(i) })} {
		doc.Sections = append(doc.Sections, report.Section{Heading: c.Kind, Chart: c})
	}
	return doc
}

func TestFormats(t *testing.T) {
	details, err := json.Marshal(gallery())
	require.NoError(t, err)
	out := map[string]string{}
	for _, format := range Formats() {
		content, _, err := Stored(details, format)
		require.NoError(t, err)
		out[format] = string(content)
		if *samples != "" {
			require.NoError(t, os.WriteFile(filepath.Join(*samples, "sample."+format), content, 0o600))
		}
	}
	assert.JSONEq(t, string(details), out["json"])
	assert.Contains(t, out["md"], "Revenue rose to $125.86. [F1]\n")
	assert.Contains(t, out["md"], "| Quarter  | Revenue |\n| -------- | ------: |\n| 第三季度 |  $12.86 |\n")
	assert.Contains(t, out["md"], "| 2021-04 (incomplete period) |")
	assert.True(t, strings.HasSuffix(out["md"], "FROM data GROUP BY 1\n```\n"))
	assert.Contains(t, out["html"], `href="#fact1_1_1" title="F1 · Revenue by quarter">$125.86</a>`)
	assert.Contains(t, out["html"], `id="fact1_1_1">125.86<`)
	assert.Contains(t, out["html"], ">9007199254740993<")
	assert.NotRegexp(t, `%!|NaN|Inf|href="[^#]|src=|url\(|<script`, out["html"])
	_, text := unpacked(t, gallery())
	assert.NotContains(t, text, "%!")

	_, _, err = Stored(details, "pdf")
	assert.ErrorContains(t, err, `"pdf"`)
	_, _, err = Stored([]byte(`[]`), "html")
	assert.ErrorContains(t, err, "cannot be read")
}

func TestIncompleteDocumentsAreRendered(t *testing.T) {
	for _, doc := range []*report.Document{{}, {
		Summary: []report.Paragraph{nil, {{Text: "1", Value: &report.Value{Fact: "none"}}}},
		Facts:   []report.Fact{{}, {Columns: []string{"a"}, Rows: [][]any{{}, {1, 2}}}},
		Sections: []report.Section{{Chart: &report.Chart{}, Table: &report.Table{}},
			{Chart: &report.Chart{Points: []report.Point{{Value: math.NaN()}, {}}},
				Table: &report.Table{Header: []string{"a", "b"}, Rows: [][]string{{}, {"1", "2", "3"}}}}},
	}} {
		_, text := unpacked(t, doc)
		for _, out := range []string{Markdown(doc), HTML(doc), text} {
			assert.Contains(t, out, english.appendix)
			assert.NotContains(t, out, "NaN")
		}
	}
}

func TestLabels(t *testing.T) {
	for language, want := range map[string]labels{"zh": chinese, "ZH_cn": chinese, "en": english, "de": english, "": english} {
		assert.Equal(t, want, labelsFor(language), language)
	}
	assert.NotContains(t, fmt.Sprintf("%#v", chinese), `""`, "a label is missing")
}

func TestPeriodLabelsDoNotOverlap(t *testing.T) {
	label := regexp.MustCompile(fmt.Sprintf(`x="([\d.]+)" y="%d"[^>]*>([^<]*)`, chartHeight-6))
	for _, width := range []float64{wideChart, narrowChart} {
		for n := 1; n <= 60; n++ {
			var w markup
			c := series(report.Line, n, func(i int) float64 { return float64(i - 3) })
			w.periods(chart{Chart: *c}, "", width)
			found, edge := label.FindAllStringSubmatch(w.String(), -1), width
			require.Equal(t, labelOf(c.Points[n-1], 20), found[0][2])
			for _, match := range found { // from the right to the left
				x, err := strconv.ParseFloat(match[1], 64)
				require.NoError(t, err)
				half := letterWidth * float64(len(match[2])) / 2
				require.LessOrEqual(t, x+half, edge+0.1, "%d points in %v", n, width)
				edge = x - half
			}
			require.GreaterOrEqual(t, edge, -0.1)
		}
	}
}
