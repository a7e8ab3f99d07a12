package similar

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

const (
	sketchBits   = 512
	embedTexts   = 4096 // are embedded at a time, which bounds the vectors in memory
	cosineMin    = 0.7  // of embeddings that make a pair a candidate
	neighborsMax = 3    // candidates of an item by embeddings
	sketchWindow = 64   // sketches that are compared in each order of a sketchIndex
)

// sketch has the signs of an embedding after a fixed random rotation. The share of different bits
// in two sketches estimates the angle between their embeddings. The zero value is no embedding.
type sketch [sketchBits / 64]uint64

// embed gives the items their sketches, if the model has embeddings.
func (c *corpus) embed(m Model, tables ...*table) error {
	var items []int32
	var texts []string
	listed := make([]bool, len(c.items))
	for _, t := range tables {
		for _, at := range t.items {
			if !listed[at] {
				items, texts, listed[at] = append(items, at), append(texts, t.text(at)), true
			}
		}
	}
	for start := 0; start < len(texts) && len(texts) > 1; start += embedTexts {
		vectors, err := m.Embed(texts[start:min(start+embedTexts, len(texts))])
		if err != nil || vectors == nil {
			return err
		}
		if c.sketches == nil {
			c.sketches = make([]sketch, len(c.items))
		}
		for i, vector := range vectors {
			c.sketches[items[start+i]] = sketchOf(vector)
		}
	}
	return nil
}

// sketchOf rotates with random signs and Hadamard transforms, which is faster than with a matrix.
func sketchOf(vector []float32) (s sketch) {
	size := sketchBits
	for size < len(vector) {
		size *= 2
	}
	v := make([]float32, size)
	copy(v, vector)
	for pass := range 2 {
		for i := range v {
			if mix(uint64(pass*size+i+1))&1 == 1 {
				v[i] = -v[i]
			}
		}
		for step := 1; step < size; step *= 2 {
			for block := 0; block < size; block += 2 * step {
				for i := block; i < block+step; i++ {
					v[i], v[i+step] = v[i]+v[i+step], v[i]-v[i+step]
				}
			}
		}
	}
	for i, x := range v[:sketchBits] {
		if x > 0 {
			s[i/64] |= 1 << (i % 64)
		}
	}
	return s
}

// distance counts the different bits.
func (s *sketch) distance(other *sketch) (n int) {
	if *s == (sketch{}) || *other == (sketch{}) {
		return sketchBits
	}
	for i := range s {
		n += bits.OnesCount64(s[i] ^ other[i])
	}
	return n
}

// embeddingScore is at most a little above scoreMin. Different things of one kind also have near
// embeddings, so pairs with similar texts are asked first.
func embeddingScore(distance int) float64 {
	cosine := math.Cos(math.Pi * float64(distance) / sketchBits)
	if cosine < cosineMin {
		return 0
	}
	return scoreMin + (cosine-cosineMin)/2
}

// sketchIndex has the items once for each 32 bits of a sketch, sorted by these bits. Near sketches
// are probably close to each other in one of the orders.
type sketchIndex struct {
	*corpus
	orders [][]int32
}

func newSketchIndex(c *corpus, targets []int32) *sketchIndex {
	x := &sketchIndex{corpus: c}
	for part := 0; part < sketchBits/32 && c.sketches != nil; part++ {
		x.orders = append(x.orders, slices.SortedFunc(slices.Values(targets), x.compareBy(part)))
	}
	return x
}

func (x *sketchIndex) compareBy(part int) func(a, b int32) int {
	word, shift := part/2, 32*(part%2)
	return func(a, b int32) int {
		return cmp.Or(cmp.Compare(uint32(x.sketches[a][word]>>shift), uint32(x.sketches[b][word]>>shift)), cmp.Compare(a, b))
	}
}

// search returns the items with the nearest sketches.
func (x *sketchIndex) search(query int32) (best []candidate) {
	for part, order := range x.orders {
		position, _ := slices.BinarySearchFunc(order, query, x.compareBy(part))
		for _, at := range around(order, position, sketchWindow) {
			best = x.keepBest(best, candidate{query, at, -float64(x.sketches[query].distance(&x.sketches[at]))}, neighborsMax)
		}
	}
	return best
}
