package render

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// printable returns s without the characters that XML forbids, that control a terminal, or that
// reorder the text around them. It keeps line feeds and tabs.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return r
		case r == '\r' || r == '\u2028' || r == '\u2029':
			return '\n'
		case r >= '\u202a' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069':
			return -1
		case unicode.IsControl(r) || r == '\ufffe' || r == '\uffff':
			return unicode.ReplacementChar
		}
		return r
	}, strings.ReplaceAll(s, "\r\n", "\n"))
}

// inline returns s as printable text on one line.
func inline(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' {
			return ' '
		}
		return r
	}, printable(s))
}

// columnsOf returns the width of s in a font in which a Latin letter takes 1 and a Chinese one 2.
func columnsOf(s string) (n int) {
	for _, r := range s {
		switch kind := width.LookupRune(r).Kind(); {
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			n += 2
		case !unicode.Is(unicode.Mn, r):
			n++
		}
	}
	return n
}

// shorten cuts s to at most limit columns, and marks the cut.
func shorten(s string, limit int) string {
	if columnsOf(s) <= limit {
		return s
	}
	used := 1
	for i, r := range s {
		if used += columnsOf(string(r)); used > limit {
			return strings.TrimSpace(s[:i]) + "…"
		}
	}
	return s
}

// cellText returns a value of a fact as the query returned it, and whether it is a number.
func cellText(value any) (text string, number bool) {
	switch v := value.(type) {
	case nil:
		return "NULL", false
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), true
	case json.Number, int, int64:
		return fmt.Sprint(v), true
	}
	return inline(fmt.Sprint(value)), false
}
