package cascade

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// This follows every order in which the items of a small table can be drawn, and reads the bound
// after each draw. So the probability of ever seeing too low a bound is exact.
func TestAuditIsValidAfterEveryDraw(t *testing.T) {
	weights, wrong := []int{5, 1, 1, 3, 2, 1, 4}, []bool{true, false, true, false, false, true, false}
	const risk = 0.4
	var tooLow func(a audit, items []int, chooseAt int) float64
	tooLow = func(a audit, items []int, chooseAt int) (probability float64) {
		openCells, wrongCells := 0, 0
		for _, item := range items {
			openCells, wrongCells = openCells+weights[item], wrongCells+count(wrong[item])*weights[item]
		}
		if a.wrongAtMost(openCells) < wrongCells {
			return 1
		}
		for i, item := range items {
			next, rest := a, slices.Delete(slices.Clone(items), i, i+1)
			next.found += count(wrong[item]) * weights[item]
			if len(items) == chooseAt { // This item is asked by choice.
				return tooLow(next, rest, chooseAt)
			}
			next.draws = append(slices.Clip(a.draws), draw{item, a.found, openCells, betMax, wrong[item]})
			probability += float64(weights[item]) / float64(openCells) * tooLow(next, rest, chooseAt)
		}
		return probability
	}
	for _, chooseAt := range []int{0, 4, 6} {
		p := tooLow(audit{risk: risk}, sequence(0, len(weights)), chooseAt)
		assert.LessOrEqual(t, p, risk)
		assert.Greater(t, p, risk/4, "the audit is needlessly cautious")
	}
}

func TestAuditsShareTheRisk(t *testing.T) {
	sum := 0.0
	for _, risk := range auditRisks {
		sum += risk
	}
	assert.InDelta(t, 1-Confidence, sum, 1e-12)
}

func TestSampleFollowsTheWeights(t *testing.T) {
	random, weights := rand.New(rand.NewPCG(1, 2)), []int{1, 100, 2, 3, 100, 4, 10}
	items := []int{6, 0, 2, 3, 5}
	const runs = 20_000
	first, afterHeaviest := map[int]float64{}, map[int]float64{}
	for range runs {
		drawn := sample(random, items, weights, 2)
		first[drawn[0]]++
		if drawn[0] == 6 {
			afterHeaviest[drawn[1]]++
		}
	}
	for _, item := range items {
		assert.InDelta(t, float64(weights[item])/20, first[item]/runs, 0.015)
		assert.InDelta(t, float64(weights[item]*count(item != 6))/10, afterHeaviest[item]/first[6], 0.015)
	}
	assert.ElementsMatch(t, items, sample(random, items, weights, 99))
	assert.Empty(t, sample(random, nil, weights, 3))
}

func TestExpAndLog(t *testing.T) {
	for _, x := range []float64{1e-9, 0.003, 0.5, 1, 7, 19} {
		assert.InDelta(t, math.Log(x), log(x), 1e-6)
		assert.InDelta(t, math.Exp(-x), exp(float32(-x)), 1e-5)
	}
}
