package cascade

import "math"

// levels is the number of ranges into which doubts are divided: four for each power of 2.
const levels = 64

const fading = 0.85 // An observation keeps this share of its weight when the classifier changes.

// calibration estimates from the asked items how often a proposal with a given doubt is wrong.
type calibration [levels]tries

type tries struct{ all, wrong float64 }

// level returns the range of a doubt from 0 to 1. Level 0 has the smallest doubts.
func level(doubt float32) int {
	return max(0, levels-1-int(math.Float32bits(1)>>21)+int(math.Float32bits(doubt)>>21))
}

func (c *calibration) add(doubt float32, wrong bool) {
	t := &c[level(doubt)]
	t.all++
	t.wrong += float64(count(wrong))
}

// fade reduces the influence of the observations so far, after the classifier has changed.
func (c *calibration) fade() {
	for i, t := range c {
		c[i] = tries{t.all * fading, t.wrong * fading}
	}
}

// errorRates returns the error rate of each level by isotonic regression, so that more doubt never
// means fewer errors. It adds prior errors at the lowest level, since no proposal is certain.
func (c *calibration) errorRates(prior float64) (rates [levels]float64) {
	type block struct {
		tries
		first int
	}
	blocks := []block{{tries: tries{2 * prior, prior}}}
	for i, t := range c {
		if t.all == 0 {
			continue
		}
		b := block{t, i}
		for len(blocks) > 0 {
			last := blocks[len(blocks)-1]
			if last.wrong/last.all < b.wrong/b.all {
				break
			}
			b, blocks = block{tries{last.all + b.all, last.wrong + b.wrong}, last.first}, blocks[:len(blocks)-1]
		}
		blocks = append(blocks, b)
	}
	for _, b := range blocks {
		for i := b.first; i < levels; i++ {
			rates[i] = b.wrong / b.all
		}
	}
	return rates
}
