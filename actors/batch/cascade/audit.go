package cascade

import "sort"

// audit bounds the number of cells whose frozen proposal differs from the model's answer. It is a
// test by betting for sampling without replacement, so it can be read after each round.
//
// Suppose that e cells were wrong when the proposals were frozen. A draw picks an open item with a
// probability proportional to its cells, so it is wrong with the probability
//
//	p = (e - wrong cells found before) / open cells.
//
// The product of 1 + bet*(p - wrong) over the draws is then a nonnegative martingale that starts
// at 1. By Ville's inequality, it ever reaches 1/risk with a probability of at most risk. The
// product grows with e, so reaching 1/risk excludes e and all larger numbers. Items that are asked
// by choice between the draws only change the two counts in p.
type audit struct {
	risk  float64 // It is the probability that any bound of this audit is too low.
	found int     // It counts the wrong cells that the model's answers have replaced.
	draws []draw
}

// draw is a random item of an audit. Its counts and its bet are from before it was drawn.
type draw struct {
	item             int
	found, openCells int
	bet              float64 // 0 <= bet < 1
	wrong            bool
}

// wrongAtMost returns the upper confidence bound for the number of wrong cells among the open ones.
func (a *audit) wrongAtMost(openCells int) int {
	return sort.Search(openCells, func(wrong int) bool {
		_, excluded := a.evidence(wrong + 1)
		return excluded
	})
}

// evidence returns the product of the bets against the hypothesis that so many of the open cells
// are wrong, and whether that product has ever been large enough to exclude the hypothesis.
func (a *audit) evidence(wrong int) (product float64, excluded bool) {
	product = 1
	for _, d := range a.draws {
		p := float64(wrong+a.found-d.found) / float64(d.openCells)
		product *= 1 + float64(d.bet*(p-float64(count(d.wrong))))
		if product*a.risk >= 1 {
			return product, true
		}
	}
	return product, false
}

// missing estimates the logarithm of the factor that the product still lacks to prove that at most
// so many cells are wrong. Only plans use it.
func (a *audit) missing(allowed int) float64 {
	product, _ := a.evidence(allowed + 1)
	return max(0.5, -log(max(product, 1)*a.risk))
}
