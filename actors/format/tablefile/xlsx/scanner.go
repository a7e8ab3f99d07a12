package xlsx

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
)

const (
	tokenMax = 16 << 20 // bytes of one tag or text
	depthMax = 256      // nested elements
	nameMax  = 1024     // bytes of the name of an element

	declaration = `<?xml version="1.0" encoding="UTF-8" standalone="yes"?>`
)

var errTooLong = fmt.Errorf("a text or a row has more than %d MiB, which is the limit", tokenMax>>20)

type tokenKind uint8

const (
	startTag tokenKind = iota + 1
	endTag
	plainText
	literalText // CDATA
	otherToken  // a comment or a processing instruction
)

// scanner splits XML into tokens. Unlike encoding/xml, it returns the original bytes of each token,
// limits the size of a token, and does not allocate for each token. It ignores namespaces, which
// differ between Strict and Transitional workbooks.
type scanner struct {
	// These fields describe the current token, and are valid until the next call of next.
	kind   tokenKind
	raw    []byte // empty for the end of an element that closes itself
	name   []byte // of a tag, without its prefix
	prefix []byte // of a tag, with its colon
	depth  int    // of a tag; the root element has 1
	err    error

	recording bool
	record    []byte // all tokens since recording was set

	r          io.Reader
	buf        []byte
	at         int
	eof        bool
	converted  bool // the input is not UTF-8
	selfClosed bool
	open       []byte // the names of the open elements, joined
	starts     []int  // where each of those names starts
}

var declaredEncoding = regexp.MustCompile(`^<\?xml[^>]*encoding=["']([^"']+)`)

func newScanner(r io.Reader) *scanner {
	in := bufio.NewReader(r)
	s := &scanner{r: in, buf: make([]byte, 0, 32<<10)}
	head, err := in.Peek(128)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	charset := "utf-8"
	switch m := declaredEncoding.FindSubmatch(head); {
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("<\x00")):
		charset = "utf-16le"
	case bytes.HasPrefix(head, []byte("\xfe\xff")), bytes.HasPrefix(head, []byte("\x00<")):
		charset = "utf-16be"
	case m != nil && !strings.HasPrefix(strings.ToLower(string(m[1])), "utf"):
		charset = string(m[1])
	}
	if charset != "utf-8" {
		e, err := htmlindex.Get(charset)
		if err != nil {
			s.err = fmt.Errorf("unknown encoding %q", charset)
			return s
		}
		s.r, s.converted = e.NewDecoder().Reader(in), true
	}
	return s
}

// next moves to the next token. It returns false at the end of the input and after an error.
func (s *scanner) next() bool {
	if s.err != nil {
		return false
	}
	if s.selfClosed {
		s.selfClosed, s.kind, s.raw = false, endTag, nil
		return true
	}
	kind, n := splitToken(s.buf[s.at:])
	for n == 0 && !s.eof {
		if !s.fill() {
			return false
		}
		kind, n = splitToken(s.buf[s.at:])
	}
	if n == 0 {
		if len(s.starts) > 0 || s.depth == 0 || kind != plainText {
			s.err = errors.New("the XML is incomplete")
		}
		if n = len(s.buf) - s.at; n == 0 || s.err != nil {
			return false
		}
	}
	s.kind, s.raw = kind, s.buf[s.at:s.at+n]
	s.at += n
	switch {
	case kind == startTag || kind == endTag:
		s.readTag()
	case s.converted && bytes.HasPrefix(s.raw, []byte("<?xml ")):
		s.raw = []byte(declaration)
	}
	if s.recording {
		if s.record = append(s.record, s.raw...); len(s.record) > 4*tokenMax {
			s.err = errTooLong
		}
	}
	return s.err == nil
}

// within is next for the content of the element at a depth. It returns false at its end tag.
func (s *scanner) within(depth int) bool {
	return s.next() && (s.kind != endTag || s.depth != depth)
}

// is reports whether the token starts an element with that name at that depth.
func (s *scanner) is(depth int, name string) bool {
	return s.kind == startTag && s.depth == depth && string(s.name) == name
}

// skip moves from a start tag to its end tag.
func (s *scanner) skip() {
	for depth, more := s.depth, true; more; {
		more = s.within(depth)
	}
}

// appendText appends the text in the current element to b, and moves to the end tag.
func (s *scanner) appendText(b []byte) []byte {
	for depth := s.depth; s.within(depth); {
		switch s.kind {
		case plainText:
			b = appendDecoded(b, s.raw)
		case literalText:
			b = append(b, s.raw[len("<![CDATA["):len(s.raw)-len("]]>")]...)
		}
		if len(b) > tokenMax {
			s.err = errTooLong
		}
	}
	return b
}

// attr returns an attribute of the current start tag. A name such as ":id" matches any prefix.
func (s *scanner) attr(name string) string {
	for a := nextAttribute(s.raw, 0); a.name != nil; a = nextAttribute(s.raw, a.end) {
		if string(a.name) == name || name[0] == ':' && bytes.HasSuffix(a.name, []byte(name)) {
			return string(appendDecoded(nil, a.value))
		}
	}
	return ""
}

