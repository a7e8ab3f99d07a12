package cascade

import (
	"math"
	"sort"
)

const (
	betMax = 0.9 // A wrong draw then divides the evidence by at most 10.
	// caution lowers each bet, because an audit tends to begin when the outlook is too hopeful.
	caution = 0.8
)

// outlook estimates the state of the open items.
type outlook struct{ items, cells, wrong float64 }

// plan is the cheapest expected way to pass the audit: first ask the most doubtful items, then
// random ones. If there is no such way, it asks all items.
type plan struct {
	doubtful, random int
	// slack is the number of cells by which the wrong cells will stay below the allowed number.
	slack float64
}

func (p plan) cost() int { return p.doubtful + p.random }

// allowedWrong returns how many of the open cells may be wrong. Even if the accuracy permits more,
// proposals are only used if at least half of them are right.
func allowedWrong(budget, openCells int) int { return min(budget, openCells/2) }

// makePlan chooses among outlooks, which describe the open items now and after more and more of the
// doubtful ones have been asked. The audit lacks the evidence whose logarithm is missing.
func makePlan(outlooks []outlook, budget int, missing float64) plan {
	best := plan{doubtful: int(outlooks[0].items)}
	for _, o := range outlooks {
		doubtful := int(outlooks[0].items - o.items)
		if doubtful >= best.cost() {
			break
		}
		random := sort.Search(int(o.items), func(n int) bool { return o.evidence(n, budget) >= missing })
		if p := (plan{doubtful, random, o.slack(random, budget)}); p.cost() < best.cost() {
			best = p
		}
	}
	return best
}

// slack returns the expected slack after n random items have been asked.
func (o outlook) slack(n, budget int) float64 {
	left := 1 - float64(n)/o.items
	return float64(allowedWrong(budget, int(o.cells*left))+1) - float64(o.wrong*left)
}

// evidence returns the expected logarithm of the evidence from n draws. A draw contributes the
// Kullback-Leibler divergence between the expected error rate and the one that must be excluded.
func (o outlook) evidence(n, budget int) float64 {
	rate := o.wrong / o.cells
	gap := o.slack(n, budget) / (o.cells * math.Sqrt(1-float64(n)/o.items))
	if gap <= 0 {
		return 0
	}
	between := min(0.5, rate+gap*2/3)
	return float64(n) * gap * gap / (2 * between * (1 - between))
}

// bet returns a little less than the bet with which the expected evidence grows fastest.
func (o outlook) bet(slack float64) float64 {
	if slack <= 0 {
		return 0
	}
	excluded := min(0.5, (o.wrong+slack)/o.cells)
	return min(betMax, caution*slack/o.cells/(excluded*(1-excluded)))
}
