package api

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestPeriodOfStats(t *testing.T) {
	now := time.Unix(1_800_000_007, 0)
	for since, want := range map[time.Duration]Period{
		time.Second:      {First: 360_000_001, Steps: 1, Points: 1},
		15 * time.Minute: {First: 360_000_001 - 179, Steps: 1, Points: 180},
		16 * time.Minute: {First: 360_000_000 - 95*2, Steps: 2, Points: 96},
		time.Hour:        {First: 360_000_000 - 179*4, Steps: 4, Points: 180},
	} {
		require.Equal(t, want, periodOf(now, since), since)
	}
}

func TestStatsOfSeveralNodes(t *testing.T) {
	p := Period{First: 100, Steps: 2, Points: 3}
	w := statsOf(p, History{Missing: []string{"n3"}, Points: []metrics.Point{
		{At: 100, Submitted: 1, Completed: 2, Input: 10, Output: 3, Cost: 0.5, Phases: [3]metrics.Bins{{}, {}, {{Value: 0, Count: 1}}}},
		{At: 100, Submitted: 4, Failed: 1, Failures: metrics.Bins{{Value: int(fault.Timeout), Count: 1}}, Phases: [3]metrics.Bins{{}, {}, {{Value: 40, Count: 1}}}},
		{At: 104, Cancelled: 1, Failed: 1, Failures: metrics.Bins{{Value: int(fault.Timeout), Count: 1}}},
		{At: 106, Completed: 9}, {At: 98, Completed: 9}, // of clocks that differ
	}})
	low, high := *w.Phases["total"].P50[0], *w.Phases["total"].P95[0]
	require.Less(t, low, 0.001)
	require.InDelta(t, 0.5, high, 0.1)
	none := wire.Latency{P50: make([]*float64, 3), P95: make([]*float64, 3)}
	require.Equal(t, wire.Stats{Step: 10, Start: time.Unix(500, 0).UTC(), Submitted: []int{5, 0, 0}, Completed: []int{2, 0, 0}, Failed: []int{1, 0, 1}, Cancelled: []int{0, 0, 1},
		InputTokens: []int{10, 0, 0}, OutputTokens: []int{3, 0, 0}, Cost: []float64{0.5, 0, 0}, Failures: map[string]int{"timeout": 2}, Missing: []string{"n3"},
		Phases: map[string]wire.Latency{"queue": none, "run": none, "total": {P50: []*float64{&low, nil, nil}, P95: []*float64{&high, nil, nil}}}}, w)
}
