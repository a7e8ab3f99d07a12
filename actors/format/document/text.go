package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/wlynxg/chardet"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// sampleBytes is the size of the sample from which a character set is guessed.
const sampleBytes = 64 << 10

func readText(r *reading) error {
	text, err := r.decode("")
	if err != nil {
		return err
	}
	return r.onePage(string(text), "")
}

var (
	frontMatterTitle = regexp.MustCompile(`\A---\n(?:[^-\n].*\n|- .*\n|\n)*?title: *["']?(.+?)["']? *\n`)
	firstHeading     = regexp.MustCompile(`\A(?s:---\n.*?\n---\n)?\s*(?:# +(.+?)[ #]*|(.+)\n=+ *)(?:\n|\z)`)
)

func readMarkdown(r *reading) error {
	if err := readText(r); err != nil {
		return err
	}
	text := r.doc.Pages[0].Text
	text = text[:min(len(text), sampleBytes)]
	if m := frontMatterTitle.FindStringSubmatch(text); m != nil {
		r.doc.Title = m[1]
	} else if m := firstHeading.FindStringSubmatch(text); m != nil {
		r.doc.Title = m[1] + m[2]
	}
	return nil
}

// decode returns the file as UTF-8. declared is the character set that the file names, or "".
func (r *reading) decode(declared string) ([]byte, error) {
	if r.Encoding == "" && textio.Wide(r.data) == "" && 100*bytes.Count(r.data, []byte{0}) > len(r.data) {
		return nil, unsupported("a file with many zero bytes", otherConversion)
	}
	text, err := textio.Decode(r.data, cmp.Or(r.Encoding, declared))
	if err != nil && r.Encoding == "" && declared != "" {
		text, err = textio.Decode(r.data, "") // Declarations are often wrong.
	}
	if errors.Is(err, textio.ErrCharset) && r.Encoding == "" {
		start := max(bytes.IndexFunc(r.data, func(c rune) bool { return c >= utf8.RuneSelf })-sampleBytes/64, 0)
		guess := chardet.Detect(r.data[start:min(start+sampleBytes, len(r.data))]).Encoding
		if guessed, failed := textio.Decode(r.data, guess); failed == nil {
			r.doc.Notes = append(r.doc.Notes, fmt.Sprintf("the character set is guessed as %s", strings.ToLower(guess)))
			return guessed, nil
		}
	}
	if err != nil {
		return nil, fault.New(fault.Invalid, op, "", "%w", err).WithRemedy("save the file as UTF-8")
	}
	return text, nil
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\f", "\n", "\v", "\n")

// clean returns valid UTF-8 with LF as line end, without control characters and soft hyphens, and
// without white space around it.
func clean(text string) string {
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) && c != '\n' && c != '\t' || c == '\u00ad' || c == '\ufeff' || c == '\ufffe' {
			return -1
		}
		return c
	}, lineEnds.Replace(text)))
}
