package cascade

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// table is a simulated column. It has vectors or the answers of a first model.
type table struct {
	accuracy  float64
	weights   []int
	answers   []Answer // These are what the model says if it is asked.
	vectors   [][]float32
	proposals []Answer

	rounds [][]int // These are the rounds that the model has been asked.
}

// clusters returns a table whose items are scattered around one point for each value.
func clusters(random *rand.Rand, n int, spread float64, valueOf func(item int) int) *table {
	tb := &table{accuracy: 0.95, weights: slices.Repeat([]int{1}, n)}
	for item := range n {
		value, vector := valueOf(item), make([]float32, 7)
		for i := range vector {
			vector[i] = float32(float64(count(i == value)) + float64(spread*random.NormFloat64()))
		}
		tb.answers, tb.vectors = append(tb.answers, Answer{Value: strconv.Itoa(value)}), append(tb.vectors, vector)
	}
	return tb
}

func topics(random *rand.Rand, n int, spread float64) *table {
	return clusters(random, n, spread, func(int) int { return random.IntN(6) })
}

// proposed returns a table with a first model that is wrong about the first items.
func proposed(n, wrong int, score func(wrong bool) float64) *table {
	tb := &table{accuracy: 0.95, weights: slices.Repeat([]int{1}, n)}
	for item := range n {
		tb.answers = append(tb.answers, Answer{Value: strconv.Itoa(item % 3)})
		tb.proposals = append(tb.proposals, Answer{Value: strconv.Itoa((item + count(item < wrong)) % 3), Score: score(item < wrong)})
	}
	return tb
}

func noScore(bool) float64 { return 0 }

// replace gives a share of the items an answer that nothing predicts.
func (tb *table) replace(random *rand.Rand, share float64, answer func() Answer) *table {
	for item := range tb.answers {
		if random.Float64() < share {
			tb.answers[item] = answer()
		}
	}
	return tb
}

func (tb *table) inconsistent(random *rand.Rand, share float64) *table {
	return tb.replace(random, share, func() Answer { return Answer{Value: strconv.Itoa(random.IntN(6))} })
}

func (tb *table) with(change func(*table)) *table {
	change(tb)
	return tb
}

func (tb *table) job(seed uint64) Job {
	return Job{Accuracy: tb.accuracy, Seed: seed, Weights: tb.weights, Ask: func(_ context.Context, items []int) ([]Answer, error) {
		tb.rounds = append(tb.rounds, items)
		answers := make([]Answer, len(items))
		for i, item := range items {
			answers[i] = tb.answers[item]
		}
		return answers, nil
	}}
}

func (tb *table) embed(_ context.Context, items []int) ([][]float32, error) {
	return tb.vectors[items[0]:][:len(items)], nil
}

func (tb *table) propose(context.Context, []int) ([]Answer, error) { return tb.proposals, nil }

// fill runs the job of the table with the given audit.
func (tb *table) fill(t testing.TB, seed uint64, bound func(*audit, int) int) *Result {
	r, err := newRun(tb.job(seed))
	require.NoError(t, err)
	r.bound = bound
	result, err := r.finish(t.Context(), func() error {
		if tb.vectors != nil {
			return r.withClassifier(t.Context(), tb.embed)
		}
		return r.withFirstModel(t.Context(), tb.propose)
	})
	require.NoError(t, err)
	return result
}

// agreement returns the true share of the cells that equal the model's answers.
func (tb *table) agreement(result *Result) float64 {
	equal := 0
	for item, a := range tb.answers {
		if result.Values[item] == a.Value && (!a.Failed || !result.Predicted[item]) {
			equal += tb.weights[item]
		}
	}
	return float64(equal) / float64(result.Report.Cells)
}

