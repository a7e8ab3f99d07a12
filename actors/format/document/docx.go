package document

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// skippedTags hold deleted text, earlier properties, tab stops, readings above Chinese and Japanese
// characters, and second copies of text boxes.
var skippedTags = setOf("del moveFrom pPrChange rPrChange tcPrChange tabs rt Fallback")

type docxReader struct {
	markdown
	styles *styles

	skipped   int       // depth within an element of skippedTags
	paragraph paragraph // the current one
	begun     bool      // The current paragraph has text.
	wasItem   bool      // The previous paragraph with text is an item of a list.
	hidden    bool      // The current run is hidden text.

	notes     map[string]int // numbers of the footnotes and endnotes to which the text refers
	noteLabel string         // precedes the next text

	heading   []byte // text of the first heading
	inHeading bool
	ifEmpty   string // for reading.onePage
}

func readDOCX(r *reading) error {
	p, err := openParts(r)
	if err != nil {
		return err
	}
	root, err := p.links("")
	if err != nil {
		return err
	}
	main := append(root["officeDocument"], "word/document.xml")[0]
	if p.files[main] == nil || !strings.HasPrefix(main, "word/") {
		return unsupported("a zip archive without a Word document", otherConversion)
	}
	links, err := p.links(main)
	if err != nil {
		return err
	}
	d := docxReader{notes: map[string]int{}}
	if d.styles, err = readStyles(p, links); err != nil {
		return err
	}
	if err := p.walkAll(slices.Concat([]string{main}, links["footnotes"], links["endnotes"]), d.visit); err != nil {
		return err
	}
	text, err := d.withMargins(p, links)
	if err != nil {
		return err
	}
	if len(links["aFChunk"]) > 0 {
		d.ifEmpty = "the document embeds other files, which are not read; open it in Word and save it again"
		r.doc.Notes = append(r.doc.Notes, d.ifEmpty)
	}
	err = p.walkAll(root["core-properties"], func(t tag) error {
		if t.name == "title" && t.text != nil {
			r.doc.Title = titleOf(string(t.text))
		}
		return nil
	})
	r.doc.Title = cmp.Or(r.doc.Title, string(d.heading))
	if err == nil {
		err = r.onePage(text, "")
	}
	if err == nil && len(d.out) == 0 {
		r.doc.Pages[0].Unread = d.ifEmpty
	}
	return err
}

// withMargins returns the text between its headers and footers, each of them once. Letters and
// invoices have their sender there.
func (d *docxReader) withMargins(p *parts, links map[string][]string) (string, error) {
	var texts []string
	seen, size := map[string]bool{"": true}, len(d.out)
	for i, name := range slices.Concat(links["header"], []string{""}, links["footer"]) {
		margin := docxReader{styles: d.styles, notes: d.notes}
		if i == len(links["header"]) {
			texts = append(texts, string(d.out))
		} else if err := p.walk(name, margin.visit); err != nil {
			return "", err
		}
		if text := string(margin.out); !seen[text] {
			texts, seen[text], size = append(texts, text), true, size+len(text)
		}
		if size > TextBytesMax {
			return "", tooMuchText()
		}
	}
	return strings.Join(texts, "\n\n"), nil
}

func (d *docxReader) visit(t tag) error {
	switch {
	case t.text != nil:
		if t.name == "t" && d.skipped == 0 {
			d.text(string(t.text))
		}
	case d.skipped > 0 && t.name[0] == '/':
		d.skipped--
	case d.skipped > 0 || skippedTags[t.name]:
		d.skipped++
	default:
		d.element(t)
	}
	if len(d.out) > TextBytesMax || len(d.notes) > entriesMax {
		return tooMuchText()
	}
	return nil
}

func (d *docxReader) element(t tag) {
	switch t.name {
	case "p", "/p":
		d.paragraph, d.begun, d.inHeading = paragraph{}, false, false
	case "r", "/r":
		d.hidden = false
	case "vanish":
		d.hidden = !slices.Contains([]string{"0", "false", "off"}, t.attribute("val"))
	case "tab", "ptab", "br", "cr":
		if d.begun && strings.HasSuffix(t.name, "tab") {
			d.text("\t")
		} else if d.begun {
			d.text("\n")
		}
	case "noBreakHyphen":
		d.text("-")
	case "tbl":
		d.startTable()
	case "/tbl":
		d.endTable()
	case "tc":
		d.startCell()
	case "gridSpan":
		d.merge(t.number("val"), 1)
	case "/tr":
		d.endRow()
	case "footnoteReference", "endnoteReference":
		key := strings.TrimSuffix(t.name, "Reference") + t.short("id")
		d.notes[key] = cmp.Or(d.notes[key], len(d.notes)+1)
		d.inHeading = false
		d.text("[^" + strconv.Itoa(d.notes[key]) + "]")
	case "footnote", "endnote":
		if number := d.notes[t.name+t.short("id")]; number > 0 {
			d.noteLabel = "[^" + strconv.Itoa(number) + "]: "
		} else {
			d.skipped = 1 // It is a separator, or its reference is deleted.
		}
	case "drawing", "pict", "object":
		d.ifEmpty = "the document has only images; save it as PDF, so that its pages count as scans"
	default:
		d.paragraph.set(t)
	}
}

func (d *docxReader) text(text string) {
	if !d.begun {
		text = strings.TrimLeft(text, " \t")
	}
	if d.hidden || text == "" {
		return
	}
	if !d.begun {
		d.begin()
	}
	if d.inHeading && len(d.heading) < sampleBytes {
		d.heading = append(d.heading, text...)
	}
	d.write(text)
}

// begin starts a paragraph at its first text, when its properties are known.
func (d *docxReader) begin() {
	p := d.styles.resolve(d.paragraph)
	marker := d.styles.nextMarker(p)
	isHeading := p.heading > 0 && p.heading <= listLevels
	isItem := marker != "" && !isHeading
	if !isItem || !d.wasItem {
		d.block(2)
	}
	switch {
	case isHeading:
		d.markdown.heading(p.heading)
		if marker != "" {
			d.prefix += marker + " "
		}
		d.inHeading = d.heading == nil && p.heading == 1
	case isItem:
		d.item(p.level-1, marker)
	}
	d.prefix = d.noteLabel + d.prefix
	d.begun, d.wasItem, d.noteLabel = true, isItem, ""
}
