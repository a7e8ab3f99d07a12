package cascade

import (
	"math/bits"
	"math/rand/v2"
)

// sample draws n of the items without replacement, and returns them in the order of the draws. Each
// draw picks one of the remaining items with a probability proportional to its weight.
func sample(random *rand.Rand, items, weights []int, n int) []int {
	sums := make([]int, len(items)+1) // This is a Fenwick tree of the remaining weights.
	total := 0
	for i, item := range items {
		total += weights[item]
		node := i + 1
		sums[node] += weights[item]
		if parent := node + node&-node; parent < len(sums) {
			sums[parent] += sums[node]
		}
	}
	drawn := make([]int, min(n, len(items)))
	for k := range drawn {
		i, rest := 0, random.IntN(total)
		for step := 1 << bits.Len(uint(len(items))); step > 0; step /= 2 {
			if i+step < len(sums) && sums[i+step] <= rest {
				i += step
				rest -= sums[i]
			}
		}
		drawn[k] = items[i]
		total -= weights[items[i]]
		for node := i + 1; node < len(sums); node += node & -node {
			sums[node] -= weights[items[i]]
		}
	}
	return drawn
}
