package textio

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	utf16 "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// ErrCharset is within the errors of a text whose charset has to be named, or is another one than was named.
var ErrCharset = errors.New("specify its character set")

// charset is how the bytes of a text are read.
type charset struct {
	name string
	enc  encoding.Encoding // nil: UTF-8
	skip int               // bytes of the byte order mark
}

// wide are the charsets with two or four bytes a character. UTF-32 stands first: its mark begins with that of UTF-16. ascii tells which bytes of
// two characters in ASCII are not zero.
var wide = []struct {
	name, mark string
	ascii      []bool
	enc        encoding.Encoding
}{
	{"utf-32le", "\xff\xfe\x00\x00", []bool{true, false, false, false, true, false, false, false}, utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"utf-32be", "\x00\x00\xfe\xff", []bool{false, false, false, true, false, false, false, true}, utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"utf-16le", "\xff\xfe", []bool{true, false, true, false}, utf16.UTF16(utf16.LittleEndian, utf16.IgnoreBOM)},
	{"utf-16be", "\xfe\xff", []bool{false, true, false, true}, utf16.UTF16(utf16.BigEndian, utf16.IgnoreBOM)},
}

// Wide names the charset of a text that begins in UTF-16 or UTF-32, "" for all others. A byte order mark tells it, or the zero bytes of its first two
// characters: no text in another charset has any.
func Wide(b []byte) string { return wideCharset(b).name }

func wideCharset(b []byte) charset {
	for _, w := range wide {
		if bytes.HasPrefix(b, []byte(w.mark)) {
			return charset{w.name, w.enc, len(w.mark)}
		}
	}
	for _, w := range wide {
		fits := len(b) >= len(w.ascii)
		for i := 0; fits && i < len(w.ascii); i++ {
			fits = w.ascii[i] == (b[i] != 0) && (b[i] == 0 || b[i] >= ' ' && b[i] < utf8.RuneSelf || bytes.IndexByte([]byte("\t\r\n"), b[i]) >= 0)
		}
		if fits {
			return charset{name: w.name, enc: w.enc}
		}
	}
	return charset{}
}

// aliases are names of charsets in Python and Windows that the HTML standard does not have.
var aliases = map[string]string{
	"cp874": "windows-874", "cp932": "shift_jis", "cp936": "gbk", "cp949": "euc-kr", "cp950": "big5",
	"latin-1": "latin1", "utf-8-sig": "utf-8", "macroman": "macintosh", "maccyrillic": "x-mac-cyrillic",
}

// charsetOf decides about a text. A byte order mark counts first, and the zero bytes of UTF-16. Then comes UTF-8, whatever was declared: declarations are often
// defaults, and text in another charset is practically never valid UTF-8. Only ASCII proves nothing: some charsets consist of it.
// Nothing else is guessed: most bytes mean something in each of the older charsets. declared is "" where nobody named one. start tells that b is
// the text's start.
func charsetOf(b []byte, declared string, start bool) (charset, error) {
	if w := wideCharset(b); start && w.enc != nil {
		return w, nil
	}
	switch {
	case bytes.HasPrefix(b, mark):
		return charset{name: "UTF-8", skip: len(b) - len(TrimMark(b))}, nil
	case declared == "", utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 && bytes.ContainsFunc(b, func(r rune) bool { return r >= utf8.RuneSelf }):
		return charset{name: "UTF-8"}, nil
	}
	enc, err := htmlindex.Get(cmp.Or(aliases[strings.ToLower(declared)], declared))
	if err != nil {
		return charset{}, fmt.Errorf("unknown character set %q: %w", declared, ErrCharset)
	}
	switch name, _ := htmlindex.Name(enc); name {
	case "utf-8":
		enc = nil
	case "gbk":
		enc = simplifiedchinese.GB18030 // has all of GBK
	}
	return charset{name: declared, enc: enc}, nil
}

