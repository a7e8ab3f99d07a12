package score

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
)

const (
	z95   = 1.959963984540054 // 97.5 % of the standard normal distribution are below it.
	alpha = 0.05
)

// Wilson returns the 95 % score interval of a proportion. Without trials it is 0 to 1.
func Wilson(successes, trials int) (low, high float64) {
	if trials == 0 {
		return 0, 1
	}
	bound := func(k int) float64 {
		if k == 0 {
			return 0
		}
		x, n := float64(k), float64(trials)
		return (x + z95*z95/2 - z95*math.Sqrt(x*(n-x)/n+z95*z95/4)) / (n + z95*z95)
	}
	return bound(successes), 1 - bound(trials-successes)
}

// McNemar returns the two-sided p-value of the exact McNemar test. Its arguments count the rows
// that only one of two jobs has right.
func McNemar(onlyA, onlyB int) float64 {
	logFactorial := func(n int) float64 {
		v, _ := math.Lgamma(float64(n + 1))
		return v
	}
	n, tail := onlyA+onlyB, 0.0
	for k := range min(onlyA, onlyB) + 1 {
		tail += math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) - float64(n)*math.Ln2)
	}
	return min(1, 2*tail)
}

// holm adjusts p-values for their number, with the step-down method of Holm.
func holm(values []float64) []float64 {
	order := make([]int, len(values))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(values[a], values[b]) })
	adjusted, highest := make([]float64, len(values)), 0.0
	for rank, i := range order {
		highest = max(highest, min(1, values[i]*float64(len(values)-rank)))
		adjusted[i] = highest
	}
	return adjusted
}

// PairedTest compares the answers of a job with those of the first job, row by row.
type PairedTest struct {
	Rows        int     `json:"rows" doc:"Rows that are scored in both jobs."`
	Better      int     `json:"better" doc:"Rows that only this job has right."`
	Worse       int     `json:"worse" doc:"Rows that only the first job has right."`
	Difference  float64 `json:"difference" doc:"Accuracy of this job minus that of the first, on these rows."`
	P           float64 `json:"p_value" doc:"Of the exact, two-sided McNemar test."`
	Adjusted    float64 `json:"adjusted_p_value" doc:"With Holm's correction for the number of compared jobs."`
	Significant bool    `json:"significant" doc:"The adjusted p-value is below 0.05."`
}

// Compare tests each of the others against the first. All must have got the same rows in the same
// order.
func Compare(first *Scorer, others []*Scorer) []PairedTest {
	tests, values := make([]PairedTest, len(others)), make([]float64, len(others))
	for i, other := range others {
		t := &tests[i]
		for w := range min(len(first.scored), len(other.scored)) {
			both := first.scored[w] & other.scored[w]
			t.Rows += bits.OnesCount64(both)
			t.Better += bits.OnesCount64(both & other.right[w] &^ first.right[w])
			t.Worse += bits.OnesCount64(both & first.right[w] &^ other.right[w])
		}
		t.Difference, t.P = ratio(t.Better-t.Worse, t.Rows), McNemar(t.Better, t.Worse)
		values[i] = t.P
	}
	for i, p := range holm(values) {
		tests[i].Adjusted, tests[i].Significant = p, p < alpha
	}
	return tests
}

// ratio returns 0 if the denominator is 0, as scikit-learn does.
func ratio(part, whole int) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}
