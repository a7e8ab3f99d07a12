package index

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/open-autoglm/autoglm/actors/collection"
)

const (
	k1, b = 1.2, 0.75 // the usual parameters of BM25

	linkSources = 5   // Links are followed from this number of the best passages.
	linkShare   = 0.5 // A link passes on this share of the score of its passage.
	leadShare   = 0.5 // The first passage of a document gets this share of what its best one gets.
)

// Index is the index of one version of a collection. It is immutable, and safe for concurrent use.
type Index struct {
	segments []*Segment
	entries  []*entry // of all segments, in order
	length   float32  // mean number of terms of a passage
	named    map[uint64][]document
}

// New combines segments. The parts of a file must follow each other.
func New(segments []*Segment) *Index {
	x := &Index{segments: segments, named: map[uint64][]document{}}
	length := 0
	for _, s := range segments {
		length += s.length
		for i := range s.entries {
			x.entries = append(x.entries, &s.entries[i])
		}
	}
	x.length = float32(length) / float32(max(len(x.entries), 1))
	for from, to := 0, 0; from < len(x.entries); from = to {
		first := x.entries[from]
		for to < len(x.entries) && x.entries[to].Title == first.Title && x.entries[to].file.Source == first.file.Source {
			to++
		}
		for _, name := range []uint64{first.names.full, first.names.short} {
			if name != 0 && len(x.named[name]) <= namesakesMax {
				x.named[name] = append(x.named[name], document{int32(from), int32(to)})
			}
		}
	}
	return x
}

// Search returns the best passages for a question. vector is the embedding of the question, or nil.
// compared is the number of passages whose embeddings were used.
func (x *Index) Search(question string, vector []byte, limit int) (passages []collection.Passage, compared int) {
	text, stems := words(question), stemmer{}
	relevance := x.bm25(text, stems)
	compared = x.blend(relevance, vector)

	// A document that the question names gets as much again as the most relevant passage has.
	named := bonuses{}
	for _, m := range x.mentions(text, stems) {
		named.give(m.document, m.strength, relevance)
	}
	scores := slices.Clone(relevance)
	named.addTo(scores)

	// A document that a good passage names may have the next fact. The share is smaller for a
	// passage that is far below the best one. A link does not add to the bonus of a named document.
	linked := bonuses{}
	for _, source := range best(scores, linkSources) {
		share := linkShare * scores[source] * scores[source] / slices.Max(scores)
		for _, m := range x.mentions(words(x.entries[source].Text), stems) {
			if !x.namesItself(source, m) {
				linked.give(m.document, share*m.strength, relevance)
			}
		}
	}
	for passage, bonus := range linked {
		scores[passage] = max(scores[passage], relevance[passage]*(1-linkShare)+bonus)
	}

	passages = []collection.Passage{}
	for _, i := range best(scores, limit) {
		e := x.entries[i]
		id := fmt.Sprintf("%012x-%d", xxhash.Sum64String(e.file.Source+e.file.SHA256)>>16, e.position+1)
		passages = append(passages, collection.Passage{ID: id, Title: e.Title, Text: e.Text, Source: e.file.Source, Page: e.Page,
			Score: math.Round(float64(scores[i])*1e4) / 1e4})
	}
	return passages, compared
}

// namesItself tells whether a mention in a passage is its own document or a namesake of it.
func (x *Index) namesItself(passage int32, m mention) bool {
	own, other := x.entries[passage].names, x.entries[m.document.from].names
	return cmp.Or(own.short, own.full) == cmp.Or(other.short, other.full)
}

// bm25 returns the BM25 score of each passage, divided by the highest one.
func (x *Index) bm25(question []word, stems stemmer) []float32 {
	if content := slices.DeleteFunc(slices.Clone(question), func(w word) bool { return stopWords[w.text] }); len(content) > 0 {
		question = content
	}
	var terms []term
	stems.terms(question, func(t term) { terms = append(terms, t) })
	slices.Sort(terms)
	scores := make([]float32, len(x.entries))
	var highest float32
	for _, t := range slices.Compact(terms) {
		idf, rest := x.idf(x.frequency(t)), scores
		for _, s := range x.segments {
			for _, p := range s.postingsOf(t) {
				count, length := float32(p.count), float32(s.entries[p.passage].length)
				rest[p.passage] += idf * count / (count + k1*(1-b+b*length/x.length))
				highest = max(highest, rest[p.passage])
			}
			rest = rest[len(s.entries):]
		}
	}
	if highest > 0 {
		for i := range scores {
			scores[i] /= highest
		}
	}
	return scores
}

// frequency returns the number of passages that have a term.
func (x *Index) frequency(t term) (n int) {
	for _, s := range x.segments {
		n += len(s.postingsOf(t))
	}
	return n
}

func (x *Index) idf(frequency int) float32 {
	return float32(math.Log(1 + (float64(len(x.entries)-frequency)+0.5)/(float64(frequency)+0.5)))
}

// bonuses has the highest bonus of each passage.
type bonuses map[int32]float32

// give gives a bonus to the most relevant passage of a document, and a share of it to the first
// passage, which usually says what the document is about.
func (all bonuses) give(d document, bonus float32, relevance []float32) {
	own := relevance[d.from:d.to]
	top := d.from + int32(slices.Index(own, slices.Max(own)))
	all[top] = max(all[top], bonus)
	all[d.from] = max(all[d.from], bonus*leadShare)
}

func (all bonuses) addTo(scores []float32) {
	for passage, bonus := range all {
		scores[passage] += bonus
	}
}

// best returns the positions of the highest positive scores. Of equal scores, the first one wins.
func best(scores []float32, limit int) (top []int32) {
	var lowest float32
	for i, score := range scores {
		if score <= lowest {
			continue
		}
		at := len(top)
		for at > 0 && scores[top[at-1]] < score {
			at--
		}
		if top = slices.Insert(top, at, int32(i)); len(top) >= limit {
			top = top[:limit]
			lowest = scores[top[limit-1]]
		}
	}
	return top
}
