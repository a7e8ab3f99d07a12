package index

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"
	"github.com/cespare/xxhash/v2"
	"golang.org/x/text/unicode/norm"
)

// word is a word of a text, or one character of a script that has no spaces between words.
type word struct {
	text      string // in lower case, without accents
	character bool   // The script has no spaces between words.
	lower     bool   // The word started with a lower-case letter.
	upper     bool   // The word started with an upper-case letter.
	joined    bool   // No punctuation is between this word and the previous one.
}

// term is the hash of a word's stem, of a character or of two characters.
type term = uint64

var unspaced = []*unicode.RangeTable{unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
	unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar}

// stopWords are left out of questions. Most of them are rare in documents, so BM25 would give them
// a high weight.
var stopWords = func() map[string]bool {
	set := map[string]bool{}
	for w := range strings.FieldsSeq(`a an and are as at be both by can could did do does for from had has have how i in is it me my
		of on or our s should that the their there this to was we were what when where which who whom whose why with would you your`) {
		set[w] = true
	}
	return set
}()

// words splits a text. Full-width forms and ligatures become ordinary letters and digits.
func words(text string) (all []word) {
	text = norm.NFKC.String(text)
	start, joined := -1, false
	add := func(s string, character bool) {
		first, _ := utf8.DecodeRuneInString(s)
		if !character {
			s = fold(s)
		}
		all = append(all, word{s, character, unicode.IsLower(first), unicode.IsUpper(first), joined})
		start, joined = -1, true
	}
	for i, r := range text {
		character := r >= 0xe00 && (r == 'ー' || unicode.In(r, unspaced...))
		if !character && (unicode.IsLetter(r) || unicode.IsDigit(r) || start >= 0 && unicode.IsMark(r)) {
			if start < 0 {
				start = i
			}
			continue
		}
		if start >= 0 {
			add(text[start:i], false)
		}
		if character {
			add(text[i:i+utf8.RuneLen(r)], true)
		} else if !unicode.IsSpace(r) { // A line of a PDF can end inside a Chinese word.
			joined = false
		}
	}
	if start >= 0 {
		add(text[start:], false)
	}
	return all
}

var plainLetters = strings.NewReplacer("ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "æ", "ae", "œ", "oe", "ς", "σ")

// fold converts a word to lower case, and removes its accents.
func fold(s string) string {
	s = strings.ToLower(s)
	if utf8.RuneCountInString(s) == len(s) {
		return s
	}
	return plainLetters.Replace(strings.Map(func(r rune) rune {
		if r >= 0x300 && r <= 0x36f { // combining diacritical marks
			return -1
		}
		return r
	}, norm.NFD.String(s)))
}

// stemmer remembers the terms of words, because stemming is slow.
type stemmer map[string]term

// terms calls f for the stem of each word, and for each character and each pair of characters.
func (s stemmer) terms(text []word, f func(term)) {
	for i, w := range text {
		if w.character {
			f(xxhash.Sum64String(w.text))
			if w.joined && i > 0 && text[i-1].character {
				f(extend(xxhash.Sum64String(text[i-1].text), w))
			}
			continue
		}
		t, known := s[w.text]
		if !known {
			env := snowballstem.NewEnv(w.text)
			english.Stem(env)
			t = xxhash.Sum64String(env.Current())
			s[w.text] = t
		}
		f(t)
	}
}

// extend returns the hash of a sequence of words, given the hash without its last word.
func extend(hash uint64, last word) uint64 {
	return hash*0x9e3779b97f4a7c15 + xxhash.Sum64String(last.text) + 1
}
