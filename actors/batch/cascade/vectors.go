package cascade

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
)

const (
	vectorBytesMax = 512 << 20 // Vectors are shortened until all of them fit into this memory.
	dimensionsMax  = 1024
	embedChunk     = 2048 // It is the number of items in one call of Embed.
	// itemsMax is the number of items whose vectors still have 128 dimensions.
	itemsMax = vectorBytesMax / 128
)

// vectors stores the direction of each item's embedding, with one byte for each dimension.
type vectors struct {
	dimensions int
	data       []int8
	scales     []float32 // A scale gives its vector the length 1. It is 0 if the item has no vector.
	mean       []float32
	stretch    float32 // It gives the differences from the mean an average squared length of 1.
}

// loadVectors embeds the items 0 to n-1.
func loadVectors(ctx context.Context, n int, embed Embed) (*vectors, error) {
	v := &vectors{scales: make([]float32, n)}
	length := 0
	for first := 0; first < n; first += embedChunk {
		items := sequence(first, min(n, first+embedChunk))
		chunk, err := embed(ctx, items)
		if err != nil {
			return nil, err
		}
		if len(chunk) != len(items) {
			return nil, fmt.Errorf("cascade: got %d vectors for %d items", len(chunk), len(items))
		}
		for i, vector := range chunk {
			if length == 0 && len(vector) > 0 {
				length = len(vector)
				v.dimensions = min(length, dimensionsMax, vectorBytesMax/n)
				v.data, v.mean = make([]int8, n*v.dimensions), make([]float32, v.dimensions)
			}
			if len(vector) == length {
				v.store(first+i, vector)
			}
		}
	}
	v.center()
	return v, nil
}

// store keeps a vector unless it is zero or not finite. It adds surplus dimensions to the others
// with random signs, which preserves scalar products on average.
func (v *vectors) store(item int, vector []float32) {
	short := make([]float64, v.dimensions)
	signs := rand.NewPCG(1, 1)
	for i, x := range vector {
		if i >= len(short) && signs.Uint64()&1 == 0 {
			x = -x
		}
		short[i%len(short)] += float64(x)
	}
	largest := 0.0
	for _, x := range short {
		largest = max(largest, math.Abs(x))
	}
	if !(largest > 0 && largest <= math.MaxFloat64) {
		return
	}
	squares := 0
	for i, x := range short {
		rounded := int(math.Round(x * 127 / largest))
		v.data[item*v.dimensions+i] = int8(rounded)
		squares += rounded * rounded
	}
	v.scales[item] = float32(1 / math.Sqrt(float64(squares)))
}

// center computes the mean and the stretch. The vectors of some models all point in nearly the same
// direction, and those of a narrow subject do so with any model.
func (v *vectors) center() {
	sums, n := make([]float64, v.dimensions), 0.0
	for item, scale := range v.scales {
		n += float64(count(v.has(item)))
		for i := range sums {
			sums[i] += float64(float64(v.data[item*v.dimensions+i]) * float64(scale))
		}
	}
	variance := 1.0
	for i, sum := range sums {
		mean := sum / max(n, 1)
		v.mean[i] = float32(mean)
		variance -= float64(mean * mean)
	}
	v.stretch = float32(1 / math.Sqrt(max(variance, 1e-4)))
}

func (v *vectors) has(item int) bool { return v.scales[item] > 0 }

// newFeatures returns a buffer for features. It has a constant for the classifier's intercept after
// the dimensions, and zeros up to a multiple of 4.
func (v *vectors) newFeatures() []float32 {
	x := make([]float32, v.dimensions/4*4+4)
	x[v.dimensions] = 0.3
	return x
}

// features writes the centered vector of an item into a buffer from newFeatures.
func (v *vectors) features(item int, x []float32) {
	scale := v.scales[item]
	for i, b := range v.data[item*v.dimensions:][:v.dimensions] {
		x[i] = (float32(float32(b)*scale) - v.mean[i]) * v.stretch
	}
}

// sequence returns the numbers from first to end-1.
func sequence(first, end int) []int {
	numbers := make([]int, end-first)
	for i := range numbers {
		numbers[i] = first + i
	}
	return numbers
}
