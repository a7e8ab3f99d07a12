package similar

import (
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// item is what the values with one key have in common.
type item struct {
	key     string
	numbers string // see numbersOf
	long    bool   // The item exceeds LengthMax, so it has no candidates.
}

// corpus has the items of one or two tables, sorted by key. Its methods are not safe for concurrent
// use.
type corpus struct {
	items     []item
	frequency []int32  // how many items have a word, by the hash of the word
	sketches  []sketch // of each item; nil without embeddings

	left, right profile // buffers of textScore
	distances   []int   // buffer of editSimilarity
}

// table connects the values of a table with the items of a corpus.
type table struct {
	*Values
	itemOf []int32 // of each value
	best   []int32 // of each item: the value with the best spelling; -1 if the table has none
	weight []int   // of each item: the number of its rows
	items  []int32 // that the table has and that are not long, in ascending order
}

func newCorpus(all ...*Values) (*corpus, []*table) {
	keys := make([][]string, len(all))
	for i, v := range all {
		for _, text := range v.texts {
			keys[i] = append(keys[i], keyOf(text))
		}
	}
	distinct := slices.Concat(keys...)
	slices.Sort(distinct)
	distinct = slices.Compact(distinct)
	c := &corpus{items: make([]item, len(distinct)), frequency: make([]int32, 1024+16*len(distinct))}
	tables := make([]*table, len(all))
	for i, v := range all {
		t := &table{Values: v, best: slices.Repeat([]int32{-1}, len(distinct)), weight: make([]int, len(distinct))}
		for value, key := range keys[i] {
			at, _ := slices.BinarySearch(distinct, key)
			t.itemOf, t.weight[at] = append(t.itemOf, int32(at)), t.weight[at]+v.rows[value]
			if t.best[at] < 0 || v.compareSpellings(value, int(t.best[at])) > 0 {
				t.best[at] = int32(value)
			}
			// A key has more spaces than its value, and some characters decompose into many.
			c.items[at].long = c.items[at].long || len(v.texts[value]) > LengthMax || len(key) > 2*LengthMax
		}
		tables[i] = t
	}
	for at, key := range distinct {
		if c.items[at].key = key; c.items[at].long {
			continue
		}
		c.items[at].numbers = numbersOf(key)
		for word := range strings.FieldsSeq(key) {
			*c.frequencyOf(word)++
		}
		for _, t := range tables {
			if t.best[at] >= 0 {
				t.items = append(t.items, int32(at))
			}
		}
	}
	return c, tables
}

func (c *corpus) frequencyOf(word string) *int32 {
	return &c.frequency[xxhash.Sum64String(word)%uint64(len(c.frequency))]
}

// rarity is the weight of a word or a feature that so many of all items have.
func (c *corpus) rarity(count int) float64 {
	return math.Log(1 + float64(len(c.items))/float64(max(count, 1)))
}

func (c *corpus) conflict(a, b int32) bool {
	return numbersConflict(c.items[a].numbers, c.items[b].numbers)
}

// text returns the best spelling of an item.
func (t *table) text(item int32) string { return t.Text(int(t.best[item])) }

// longValues counts the values that have no candidates because of their length.
func (t *table) longValues(c *corpus) (n int) {
	for _, at := range t.itemOf {
		if c.items[at].long {
			n++
		}
	}
	return n
}

// compareSpellings is positive if value a is the better spelling. The value with more rows is
// better. Among equally frequent values, the one that looks carefully typed is.
func (v *Values) compareSpellings(a, b int) int {
	if v.rows[a] != v.rows[b] {
		return v.rows[a] - v.rows[b]
	}
	return slices.Compare(spellingQuality(v.texts[a]), spellingQuality(v.texts[b]))
}

// spellingQuality prefers, in this order: no wide Latin letters or digits, both letter cases, more
// letters (no abbreviation), accents, and fewer commas (no inverted name).
func spellingQuality(text string) []int {
	var wide, upper, lower, letters, accents int
	for _, r := range text {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			continue
		}
		switch letters++; {
		case r >= '０' && r <= 'ｚ':
			wide = 1
		case r > unicode.MaxASCII:
			accents++
		}
		if unicode.IsUpper(r) {
			upper = 1
		} else if unicode.IsLower(r) {
			lower = 1
		}
	}
	return []int{-wide, upper * lower, letters, accents, -strings.Count(text, ",")}
}
