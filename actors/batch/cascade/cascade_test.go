package cascade

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func seeded() *rand.Rand { return rand.New(rand.NewPCG(7, 7)) }

func TestResultAndReport(t *testing.T) {
	random := seeded()
	tb := topics(random, 1500, 0.22).replace(random, 0.01, func() Answer { return Answer{Failed: true} })
	tb.weights[3], tb.weights[4] = 40, 7
	tb.vectors[10], tb.vectors[11], tb.vectors[12] = nil, make([]float32, 7), []float32{1}
	tb.vectors[13][0], tb.vectors[14][0] = float32(math.NaN()), float32(math.Inf(1))
	job := tb.job(1)
	job.Values = []string{"unused", "0"}
	result, err := WithClassifier(t.Context(), job, tb.embed)
	require.NoError(t, err)

	assert.Equal(t, []int{10, 11, 12, 13, 14}, tb.rounds[0], "items without a usable vector go to the model")
	for _, round := range tb.rounds[1:] {
		assert.GreaterOrEqual(t, len(round), 64)
		assert.True(t, slices.IsSorted(round))
	}
	asked := slices.Sorted(slices.Values(slices.Concat(tb.rounds...)))
	assert.Len(t, slices.Compact(slices.Clone(asked)), len(asked), "no item is asked twice")
	predicted, answered := map[string]int{}, map[string]int{}
	for item, value := range result.Values {
		require.Equal(t, !slices.Contains(asked, item), result.Predicted[item])
		if result.Predicted[item] {
			predicted[value] += tb.weights[item]
		} else {
			require.Equal(t, tb.answers[item].Value, value)
			answered[value] += tb.weights[item]
		}
	}

	report := result.Report
	assert.Equal(t, []int{1545, 1500, len(asked), len(tb.rounds)}, []int{report.Cells, report.Questions, report.Asked, report.Rounds})
	assert.Less(t, report.Asked, 500)
	assert.Empty(t, report.Reason)
	assert.GreaterOrEqual(t, report.Bound, 0.95)
	assert.Less(t, report.Bound, 1.0)
	require.Len(t, report.Values, 7)
	assert.Equal(t, ValueReport{Value: "unused"}, report.Values[6])
	cells, agreed := 0, 0
	for _, v := range report.Values {
		assert.Equal(t, []int{answered[v.Value], predicted[v.Value]}, []int{v.AskedCells, v.PredictedCells}, v.Value)
		cells, agreed = cells+v.PredictedCells, agreed+v.Agreed
	}
	assert.Equal(t, []int{report.PredictedCells, report.Agreed}, []int{cells, agreed})
	assert.Positive(t, agreed)
}

func TestReportShowsAValueThatIsNeverPredicted(t *testing.T) {
	tb := proposed(3000, 0, noScore).replace(seeded(), 0.04, func() Answer { return Answer{Value: "rare"} })
	result, err := WithFirstModel(t.Context(), tb.job(1), tb.propose)
	require.NoError(t, err)
	rare := result.Report.Values[3]
	assert.Positive(t, result.Report.PredictedCells)
	assert.Positive(t, rare.Audited)
	assert.Equal(t, ValueReport{Value: "rare", AskedCells: rare.Audited, Audited: rare.Audited}, rare)
}

func TestModelAnswersAllRows(t *testing.T) {
	fails := func() Answer { return Answer{Failed: true} }
	for name, c := range map[string]struct {
		table  *table
		reason string
	}{
		"no rows":           {proposed(0, 0, noScore), "too few distinct rows"},
		"few rows":          {topics(seeded(), itemsMin-1, 0.1), "too few distinct rows"},
		"no error allowed":  {topics(seeded(), 500, 0.1).with(func(tb *table) { tb.accuracy = 0.999 }), "too few distinct rows"},
		"random model":      {topics(seeded(), 600, 0.1).inconsistent(seeded(), 1), "the classifier did not agree"},
		"failing model":     {topics(seeded(), 300, 0.1).replace(seeded(), 1, fails), "the model gave no answers"},
		"no vectors":        {topics(seeded(), 300, 0.1).with(func(tb *table) { clear(tb.vectors) }), "a vector for too few rows"},
		"wrong first model": {proposed(600, 600, noScore), "the first model did not agree"},
		"failing first model": {proposed(300, 0, noScore).with(func(tb *table) { tb.proposals = slices.Repeat([]Answer{fails()}, 300) }),
			"the first model answered too few rows"},
	} {
		result := c.table.fill(t, 1, (*audit).wrongAtMost)
		assert.Contains(t, result.Report.Reason, c.reason, name)
		assert.Equal(t, len(c.table.weights), result.Report.Asked, name)
		assert.NotContains(t, result.Predicted, true, name)
		assert.Equal(t, 1.0, result.Report.Bound, name)
	}
}