var scenarios = []struct {
	name     string
	savedMin float64 // The runs must save at least this share of the questions on average.
	table    func(*rand.Rand) *table
}{
	{"separate values", 0.7, func(r *rand.Rand) *table { return topics(r, 1000, 0.15) }},
	{"overlapping values", 0.4, func(r *rand.Rand) *table { return topics(r, 1000, 0.33) }},
	{"small table", 0.1, func(r *rand.Rand) *table { return topics(r, 100+r.IntN(200), 0.25) }},
	{"sorted input", 0.6, func(r *rand.Rand) *table { return clusters(r, 900, 0.22, func(item int) int { return item / 150 }) }},
	{"rare values", 0.6, func(r *rand.Rand) *table {
		return clusters(r, 1000, 0.2, func(item int) int { return count(item < 60) * (1 + item%6) })
	}},
	{"rare value that looks like the others", 0.3, func(r *rand.Rand) *table {
		return topics(r, 1000, 0.15).replace(r, 0.065, func() Answer { return Answer{Value: "rare"} })
	}},
	{"inconsistent model", 0.1, func(r *rand.Rand) *table { return topics(r, 700, 0.2).inconsistent(r, 0.2) }},
	{"random model", 0, func(r *rand.Rand) *table { return topics(r, 300, 0.2).inconsistent(r, 1) }},
	{"failed answers", 0.25, func(r *rand.Rand) *table {
		return topics(r, 800, 0.15).replace(r, 0.08, func() Answer { return Answer{Failed: true} })
	}},
	{"skewed weights", 0.6, func(r *rand.Rand) *table {
		return topics(r, 1000, 0.2).inconsistent(r, 0.1).with(func(tb *table) {
			for item := range tb.weights {
				tb.weights[item] = 1 + 100_000/(1+item*item)
			}
		})
	}},
	{"first model with useful scores", 0.5, func(r *rand.Rand) *table {
		return proposed(2000, 300, func(wrong bool) float64 { return 1 - r.Float64()*(0.2+float64(count(wrong))*0.8) })
	}},
	{"first model that is sure when it is wrong", 0.05, func(r *rand.Rand) *table {
		return proposed(2000, 130, func(wrong bool) float64 { return max(r.Float64(), float64(count(wrong))) })
	}},
	{"one wrong cell too many", 0.4, func(*rand.Rand) *table { return proposed(2000, 101, noScore) }},
	{"borderline", 0.4, func(*rand.Rand) *table { return proposed(5000, 280, noScore) }},
	{"borderline at 0.9", 0.4, func(*rand.Rand) *table {
		return proposed(4000, 450, noScore).with(func(tb *table) { tb.accuracy = 0.9 })
	}},
	{"borderline at 0.99", 0.25, func(*rand.Rand) *table {
		return proposed(3000, 38, noScore).with(func(tb *table) { tb.accuracy = 0.99 })
	}},
	{"borderline at 0.7", 0.4, func(*rand.Rand) *table {
		return proposed(3000, 990, noScore).with(func(tb *table) { tb.accuracy = 0.7 })
	}},
	{"borderline with heavy wrong items", 0.3, func(*rand.Rand) *table {
		return proposed(2000, 40, noScore).with(func(tb *table) {
			for item := range 600 {
				tb.weights[item] = 20 - count(item < 40)
			}
		})
	}},
	{"borderline with light wrong items", 0.15, func(*rand.Rand) *table {
		return proposed(2000, 600, noScore).with(func(tb *table) {
			for item := 600; item < 2000; item++ {
				tb.weights[item] = 7
			}
		})
	}},
	{"borderline classifier", 0.3, func(r *rand.Rand) *table { return topics(r, 2000, 0.1).inconsistent(r, 0.07) }},
}

const runsPerScenario = 50

// simulate returns the number of runs that miss the accuracy, the number whose reported bound is
// too high, and the mean share of the questions that were saved.
func simulate(t *testing.T, scenario int, bound func(*audit, int) int) (missed, overstated int, saved float64) {
	for run := range uint64(runsPerScenario) {
		tb := scenarios[scenario].table(rand.New(rand.NewPCG(uint64(scenario), run)))
		result := tb.fill(t, uint64(scenario)<<32+run, bound)
		require.GreaterOrEqual(t, result.Report.Bound, tb.accuracy)
		agreement := tb.agreement(result)
		missed += count(agreement < tb.accuracy)
		overstated += count(agreement < result.Report.Bound)
		saved += (1 - float64(result.Report.Asked)/float64(len(tb.weights))) / runsPerScenario
	}
	return missed, overstated, saved
}

func TestSimulationKeepsThePromise(t *testing.T) {
	if testing.Short() {
		t.Skip("1,000 simulated jobs")
	}
	runs, allMissed, allOverstated := len(scenarios)*runsPerScenario, 0, 0
	for i, s := range scenarios {
		missed, overstated, saved := simulate(t, i, (*audit).wrongAtMost)
		t.Logf("%-42s missed %d of %d, saved %2.0f %%", s.name, missed, runsPerScenario, 100*saved)
		assert.GreaterOrEqual(t, saved, s.savedMin, s.name)
		// Easy scenarios must not hide a bad one. At a rate of 5 %, 8 misses are very unlikely.
		assert.Less(t, missed, 8, s.name)
		allMissed, allOverstated = allMissed+missed, allOverstated+overstated
	}
	t.Logf("%d of %d runs missed the accuracy, and %d reported too high a bound", allMissed, runs, allOverstated)
	assert.Equal(t, 1000, runs)
	assert.LessOrEqual(t, allMissed, runs/20)
	assert.LessOrEqual(t, allOverstated, runs/20)
}

// The simulation can fail: it rejects an audit that trusts the error rate of its sample.
func TestSimulationRejectsANaiveAudit(t *testing.T) {
	naive := func(a *audit, openCells int) int {
		if len(a.draws) < 50 {
			return openCells
		}
		wrong := 0
		for _, d := range a.draws {
			wrong += count(d.wrong)
		}
		return int(math.Ceil(float64(openCells*wrong) / float64(len(a.draws))))
	}
	runs, allMissed := len(scenarios)*runsPerScenario, 0
	for i, s := range scenarios {
		if strings.HasPrefix(s.name, "borderline at") { // These alone miss too often for all runs.
			missed, _, _ := simulate(t, i, naive)
			t.Logf("%-42s missed %d of %d", s.name, missed, runsPerScenario)
			allMissed += missed
		}
	}
	assert.Greater(t, allMissed, runs/20)
}
