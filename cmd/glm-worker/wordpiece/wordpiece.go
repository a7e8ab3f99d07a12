package wordpiece

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// wordRunesMax is the length of the longest word that BERT splits. A longer word is unknown.
const wordRunesMax = 100

// ideographs are the Chinese characters that BERT treats as one word each.
var ideographs = &unicode.RangeTable{
	R16: []unicode.Range16{{Lo: 0x3400, Hi: 0x4dbf, Stride: 1}, {Lo: 0x4e00, Hi: 0x9fff, Stride: 1}, {Lo: 0xf900, Hi: 0xfaff, Stride: 1}},
	R32: []unicode.Range32{{Lo: 0x20000, Hi: 0x2a6df, Stride: 1}, {Lo: 0x2a700, Hi: 0x2b81f, Stride: 1},
		{Lo: 0x2b920, Hi: 0x2ceaf, Stride: 1}, {Lo: 0x2f800, Hi: 0x2fa1f, Stride: 1}},
}

// Tokenizer splits text for one vocabulary. Any goroutine may use it.
type Tokenizer struct {
	first, later map[string]int32 // pieces that begin a word, and pieces that continue one
	unknown      int32
	cased        bool
}

// New makes a tokenizer from the tokens of a GGUF file, in which "▁" marks the start of a word.
// The file does not say whether the model reads capitals, but only such a model has tokens for
// them.
func New(tokens []string, unknown int32) *Tokenizer {
	t := &Tokenizer{first: map[string]int32{}, later: map[string]int32{}, unknown: unknown}
	for id, token := range tokens {
		if piece, ok := strings.CutPrefix(token, "▁"); ok && piece != "" {
			t.first[piece] = int32(id)
		} else {
			t.later[token] = int32(id)
		}
	}
	_, t.cased = t.first["A"]
	return t
}

// Tokenize returns the tokens of a text. The spelling of a special token is ordinary text.
func (t *Tokenizer) Tokenize(text string) (tokens []int32) {
	for word := range strings.FieldsSeq(t.normalize(text)) {
		tokens = t.appendWord(tokens, word)
	}
	return tokens
}

// normalize removes what the model does not read, and puts spaces around each character that is a
// word of its own.
func (t *Tokenizer) normalize(text string) string {
	if !t.cased {
		text = norm.NFD.String(text)
	}
	var b strings.Builder
	for _, c := range text {
		switch {
		case c == '\t' || c == '\n' || c == '\r':
			b.WriteByte(' ')
		case c == utf8.RuneError, unicode.In(c, unicode.Cc, unicode.Cf, unicode.Co), !t.cased && unicode.Is(unicode.Mn, c):
		case unicode.IsPunct(c), c < utf8.RuneSelf && unicode.IsSymbol(c), unicode.Is(ideographs, c):
			b.WriteString(" " + string(c) + " ")
		case t.cased:
			b.WriteRune(c)
		default:
			b.WriteRune(unicode.ToLower(c))
		}
	}
	return b.String()
}

// appendWord appends the longest pieces that make up a word, or the unknown token if there are
// none.
func (t *Tokenizer) appendWord(tokens []int32, word string) []int32 {
	if utf8.RuneCountInString(word) > wordRunesMax {
		return append(tokens, t.unknown)
	}
	start, pieces := len(tokens), t.first
	for end := len(word); word != ""; {
		if id, ok := pieces[word[:end]]; ok {
			tokens, word, pieces = append(tokens, id), word[end:], t.later
			end = len(word)
		} else if end--; end == 0 {
			return append(tokens[:start], t.unknown)
		}
	}
	return tokens
}
