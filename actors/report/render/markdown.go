package render

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/report"
)

// paddingMax is the width up to which the cells of a Markdown table are aligned with spaces.
const paddingMax = 40

var (
	// blockStart matches the start of a line that Markdown would read as a list, a rule or a quote.
	blockStart = regexp.MustCompile(`^(?:[-+=]+(?: |$)|>|\d+[.)](?: |$))`)
	entity     = regexp.MustCompile(`^&#?\w+;`)
	backticks  = regexp.MustCompile("`+")
)

// Markdown returns the report as GitHub Flavored Markdown that is also readable as plain text. Each
// paragraph ends with the ids of its facts. Charts become tables, and the appendix has the queries
// without their results.
func Markdown(doc *report.Document) string {
	p := layout(doc)
	var parts []string
	for _, b := range p.blocks {
		if text := p.markdown(b); text != "" {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, "\n\n") + "\n"
}

func (p *page) markdown(b block) string {
	var lines []string
	switch b := b.(type) {
	case heading:
		return strings.Repeat("#", b.level) + " " + escapeInline(b.text)
	case remark:
		return escapeLine(string(b))
	case paragraph:
		return markdownParagraph(b)
	case figures:
		for _, f := range b {
			lines = append(lines, "- "+markdownParagraph(paragraph{{text: f.label + p.colon}, f.number}))
		}
	case list:
		for _, item := range b {
			lines = append(lines, "- "+markdownParagraph(item))
		}
	case quote:
		return "> " + escapeLine(b.Text) + "\n>\n> — " + escapeInline(b.Label)
	case query:
		fence := "```"
		for _, run := range backticks.FindAllString(string(b), -1) {
			fence = max(fence, run+"`")
		}
		return fence + "sql\n" + string(b) + "\n" + fence
	case chart:
		if b.repeated {
			return ""
		}
		t := table{header: []string{"", b.Title}, numeric: []bool{false, true}, source: b.source}
		for _, point := range b.Points {
			if point.Partial {
				point.Label += " (" + p.partial + ")"
			}
			t.rows = append(t.rows, []string{point.Label, point.Text})
		}
		return p.markdown(t)
	case table:
		if b.anchor != "" {
			return ""
		}
		if lines = markdownTable(b); b.source != nil {
			lines = append(lines, "", p.source+p.colon+"["+escapeInline(b.source.id)+"]")
		}
	}
	return strings.Join(lines, "\n")
}

func markdownParagraph(spans paragraph) string {
	var text strings.Builder
	for _, s := range spans {
		text.WriteString(s.text)
	}
	var ids []string
	for _, fact := range spans.facts() {
		ids = append(ids, fact.id)
	}
	if len(ids) == 0 {
		return escapeLine(text.String())
	}
	return escapeLine(text.String()) + " [" + escapeInline(strings.Join(ids, ", ")) + "]"
}

func markdownTable(t table) (lines []string) {
	escape := func(row []string) (cells []string) {
		for _, cell := range row {
			cells = append(cells, escapeInline(cell))
		}
		return cells
	}
	escaped := table{header: escape(t.header)}
	for _, row := range t.rows {
		escaped.rows = append(escaped.rows, escape(row))
	}
	widths, rule := escaped.widths(), make([]string, len(t.header))
	for i := range widths {
		widths[i] = min(max(widths[i], 3), paddingMax)
		if rule[i] = strings.Repeat("-", widths[i]); t.numeric[i] {
			rule[i] = rule[i][1:] + ":"
		}
	}
	for _, row := range append([][]string{escaped.header, rule}, escaped.rows...) {
		for i, cell := range row {
			padding := strings.Repeat(" ", max(0, widths[i]-columnsOf(cell)))
			if row[i] = cell + padding; t.numeric[i] {
				row[i] = padding + cell
			}
		}
		lines = append(lines, "| "+strings.Join(row, " | ")+" |")
	}
	return lines
}

// escapeLine escapes a text that starts a line.
func escapeLine(s string) string {
	s = escapeInline(s)
	if !blockStart.MatchString(s) {
		return s
	}
	at := strings.IndexFunc(s, func(r rune) bool { return !unicode.IsDigit(r) })
	return s[:at] + `\` + s[at:]
}

// escapeInline escapes only the characters that could be markup at their position, so that names
// like unit_price and amounts like $5 stay readable.
func escapeInline(s string) string {
	s = strings.TrimSpace(s)
	var out strings.Builder
	for i, r := range s {
		if isMarkup(s[:i], r, s[i+1:]) {
			out.WriteByte('\\')
		}
		out.WriteRune(r)
	}
	return out.String()
}

func isMarkup(before string, r rune, after string) bool {
	alphanumeric := func(c byte) bool {
		return c < unicode.MaxASCII && (unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c)))
	}
	switch r {
	case '\\', '`', '[', ']', '<', '|', '~', '@':
		return true
	case '*':
		return !strings.HasSuffix(before, " ") || !strings.HasPrefix(after, " ")
	case '_':
		return before == "" || after == "" || !alphanumeric(before[len(before)-1]) || !alphanumeric(after[0])
	case '#':
		return before == "" || after == "" || after[0] == '#'
	case '&':
		return entity.MatchString("&" + after[:min(len(after), 40)])
	case '$': // Many viewers show formulas between dollar signs.
		return after == "" || after[0] < '0' || after[0] > '9'
	case ':': // Many viewers turn addresses into links.
		return strings.HasPrefix(after, "//")
	case '.':
		return strings.EqualFold(before[max(0, len(before)-3):], "www")
	}
	return false
}