func (s *scanner) flag(name string) bool {
	value := s.attr(name)
	return value == "1" || value == "true"
}

// fill reads more input. The buffer doubles for a long token, so that scanning stays linear.
func (s *scanner) fill() bool {
	rest := s.buf[s.at:]
	if len(rest) >= tokenMax {
		s.err = errTooLong
		return false
	}
	s.buf, s.at = slices.Grow(append(s.buf[:0], rest...), len(rest)), 0
	for len(s.buf) < cap(s.buf) && !s.eof {
		n, err := s.r.Read(s.buf[len(s.buf):cap(s.buf)])
		s.buf = s.buf[:len(s.buf)+n]
		if s.eof = errors.Is(err, io.EOF); err != nil && !s.eof {
			s.err = err
			return false
		}
	}
	return true
}

// splitToken returns the kind and length of the first token. The length is 0 if it is incomplete.
func splitToken(b []byte) (tokenKind, int) {
	through := func(from int, end string) int {
		if i := bytes.Index(b[from:], []byte(end)); i >= 0 {
			return from + i + len(end)
		}
		return 0
	}
	switch {
	case len(b) == 0 || b[0] != '<':
		return plainText, max(bytes.IndexByte(b, '<'), 0)
	case len(b) == 1:
		return startTag, 0
	case b[1] == '?':
		return otherToken, through(2, "?>")
	case b[1] == '!' && bytes.HasPrefix(b, []byte("<!--")):
		return otherToken, through(4, "-->")
	case b[1] == '!' && bytes.HasPrefix(b, []byte("<![CDATA[")):
		return literalText, through(9, "]]>")
	case b[1] == '/':
		return endTag, bytes.IndexByte(b, '>') + 1
	}
	var quote byte
	for i, c := range b {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '>':
			return startTag, i + 1
		case c == '"' || c == '\'':
			quote = c
		}
	}
	return startTag, 0
}

// readTag sets the name and depth of the current tag, and checks that tags are nested properly.
func (s *scanner) readTag() {
	name := s.raw[1:]
	if s.kind == endTag {
		name = name[1:]
	}
	n, local := 0, 0
	for ; name[n] > ' ' && name[n] != '/' && name[n] != '>'; n++ {
		if name[n] == ':' {
			local = n + 1
		}
	}
	name = name[:n]
	s.prefix, s.name = name[:local], name[local:]
	last := len(s.starts) - 1
	switch {
	case n == 0 || n > nameMax || name[0] == '!':
		s.err = fmt.Errorf("invalid XML tag %.40q", s.raw)
	case s.kind == endTag && (last < 0 || !bytes.Equal(name, s.open[s.starts[last]:])):
		s.err = fmt.Errorf("unexpected XML tag %.40q", s.raw)
	case s.kind == endTag:
		s.depth, s.open, s.starts = last+1, s.open[:s.starts[last]], s.starts[:last]
	case len(s.starts) == depthMax:
		s.err = fmt.Errorf("the XML is nested more than %d deep", depthMax)
	default:
		s.depth, s.selfClosed = last+2, s.raw[len(s.raw)-2] == '/'
		if !s.selfClosed {
			s.starts, s.open = append(s.starts, len(s.open)), append(s.open, name...)
		}
	}
}

// attribute is a part of a start tag. Its value is not decoded.
type attribute struct {
	name, value []byte
	start, end  int // offsets in the tag, from the white space before the name
}

// nextAttribute returns the first attribute after an offset. Its name is nil if there is none.
func nextAttribute(tag []byte, from int) attribute {
	for from < len(tag) && tag[from] > ' ' {
		from++
	}
	equals := from
	for equals < len(tag) && tag[equals] != '=' {
		equals++
	}
	quote := equals + 1
	for quote < len(tag) && tag[quote] <= ' ' {
		quote++
	}
	if quote >= len(tag) || tag[quote] != '"' && tag[quote] != '\'' {
		return attribute{}
	}
	n := bytes.IndexByte(tag[quote+1:], tag[quote])
	if n < 0 {
		return attribute{}
	}
	return attribute{name: bytes.TrimSpace(tag[from:equals]), value: tag[quote+1 : quote+1+n], start: from, end: quote + n + 2}
}

// withAttribute returns a start tag in which an attribute has a value that needs no escaping. An
// empty value removes the attribute.
func withAttribute(tag []byte, name, value string) []byte {
	var text []byte
	if value != "" {
		text = fmt.Appendf(nil, ` %s="%s"`, name, value)
	}
	for a := nextAttribute(tag, 0); a.name != nil; a = nextAttribute(tag, a.end) {
		if string(a.name) == name {
			return slices.Concat(tag[:a.start], text, tag[a.end:])
		}
	}
	end := len(bytes.TrimSuffix(tag[:len(tag)-1], []byte("/")))
	return slices.Concat(tag[:end], text, tag[end:])
}
