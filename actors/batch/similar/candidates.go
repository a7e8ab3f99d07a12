package similar

import (
	"cmp"
	"context"
	"slices"
)

// Limits of the search for the candidates of one item. They make its time independent of the number
// of items.
const (
	postingsMax   = 1500 // entries of the index that are read
	windowMax     = 150  // of those for one feature; the nearest keys are read
	shortlistMax  = 20   // items with the most common features, which get a score
	candidatesMax = 8    // items with the best scores
)

// candidate is a pair of items that may be the same.
type candidate struct {
	from, to int32
	score    float64
}

// byScore puts the best candidate first.
func byScore(a, b candidate) int {
	return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
}

// keepBest inserts a candidate into a sorted list of at most limit candidates, unless its numbers
// conflict or the list has it.
func (c *corpus) keepBest(best []candidate, next candidate, limit int) []candidate {
	if next.from == next.to || len(best) == limit && byScore(next, best[limit-1]) > 0 {
		return best
	}
	at, known := slices.BinarySearchFunc(best, next, byScore)
	if known || c.conflict(next.from, next.to) {
		return best
	}
	return slices.Insert(best[:min(len(best), limit-1)], at, next)
}

// candidates returns the best targets for each query, query by query. Both lists are ascending.
func (c *corpus) candidates(ctx context.Context, queries, targets []int32) ([]candidate, error) {
	byText, byEmbedding := newTextIndex(c, targets), newSketchIndex(c, targets)
	var all, best []candidate
	for _, query := range queries {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		best = best[:0]
		for _, next := range append(byText.search(query), byEmbedding.search(query)...) {
			if next.score = c.score(query, next.to); next.score >= scoreMin {
				best = c.keepBest(best, next, candidatesMax)
			}
		}
		all = append(all, best...)
	}
	return all, nil
}

// textIndex lists the items that have each feature. Features share a list if their hashes collide.
type textIndex struct {
	*corpus
	starts   []int32   // of each list in postings, and the end of the last one
	postings []int32   // items; each list is ascending
	size     []float32 // of each item: the number of its features

	profile  profile // This field and the following ones are buffers.
	features []uint32
	shared   []float32 // of each item: the weight of the features that the query has too
	touched  []int32   // the items with shared > 0
}

func newTextIndex(c *corpus, targets []int32) *textIndex {
	lists := min(4096+128*len(targets), 1<<21)
	x := &textIndex{corpus: c, starts: make([]int32, lists+1), size: make([]float32, len(c.items)), shared: make([]float32, len(c.items))}
	for _, at := range targets {
		for _, f := range x.featuresOf(at) {
			x.starts[f]++
			x.size[at]++
		}
	}
	for f := range lists {
		x.starts[f+1] += x.starts[f]
	}
	x.postings = make([]int32, x.starts[lists])
	for _, at := range slices.Backward(targets) { // Each list is filled from its end.
		for _, f := range x.featuresOf(at) {
			x.starts[f]--
			x.postings[x.starts[f]] = at
		}
	}
	return x
}

// Kinds of features.
const (
	featureWord    = iota // a word, or the initials of several words
	featureGram           // three letters in a row, or two Chinese characters
	featureOutline        // the first and the last letter of a word, which typos and contractions often keep
	featureInitials
)

// initialsMax is the length of the longest abbreviation that is found from initials.
const initialsMax = 6

// featuresOf returns the distinct features of an item, which are valid until the next call.
func (x *textIndex) featuresOf(at int32) []uint32 {
	x.load(&x.profile, at)
	x.features = x.features[:0]
	add := func(kind uint64, runes ...rune) {
		hash := kind + 1
		for _, r := range runes {
			hash = mix(hash<<21 ^ hash>>43 ^ uint64(r))
		}
		x.features = append(x.features, uint32(hash%uint64(len(x.starts)-1)))
	}
	initials := make([]rune, 0, wordsMax)
	for i, w := range x.profile.words {
		add(featureWord, w.runes...)
		first, last := w.runes[0], len(w.runes)-1
		switch {
		case w.minor:
			continue
		case isHan(first):
			if i > 0 {
				add(featureGram, x.profile.words[i-1].runes[0], first)
			}
			continue
		}
		if initials = append(initials, first); len(initials) > 1 && len(initials) <= initialsMax {
			add(featureWord, initials...)
		}
		add(featureOutline, first, w.runes[last])
		for n := 1; n <= last; n++ {
			add(featureGram, w.runes[max(n-2, 0):n+1]...)
		}
	}
	slices.Sort(initials) // They survive abbreviations and another order of the words.
	add(featureInitials, initials...)
	slices.Sort(x.features)
	return slices.Compact(x.features)
}

// mix is the finalizer of SplitMix64.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// search returns the items that share the most features with the query. It reads rare features
// first.
func (x *textIndex) search(query int32) (best []candidate) {
	features := x.featuresOf(query)
	list := func(f uint32) []int32 { return x.postings[x.starts[f]:x.starts[f+1]] }
	slices.SortFunc(features, func(a, b uint32) int { return cmp.Or(len(list(a))-len(list(b)), cmp.Compare(a, b)) })
	read := 0
	for _, f := range features {
		items := list(f)
		weight := float32(x.rarity(len(items)))
		position, _ := slices.BinarySearch(items, query)
		items = around(items, position, min(windowMax, postingsMax-read))
		for _, at := range items {
			if x.shared[at] == 0 {
				x.touched = append(x.touched, at)
			}
			x.shared[at] += weight
		}
		read += len(items)
	}
	for _, at := range x.touched {
		share := x.shared[at] / (float32(len(features)) + x.size[at])
		best, x.shared[at] = x.keepBest(best, candidate{query, at, float64(share)}, shortlistMax), 0
	}
	x.touched = x.touched[:0]
	return best
}

// around returns at most n entries of a list, with the position in their middle if possible.
func around[T any](list []T, position, n int) []T {
	start := max(0, min(position-n/2, len(list)-n))
	return list[start:min(start+n, len(list))]
}
