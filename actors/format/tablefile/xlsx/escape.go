package xlsx

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

var entities = map[string]rune{"lt": '<', "gt": '>', "amp": '&', "quot": '"', "apos": '\''}

// appendDecoded appends XML text with its entities resolved and its line ends normalized.
func appendDecoded(b, text []byte) []byte {
	for {
		i := 0
		for i < len(text) && text[i] != '&' && text[i] != '\r' {
			i++
		}
		if b, text = append(b, text[:i]...), text[i:]; len(text) == 0 {
			return b
		}
		if text[0] == '\r' {
			b, text = append(b, '\n'), bytes.TrimPrefix(text[1:], []byte("\n"))
			continue
		}
		r, n := entity(text)
		b, text = utf8.AppendRune(b, r), text[n:]
	}
}

// entity returns the character at the start of text, which is "&", and its length in text.
func entity(text []byte) (rune, int) {
	name, _, found := bytes.Cut(text[1:min(len(text), 16)], []byte(";"))
	if !found {
		return '&', 1
	}
	if r, ok := entities[string(name)]; ok {
		return r, len(name) + 2
	}
	digits, numeric := strings.CutPrefix(string(name), "#")
	base := 10
	if hex, ok := strings.CutPrefix(digits, "x"); ok {
		digits, base = hex, 16
	}
	if n, err := strconv.ParseUint(digits, base, 21); numeric && err == nil {
		return rune(n), len(name) + 2
	}
	return '&', 1
}

// escapeLength is the length of the form _x000D_, in which a workbook stores one UTF-16 code unit.
const escapeLength = 7

func escapedUnit[T string | []byte](text T) (rune, bool) {
	if len(text) < escapeLength || text[0] != '_' || text[1] != 'x' || text[6] != '_' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(n), err == nil
}

// unescape resolves the _x000D_ forms in the text of a cell. It overwrites its argument.
func unescape(text []byte) []byte {
	if !bytes.Contains(text, []byte("_x")) {
		return text
	}
	out := text[:0]
	for len(text) > 0 {
		r, ok := escapedUnit(text)
		if !ok {
			out, text = append(out, text[0]), text[1:]
			continue
		}
		text = text[escapeLength:]
		if low, ok := escapedUnit(text); ok && utf16.IsSurrogate(r) {
			r, text = utf16.DecodeRune(r, low), text[escapeLength:]
		}
		out = utf8.AppendRune(out, r)
	}
	return out
}

var (
	xmlEscaper       = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#13;")
	attributeEscaper = strings.NewReplacer(`"`, "&quot;", "\n", "_x000a_", "\t", "_x0009_", "&#13;", "_x000d_")
)

// escape returns the XML for the text of a cell. Characters that XML forbids get the form _x0001_.
func escape(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for i, r := range text {
		if forbiddenInXML(r) || r == '_' && looksEscaped(text[i:]) {
			fmt.Fprintf(&b, "_x%04X_", r)
		} else {
			b.WriteRune(r)
		}
	}
	return xmlEscaper.Replace(b.String())
}

func forbiddenInXML(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
}

// looksEscaped reports whether the start of a text would be read as the form _x0001_. No other "_"
// may be escaped, because openpyxl and pandas return the form unresolved.
func looksEscaped(text string) bool {
	if len(text) < escapeLength {
		return false
	}
	_, ok := escapedUnit(text[:escapeLength-1] + "_")
	last, _ := utf8.DecodeRuneInString(text[escapeLength-1:])
	return ok && (last == '_' || last < ' ' || forbiddenInXML(last)) // these are written with an "_" first
}
