package engine

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// What an engine answers is kept in journals, and read later by programs that refuse a whole file for one bad character.

// cleanText makes an engine's answer valid UTF-8 without a byte order mark: each run of bytes that are none becomes U+FFFD.
func cleanText(body *bytes.Buffer) {
	body.Next(body.Len() - len(textio.TrimMark(body.Bytes())))
	if !utf8.Valid(body.Bytes()) {
		clean := bytes.ToValidUTF8(body.Bytes(), []byte("\ufffd"))
		body.Reset()
		body.Write(clean)
	}
}

// cleanEscapes replaces the escapes of JSON that stand for half a character, as an answer has that was cut within one. It changes body.
func cleanEscapes(body []byte) []byte {
	for i := 0; i+1 < len(body); i++ {
		if body[i] != '\\' {
			continue
		}
		high, ok := escaped(body[i:])
		if !ok {
			i++ // an escape of one character, which may be a backslash
			continue
		}
		if !utf16.IsSurrogate(high) {
			continue
		}
		if low, ok := escaped(body[i+6:]); ok && utf16.DecodeRune(high, low) != utf8.RuneError {
			i += 11
			continue
		}
		copy(body[i+2:], "fffd")
	}
	return body
}

// escaped reads \uXXXX at the start of b.
func escaped(b []byte) (r rune, ok bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[2:6]), 16, 16)
	return rune(n), err == nil
}
