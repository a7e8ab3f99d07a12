package document

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"
)

// depthMax bounds the open elements that are remembered. The text of deeper ones is still read.
const depthMax = 512

var (
	declaredCharset = regexp.MustCompile(`(?i)<(?:meta[^>]+charset|\?xml[^>]+encoding)\s*=\s*["']?([\w-]+)`)
	hiddenStyle     = regexp.MustCompile(`(?i)display\s*:\s*none`)

	omittedTags   = setOf("script style nav noscript template svg iframe noframes noembed select button title del")
	omittedRoles  = setOf("navigation search")
	voidTags      = setOf("area base br col embed hr img input link meta param source track wbr")
	paragraphTags = setOf("p pre blockquote section article main header footer aside figure hr dl form fieldset address details")
	lineTags      = setOf("br div dt dd caption figcaption summary legend center")

	// impliedEnds lists for a start tag the open elements that it ends, because HTML allows to omit
	// their end tags. containerTags stop the search for them.
	impliedEnds = map[string][]string{
		"li": {"li"}, "dt": {"dt", "dd"}, "dd": {"dt", "dd"}, "td": {"td", "th"}, "th": {"td", "th"}, "tr": {"tr"}, "p": {"p"},
	}
	containerTags = setOf("ul ol dl table nav template")
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// element is an open element of HTML.
type element struct {
	tag          string
	omitted, pre bool // These hold also if they hold for an outer element.
	lists        int  // ul and ol elements, with the outer ones
	list         int  // index of the innermost of them in htmlReader.open
	number       int  // of the next item, if this is an ol element
}

type htmlReader struct {
	markdown
	open           []element // The first one stands for the document.
	title, heading string
	headingStart   int    // of the open h1 element in out
	ifEmpty        string // for reading.onePage
}

// readHTML uses the tokenizer, because the tree of the parser can be thousands of times as large
// as the file.
func readHTML(r *reading) error {
	declared := ""
	m := declaredCharset.FindSubmatch(r.data[:min(len(r.data), sampleBytes)])
	if m != nil && !bytes.HasPrefix(bytes.ToLower(m[1]), []byte("utf")) { // textio recognizes these by the content.
		declared = string(m[1])
	}
	text, err := r.decode(declared)
	if err != nil {
		return err
	}
	h := htmlReader{open: []element{{}}}
	z := html.NewTokenizer(bytes.NewReader(text))
	z.SetMaxBuf(TextBytesMax)
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		h.token(z, kind)
		if len(h.out) > TextBytesMax {
			return tooMuchText()
		}
		if err := r.ctx.Err(); err != nil {
			return err
		}
	}
	if z.Err() == html.ErrBufferExceeded { //nolint:errorlint // The tokenizer does not wrap it.
		return tooMuchText()
	}
	h.closeFrom(1)
	r.doc.Title = cmp.Or(titleOf(h.title), h.heading)
	return r.onePage(string(h.out), h.ifEmpty)
}

func (h *htmlReader) token(z *html.Tokenizer, kind html.TokenType) {
	switch top := h.open[len(h.open)-1]; kind {
	case html.TextToken:
		switch text := string(z.Text()); {
		case top.tag == "title" && h.title == "" && !h.open[len(h.open)-2].omitted:
			h.title = text
		case top.omitted:
		case top.pre:
			h.write(text)
		default:
			h.words(strings.ReplaceAll(text, "\u00a0", " "))
		}
	case html.StartTagToken, html.SelfClosingTagToken:
		tag, more := z.TagName()
		attributes := map[string]string{}
		for more {
			var key, value []byte
			switch key, value, more = z.TagAttr(); string(key) {
			case "hidden", "role", "style", "start", "colspan", "rowspan":
				attributes[string(key)] = string(value)
			}
		}
		if kind == html.SelfClosingTagToken {
			z.NextIsNotRawText() // XHTML has <script/> and <title/>.
		}
		h.start(string(tag), attributes, kind == html.SelfClosingTagToken)
	case html.EndTagToken:
		tag, _ := z.TagName()
		for i := len(h.open) - 1; i > 0; i-- {
			if h.open[i].tag == string(tag) {
				h.closeFrom(i)
				break
			}
		}
	default:
	}
}

func (h *htmlReader) start(tag string, attributes map[string]string, closed bool) {
	for i := len(h.open) - 1; i > 0 && impliedEnds[tag] != nil && !containerTags[h.open[i].tag]; i-- {
		if slices.Contains(impliedEnds[tag], h.open[i].tag) {
			h.closeFrom(i)
			break
		}
	}
	e := h.open[len(h.open)-1]
	_, hidden := attributes["hidden"]
	hidden = (hidden || hiddenStyle.MatchString(attributes["style"])) && tag != "body" && tag != "html" // Scripts show these later.
	begins := !e.omitted && (hidden || omittedTags[tag] || omittedRoles[attributes["role"]])
	e.tag, e.omitted, e.pre = tag, e.omitted || begins, e.pre || tag == "pre"
	if tag == "img" || tag == "script" || tag == "iframe" || tag == "frame" {
		h.ifEmpty = "the page has only images, frames or scripts; print it as PDF in a browser"
	}
	if len(h.open) >= depthMax && !begins {
		h.space = true
		return
	}
	if !e.omitted {
		h.begin(&e, attributes)
	}
	if h.open = append(h.open, e); closed || voidTags[tag] {
		h.closeFrom(len(h.open) - 1)
	}
}

// begin writes the start of a visible element.
func (h *htmlReader) begin(e *element, attributes map[string]string) {
	number := func(name string) int {
		if n, err := strconv.Atoi(attributes[name]); err == nil {
			return n
		}
		return 1
	}
	switch e.tag {
	case "h1", "h2", "h3", "h4", "h5", "h6":
		h.markdown.heading(int(e.tag[1] - '0'))
		h.headingStart = len(h.out)
	case "ul", "ol":
		h.block(2 - min(e.lists, 1))
		e.lists, e.list, e.number = e.lists+1, len(h.open), number("start")
	case "li":
		marker := "-"
		if list := &h.open[e.list]; list.tag == "ol" {
			marker = strconv.Itoa(list.number) + "."
			list.number++
		}
		h.item(e.lists-1, marker)
	case "table":
		h.startTable()
	case "tr":
		h.endRow()
	case "td", "th":
		h.startCell()
		h.merge(number("colspan"), number("rowspan"))
	default:
		h.separate(*e)
	}
}

// separate writes the start or the end of an element that only divides the text.
func (h *htmlReader) separate(e element) {
	if paragraphTags[e.tag] && e.lists == 0 {
		h.block(2)
	} else if paragraphTags[e.tag] || lineTags[e.tag] {
		h.block(1)
	}
}

// closeFrom ends the open elements from an index on.
func (h *htmlReader) closeFrom(index int) {
	for _, e := range slices.Backward(h.open[index:]) {
		if e.omitted {
			continue
		}
		switch e.tag {
		case "h1", "h2", "h3", "h4", "h5", "h6":
			if e.tag == "h1" && h.heading == "" && h.headingStart < len(h.out) {
				h.heading = strings.TrimLeft(string(h.out[h.headingStart:]), "#\n ")
			}
			h.prefix = ""
			h.block(2)
		case "ul", "ol":
			h.block(3 - min(e.lists, 2))
		case "li":
			h.prefix = ""
			h.block(1)
		case "table":
			h.endTable()
		case "tr":
			h.endRow()
		default:
			h.separate(e)
		}
	}
	h.open = h.open[:index]
}