// Decode returns a text as UTF-8 without byte order marks. declared is the charset that somebody named, or "".
func Decode(b []byte, declared string) ([]byte, error) {
	c, err := charsetOf(b, declared, true)
	if err != nil {
		return nil, err
	}
	b = b[c.skip:]
	if c.enc == nil {
		if !utf8.Valid(b) {
			return nil, notUTF8(b, 0)
		}
		return bytes.TrimSuffix(trimMarks(b), endOfFile), nil
	}
	out, err := c.enc.NewDecoder().Bytes(b)
	if err != nil || bytes.ContainsRune(out, utf8.RuneError) { // how decoders mark what they cannot read
		return nil, fmt.Errorf("the data is not valid %s: %w", c.name, ErrCharset)
	}
	return bytes.TrimSuffix(out, endOfFile), nil
}

// endOfFile ends the text files of DOS, and of programs that still write them.
var endOfFile = []byte("\x1a")

// trimMarks removes byte order marks at the start of lines: they are left where files were put together.
func trimMarks(b []byte) []byte {
	if !bytes.Contains(b, mark) {
		return b
	}
	return bytes.ReplaceAll(b, []byte("\n\ufeff"), []byte("\n"))
}

// usual are the charsets that an error suggests, by the names that iconv knows, too.
var usual = []struct {
	name string
	enc  encoding.Encoding
}{{"gb18030", simplifiedchinese.GB18030}, {"windows-1252", charmap.Windows1252}}

// otherCharset is the error of a text that is no UTF-8.
type otherCharset struct {
	text     string
	readings []string // charsets in which it may be
}

func (e *otherCharset) Error() string { return e.text + ": " + ErrCharset.Error() }
func (e *otherCharset) Unwrap() error { return ErrCharset }

// Suggested names the charset that fits a text with this error of Decode or Text; "" where none does, or several do.
func Suggested(err error) string {
	if e, ok := errors.AsType[*otherCharset](err); ok && len(e.readings) == 1 {
		return e.readings[0]
	}
	return ""
}

// notUTF8 says where a text is no UTF-8, and how the word there reads in the usual charsets: a person sees which one is right.
func notUTF8(b []byte, linesBefore int) error {
	at, good, bad := 0, 0, 0 // good are characters beyond ASCII, bad are bytes
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		switch {
		case r == utf8.RuneError && n == 1:
			if bad++; bad == 1 {
				at = i
			}
		case n > 1:
			good++
		}
		i += n
	}
	line := linesBefore + 1 + bytes.Count(b[:at], []byte("\n"))
	if good > bad {
		return fmt.Errorf("the data is not valid UTF-8: line %d has the byte 0x%X, while the other characters are UTF-8: correct this character", line, b[at])
	}
	if bytes.IndexByte(b, 0) >= 0 {
		return fmt.Errorf("the data is not valid UTF-8: it has zero bytes, like UTF-16 without a byte order mark: %w", ErrCharset)
	}
	const around = 12 // bytes on each side
	from, to := at, at
	for from > 0 && at-from < around && wordByte(b[from-1]) {
		from--
	}
	for to < len(b) && to-at < around && wordByte(b[to]) {
		to++
	}
	var names, readings []string
	for _, c := range usual {
		word, err := c.enc.NewDecoder().Bytes(b[from:to])
		if text := string(word); err == nil && !strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
			names, readings = append(names, c.name), append(readings, fmt.Sprintf("%q in %s", text, c.name))
		}
	}
	if len(readings) == 0 {
		return fmt.Errorf("the data is not valid UTF-8: line %d has the byte 0x%X: %w", line, b[at], ErrCharset)
	}
	return &otherCharset{fmt.Sprintf("the data is not valid UTF-8: line %d contains %s", line, strings.Join(readings, ", or ")), names}
}

// wordByte tells whether a byte belongs to a word, in any charset that has ASCII.
func wordByte(c byte) bool {
	return c >= 0x80 || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}
