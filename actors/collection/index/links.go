package index

import (
	"math"
	"slices"
	"strings"
)

const (
	nameWordsMax = 32 // A longer title is not recognized in a text.
	namesakesMax = 8  // A name that more documents have, like "README", names none of them.

	// doubt multiplies the strength of a mention for each sign that it is not meant as a name.
	doubt = 0.5
)

// names has the hashes of the ways to name a document. Zero stands for none.
type names struct {
	full  uint64
	short uint64 // without a qualifier: "Dark River (2017 film)" or "Lambert, Margrave of Tuscany"
}

func namesOf(title string) (n names) {
	hash := func(text string) (h uint64) {
		for _, w := range words(text) {
			h = extend(h, w)
		}
		return h
	}
	n.full = hash(title)
	at := strings.LastIndexAny(title, "(（")
	if at <= 0 {
		at = strings.Index(title, ", ")
	}
	if at > 0 {
		if n.short = hash(title[:at]); n.short == n.full {
			n.short = 0
		}
	}
	return n
}

// document is a range of passages with the same file and title.
type document struct{ from, to int32 }

// mention says that a text names a document.
type mention struct {
	document document
	strength float32 // from 0 to 1
}

// mentions returns the documents that a text names, in the order of the text. Of names that
// overlap, the first and longest one counts.
func (x *Index) mentions(text []word, stems stemmer) (all []mention) {
	// A text in only lower case says nothing about names. Its first word may have any case.
	cased := len(text) > 0 && slices.ContainsFunc(text[1:], func(w word) bool { return w.upper })
	covered := 0
	for from := range text {
		var hash, name uint64
		to := from
		for i := from; i < min(len(text), from+nameWordsMax); i++ {
			if hash = extend(hash, text[i]); len(x.named[hash]) > 0 {
				name, to = hash, i+1
			}
		}
		namesakes := x.named[name]
		if to <= max(from, covered) || len(namesakes) > namesakesMax {
			continue
		}
		covered = to
		strength := x.rarity(text[from:to], stems)
		if cased && !slices.ContainsFunc(text[from:to], func(w word) bool { return !w.lower }) {
			strength *= doubt * doubt
		}
		if from > 1 && text[from].joined && text[from-1].upper || to < len(text) && text[to].joined && text[to].upper {
			strength *= doubt // The words are a part of a longer name.
		}
		for _, d := range namesakes {
			m := mention{d, strength}
			if x.entries[d.from].names.full != name { // The text could mean any of the namesakes.
				m.strength /= float32(math.Sqrt(float64(len(namesakes))))
			}
			all = append(all, m)
		}
	}
	return all
}

// rarity tells how unlikely the words of a name occur together by chance. It is 1 if chance would
// put them into at most two passages, and near 0 for a common word.
func (x *Index) rarity(name []word, stems stemmer) float32 {
	var sum float32
	stems.terms(name, func(t term) { sum += x.idf(x.frequency(t)) })
	return min(sum/x.idf(min(2, len(x.entries))), 1)
}
