package textio

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// Text converts a stream to UTF-8 in constant memory. declared is the charset that somebody named, or "".
func Text(r io.Reader, declared string) io.Reader {
	return &text{in: bufio.NewReaderSize(r, sampleMax), declared: declared}
}

// text passes ASCII on until the first byte that is not. What follows decides about the charset.
type text struct {
	in       *bufio.Reader
	declared string
	begun    bool
	lines    int       // that ended before out was set
	out      io.Reader // nil while all was ASCII
}

// Read reads converted text.
func (t *text) Read(p []byte) (int, error) {
	if t.out != nil || len(p) == 0 {
		return t.rest(p)
	}
	b, err := t.in.Peek(sampleMax)
	if len(b) == 0 {
		return 0, err
	}
	ascii := bytes.IndexFunc(b, func(r rune) bool { return r >= utf8.RuneSelf || r == 0 || r == '\x1b' }) // ESC: ISO-2022-JP
	if ascii < 0 {
		ascii = len(b)
	}
	wide := ascii < len(b) && b[ascii] == 0 || strings.HasPrefix(strings.ToLower(t.declared), "utf-16") // each byte may be that of a letter in ASCII
	if ascii == 0 || !t.begun && wide {
		if err := t.decide(b, err != nil); err != nil {
			return 0, err
		}
		return t.rest(p)
	}
	t.begun = true
	n, err := t.in.Read(p[:min(len(p), ascii)])
	t.lines += bytes.Count(p[:n], []byte("\n"))
	return n, err
}

func (t *text) rest(p []byte) (int, error) {
	if t.out == nil {
		return 0, nil
	}
	return t.out.Read(p)
}

// decide sets how the rest is read, by the text that comes next.
func (t *text) decide(b []byte, whole bool) error {
	if !whole { // the last character may be cut
		for i := 1; i <= utf8.UTFMax && i <= len(b); i++ {
			if utf8.RuneStart(b[len(b)-i]) {
				b = b[:len(b)-i]
				break
			}
		}
	}
	c, err := charsetOf(b, t.declared, !t.begun)
	if err != nil {
		return err
	}
	if _, err := t.in.Discard(c.skip); err != nil {
		return err
	}
	switch {
	case c.enc != nil && strings.HasPrefix(c.name, "utf-"): // UTF-16 and UTF-32 can hold U+FFFD.
		t.out = transform.NewReader(t.in, c.enc.NewDecoder())
	case c.enc != nil:
		t.out = transform.NewReader(t.in, transform.Chain(c.enc.NewDecoder(), &validator{charset: c, lines: t.lines}))
	case !utf8.Valid(b[c.skip:]):
		return notUTF8(b[c.skip:], t.lines)
	default:
		t.out = transform.NewReader(t.in, &validator{charset: c, lines: t.lines})
	}
	return nil
}

// validator passes UTF-8 on, and names the line of the first invalid character. A decoder of
// another charset marks such a character with U+FFFD.
type validator struct {
	transform.NopResetter
	charset
	lines int
}

// Transform implements transform.Transformer.
func (v *validator) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	n, _, err := encoding.UTF8Validator.Transform(dst, src, atEOF)
	if at := bytes.Index(dst[:n], []byte("\uFFFD")); at >= 0 && v.enc != nil {
		line := v.lines + bytes.Count(dst[:at], []byte("\n")) + 1
		return at, at, fmt.Errorf("line %d is not valid %s: %w", line, v.name, ErrCharset)
	}
	v.lines += bytes.Count(dst[:n], []byte("\n"))
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = fmt.Errorf("the data is not valid UTF-8: line %d has the byte 0x%X, while earlier lines are UTF-8: correct this character",
			v.lines+1, src[n])
	}
	return n, n, err
}
