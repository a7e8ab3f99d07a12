package textio

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// signedNumber matches numbers, amounts, percentages and telephone numbers that begin with a sign.
var signedNumber = regexp.MustCompile(`^[+-]([0-9 .,()/%'\p{Sc}\p{Zs}-]*|[0-9.,]+[eE][+-]?[0-9]+)$`)

// Characters with which a formula begins. Excel for East Asia also accepts the full-width forms.
const (
	equalSigns = "=＝"
	otherSigns = "+-@＋－＠"
)

// EscapeFormula puts an apostrophe before a text that a spreadsheet program would take for a
// formula when it opens a CSV file. Numbers and telephone numbers stay as they are.
func EscapeFormula(text string) string {
	first, rest := firstVisible(text)
	if strings.ContainsRune(equalSigns+otherSigns, first) && !signedNumber.MatchString(rest) {
		return "'" + text
	}
	return text
}

// EscapeCall is EscapeFormula for the user's own cells. It leaves texts such as "@name" and
// "- item" unchanged, which cannot call a function, a program or another file.
func EscapeCall(text string) string {
	first, rest := firstVisible(text)
	if strings.ContainsRune(otherSigns, first) && !strings.ContainsAny(rest, "(|!（｜！") {
		return text
	}
	return EscapeFormula(text)
}

// firstVisible skips the white space and control characters that some programs remove on import.
func firstVisible(text string) (first rune, rest string) {
	rest = strings.TrimLeftFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\ufeff' })
	first, _ = utf8.DecodeRuneInString(rest)
	return first, rest
}
