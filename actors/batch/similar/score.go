package similar

import (
	"slices"
	"strings"
	"unicode"
)

// Scores are between 0 and 1. They only choose and order the questions; no score is an answer.
const (
	scoreMin   = 0.55 // of a pair that is worth a question
	relatedMin = 0.35 // between a member of a group and its centre

	abbreviationScore = 0.85 // of "Intl" and "International", or "GE" and "General Electric"
	initialScore      = 0.7  // of "J" and "John"
	wordScoreMin      = 0.5  // Words that differ more have nothing in common.
	wholeScoreMin     = 0.8  // Texts that differ more are compared only word by word.
	minorWeight       = 0.15 // of a minor word, relative to other words
)

// Only the beginning of a value counts for its score, which bounds the time of a comparison.
const (
	wordsMax = 32
	runesMax = 120
)

// minorWords are the legal forms and the particles that spellings of a name often leave out.
var minorWords = func() map[string]bool {
	words := map[string]bool{}
	for word := range strings.FieldsSeq(`the of and for at de la und co company corp corporation inc incorporated ltd limited llc llp lp
		plc gmbh ag kg sa sas sarl srl spa bv nv ab oy pty pte kk`) {
		words[word] = true
	}
	return words
}()

// chineseLegalForms are removed from the end of a name, in this order.
var chineseLegalForms = []string{" 公 司", " 有 限", " 股 份", " 集 团"}

// profile is an item in the form in which it is compared.
type profile struct {
	runes []rune // of all words, without spaces
	words []word
}

type word struct {
	runes   []rune
	weight  float64
	minor   bool
	matched float64 // the best score against the words of the other profile
}

// load fills p, and reuses its memory.
func (c *corpus) load(p *profile, at int32) {
	p.runes, p.words = slices.Grow(p.runes[:0], runesMax), p.words[:0]
	for cell := range strings.SplitSeq(c.items[at].key, cellSeparator) {
		for _, form := range chineseLegalForms {
			cell = strings.TrimSuffix(cell, form)
		}
		for text := range strings.FieldsSeq(cell) {
			start := len(p.runes)
			if start == runesMax || len(p.words) == wordsMax {
				return
			}
			for _, r := range text {
				if len(p.runes) < runesMax {
					p.runes = append(p.runes, r)
				}
			}
			w := word{runes: p.runes[start:], weight: c.rarity(int(*c.frequencyOf(text))), minor: minorWords[text]}
			if w.minor {
				w.weight *= minorWeight
			}
			p.words = append(p.words, w)
		}
	}
}

// score says how likely two items are the same, by their texts or their embeddings.
func (c *corpus) score(a, b int32) float64 {
	if c.sketches == nil {
		return c.textScore(a, b)
	}
	return max(c.textScore(a, b), embeddingScore(c.sketches[a].distance(&c.sketches[b])))
}

// textScore finds the most similar word for each word, in any order. Rare words count more. The
// item that is matched better counts more too, because one spelling often lacks words of the other.
func (c *corpus) textScore(a, b int32) float64 {
	x, y := &c.left, &c.right
	c.load(x, a)
	c.load(y, b)
	for i := range x.words {
		for j := range y.words {
			v, w := &x.words[i], &y.words[j]
			s := c.wordScore(v.runes, w.runes)
			v.matched, w.matched = max(v.matched, s), max(w.matched, s)
		}
	}
	matchInitials(x.words, y.words)
	matchInitials(y.words, x.words)
	first, second := matchedShare(x.words), matchedShare(y.words)
	score := 0.6*max(first, second) + 0.4*min(first, second)
	return max(score, c.editSimilarity(x.runes, y.runes, max(score, wholeScoreMin))) // Spaces can be missing or wrong.
}

func matchedShare(words []word) float64 {
	var matched, all float64
	for _, w := range words {
		matched, all = matched+w.matched*w.weight, all+w.weight
	}
	if all == 0 {
		return 0
	}
	return matched / all
}

func (c *corpus) wordScore(a, b []rune) float64 {
	if len(a) > len(b) {
		a, b = b, a
	}
	switch {
	case slices.Equal(a, b):
		return 1
	case !unicode.IsLetter(a[0]) || !abbreviates(a, b):
		return c.editSimilarity(a, b, wordScoreMin)
	case len(a) == 1:
		return initialScore
	}
	return max(abbreviationScore, float64(len(a))/float64(len(b)))
}

// abbreviates reports whether short has the first letter of long, and more of its letters in order.
func abbreviates(short, long []rune) bool {
	if short[0] != long[0] {
		return false
	}
	for _, r := range long {
		if len(short) > 0 && short[0] == r {
			short = short[1:]
		}
	}
	return len(short) == 0
}

// matchInitials matches each word of short that consists of the initials of some words of long.
func matchInitials(short, long []word) {
	for i := range short {
		for start := 0; start < len(long) && len(short[i].runes) > 1; start++ {
			letters, end := short[i].runes, start
			for ; end < len(long) && len(letters) > 0; end++ {
				if long[end].runes[0] == letters[0] {
					letters = letters[1:]
				} else if !long[end].minor || end == start {
					break
				}
			}
			if len(letters) > 0 {
				continue
			}
			short[i].matched = max(short[i].matched, abbreviationScore)
			for j := start; j < end; j++ {
				long[j].matched = max(long[j].matched, abbreviationScore)
			}
		}
	}
}

// editSimilarity returns the share of characters that need no change, or 0 if that is below least.
// Two swapped characters are one change.
func (c *corpus) editSimilarity(a, b []rune, least float64) float64 {
	longer := max(len(a), len(b))
	limit := int(float64(longer)*(1-least) + 1e-9)
	if limit == 0 && !slices.Equal(a, b) || longer-min(len(a), len(b)) > limit || longer == 0 {
		return 0
	}
	width := len(b) + 1
	c.distances = slices.Grow(c.distances[:0], 3*width)[:3*width]
	older, previous, row := c.distances[:width], c.distances[width:2*width], c.distances[2*width:]
	for j := range row {
		row[j] = j
	}
	for i := range a {
		older, previous, row = previous, row, older
		row[0] = i + 1
		lowest := row[0]
		for j := range b {
			d := previous[j]
			if a[i] != b[j] {
				d = 1 + min(d, previous[j+1], row[j])
				if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
					d = min(d, older[j-1]+1)
				}
			}
			row[j+1], lowest = d, min(lowest, d)
		}
		if lowest > limit {
			return 0
		}
	}
	if row[len(b)] > limit {
		return 0
	}
	return 1 - float64(row[len(b)])/float64(longer)
}
