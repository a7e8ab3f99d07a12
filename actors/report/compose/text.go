package compose

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/report"
)

// pieceKind says what a piece of a text stands for.
type pieceKind uint8

const (
	plainPiece  pieceKind = iota // words of the code
	termPiece                    // the name of a column or a file
	namePiece                    // the content of a cell
	periodPiece                  // a period or a date
	numberPiece
	percentPiece
)

type piece struct {
	report.Span
	kind pieceKind
}

// text is a phrase or a sentence whose numbers name their facts.
type text []piece

const nameMax = 60 // characters of a cell or a column name in a sentence

func pieceOf(kind pieceKind, s string) text {
	return text{{Span: report.Span{Text: s}, kind: kind}}
}

func plain(s string) text { return pieceOf(plainPiece, s) }

// String returns the text as the reader sees it.
func (t text) String() string {
	var b strings.Builder
	for _, p := range t {
		b.WriteString(p.Text)
	}
	return b.String()
}

// capital returns the text with a capital first letter. The content of a cell stays as it is.
func (t text) capital() text {
	t = slices.DeleteFunc(slices.Clone(t), func(p piece) bool { return p.Text == "" })
	if len(t) > 0 && t[0].kind <= termPiece {
		first, size := utf8.DecodeRuneInString(t[0].Text)
		t[0].Text = string(unicode.ToUpper(first)) + t[0].Text[size:]
	}
	return t
}

func (t text) title() string { return t.capital().String() }

// paragraph converts the text. Neighbouring pieces without a fact become one span.
func (t text) paragraph() (p report.Paragraph) {
	for _, next := range t.capital() {
		if last := len(p) - 1; last >= 0 && p[last].Value == nil && next.Value == nil {
			p[last].Text += next.Text
		} else {
			p = append(p, next.Span)
		}
	}
	return p
}

// language is a code like en or zh. The code writes Chinese for zh, and English for all others.
type language string

const (
	english language = "en"
	chinese language = "zh"
)

func (l language) pick(en, zh string) string {
	if l == chinese {
		return zh
	}
	return en
}

// say fills the template of the language. {0} stands for the first argument.
func (l language) say(en, zh string, args ...text) (t text) {
	for rest := l.pick(en, zh); rest != ""; {
		before, after, found := strings.Cut(rest, "{")
		if t = append(t, plain(before)...); !found {
			break
		}
		t, rest = append(t, args[after[0]-'0']...), after[2:]
	}
	return t
}

// list joins items like "a, b and c".
func (l language) list(items []text) (t text) {
	for i, item := range items {
		if i > 0 && i == len(items)-1 {
			t = append(t, l.say(" and ", "和")...)
		} else if i > 0 {
			t = append(t, l.say(", ", "、")...)
		}
		t = append(t, item...)
	}
	return t
}

// sentences joins sentences. It skips empty ones.
func (l language) sentences(all ...text) (t text) {
	for _, s := range all {
		if len(t) > 0 && len(s) > 0 {
			t = append(t, l.say(" ", "")...)
		}
		t = append(t, s.capital()...)
	}
	return t
}

// term names a column in running text.
func (l language) term(column string) text {
	if translated := chineseNames[strings.Join(wordsOf(column), " ")]; l == chinese && translated != "" {
		return pieceOf(termPiece, translated)
	}
	return pieceOf(termPiece, clip(strings.ReplaceAll(column, "_", " "), nameMax))
}

// quoted shows the exact name of a column or a file, or a cell as it is written.
func quoted(s string) text { return pieceOf(termPiece, "“"+clip(s, nameMax)+"”") }

func quotedAll(names []string) (all []text) {
	for _, name := range names {
		all = append(all, quoted(name))
	}
	return all
}

// clip returns s on one line, with at most limit characters and an ellipsis.
func clip(s string, limit int) string {
	s = strings.Join(strings.Fields(s), " ")
	if runes := []rune(s); len(runes) > limit {
		return string(runes[:limit]) + "…"
	}
	return s
}

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }

// isWordRune tells whether r is part of a word in a script that separates words with spaces.
func isWordRune(r rune) bool { return (unicode.IsLetter(r) || unicode.IsDigit(r)) && !isHan(r) }

// wordsOf splits a name like unitPrice or unit_price into words in lower case.
func wordsOf(s string) []string {
	var b strings.Builder
	previous := ' '
	for _, r := range s {
		if unicode.IsLower(previous) && unicode.IsUpper(r) || isHan(previous) != isHan(r) {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
		previous = r
	}
	return strings.FieldsFunc(b.String(), func(r rune) bool { return !isWordRune(r) && !isHan(r) })
}

// wordList is a list of words with spaces between them. A Chinese word, and a word after a star,
// also matches inside a longer word. An underscore joins the words of a phrase.
type wordList string

func (l wordList) in(s string) bool {
	joined := "_" + strings.Join(wordsOf(s), "_") + "_"
	for word := range strings.FieldsSeq(string(l)) {
		part, inside := strings.CutPrefix(word, "*")
		if !inside && !strings.ContainsFunc(word, isHan) {
			part = "_" + word + "_"
		}
		if strings.Contains(joined, part) {
			return true
		}
	}
	return false
}