func TestUnusualInputStillSavesQuestions(t *testing.T) {
	for name, tb := range map[string]*table{
		"one value and equal vectors": clusters(seeded(), 1000, 0, func(int) int { return 0 }),
		"one very heavy item":         topics(seeded(), 1000, 0.2).with(func(tb *table) { tb.weights[500] = 1 << 30 }),
		"scores out of range":         proposed(1000, 5, func(wrong bool) float64 { return []float64{7, math.NaN()}[count(wrong)] }),
		"long vectors with a large common part": topics(seeded(), 600, 0.15).with(func(tb *table) {
			for item, vector := range tb.vectors {
				tb.vectors[item] = append(slices.Repeat([]float32{0.1}, dimensionsMax), vector...)
			}
		}),
	} {
		result := tb.fill(t, 1, (*audit).wrongAtMost)
		assert.Less(t, result.Report.Asked, len(tb.weights)/2, name)
		assert.GreaterOrEqual(t, tb.agreement(result), 0.95, name)
	}
}

// A job that is resumed on another node must ask the same rounds. The input has no rounding errors,
// so a different checksum on some processor means that the package computes differently there.
func TestRoundsAreReproducible(t *testing.T) {
	checksum := func(seed uint64) uint32 {
		random := seeded()
		tb := topics(random, 1000, 0)
		for _, vector := range tb.vectors {
			for i := range vector {
				vector[i] += float32(random.IntN(75)) / 64
			}
		}
		result := tb.fill(t, seed, (*audit).wrongAtMost)
		return crc32.ChecksumIEEE(fmt.Append(nil, tb.rounds, *result))
	}
	assert.Equal(t, uint32(0x153057b3), checksum(1))
	assert.NotEqual(t, checksum(1), checksum(2))
}

func TestErrorsEndTheJob(t *testing.T) {
	tb, paused := topics(seeded(), 500, 0.3), errors.New("paused")
	tb.proposals = tb.answers
	tb.fill(t, 1, (*audit).wrongAtMost)
	for failing := range len(tb.rounds) {
		job, rounds := tb.job(1), 0
		ask := job.Ask
		job.Ask = func(ctx context.Context, items []int) ([]Answer, error) {
			if rounds++; rounds > failing {
				return nil, paused
			}
			return ask(ctx, items)
		}
		_, err := WithClassifier(t.Context(), job, tb.embed)
		require.ErrorIs(t, err, paused)
	}
	for _, cause := range []error{paused, nil} { // Without an error, the number of results is wrong.
		_, err := WithClassifier(t.Context(), tb.job(1), func(context.Context, []int) ([][]float32, error) { return nil, cause })
		assert.True(t, err != nil && errors.Is(err, paused) == (cause != nil), err)
		_, err = WithFirstModel(t.Context(), tb.job(1), func(context.Context, []int) ([]Answer, error) { return nil, cause })
		assert.True(t, err != nil && errors.Is(err, paused) == (cause != nil), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := WithClassifier(ctx, tb.job(1), tb.embed)
	assert.ErrorIs(t, err, context.Canceled)
	for _, job := range []Job{{Accuracy: 1}, {Accuracy: 0.4}, {Accuracy: math.NaN()}, {Accuracy: 0.9, Weights: []int{0}}} {
		_, err := WithFirstModel(t.Context(), job, tb.propose)
		assert.Error(t, err)
	}
}

// BenchmarkMillionRows has 77 values and vectors of 384 dimensions. The model is consistent, or
// gives a random answer so often that it must be asked about most rows.
func BenchmarkMillionRows(b *testing.B) {
	random := seeded()
	points := make([][]float32, 77+1009)
	for i := range points {
		for range 384 {
			points[i] = append(points[i], float32(random.NormFloat64()))
		}
	}
	embed := func(_ context.Context, items []int) (vectors [][]float32, _ error) {
		for _, item := range items {
			vector := slices.Clone(points[item%77])
			addScaled(vector, points[77+item%1009], 2)
			addScaled(vector, points[77+item%997], 2)
			vectors = append(vectors, vector)
		}
		return vectors, nil
	}
	for _, noise := range []float64{0, 0.2} {
		tb := clusters(random, 1_000_000, 0, func(item int) int { return item % 77 }).inconsistent(random, noise)
		b.Run(fmt.Sprint("noise=", noise), func(b *testing.B) {
			for b.Loop() {
				result, err := WithClassifier(b.Context(), tb.job(1), embed)
				require.NoError(b, err)
				b.ReportMetric(float64(result.Report.Asked), "asked")
				b.ReportMetric(float64(result.Report.Rounds), "rounds")
			}
		})
	}
}
