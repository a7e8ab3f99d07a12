package bench

// better tells in which direction a figure improves.
type better uint8

const (
	more better = iota + 1
	less
)

// aim is what the design asks of a figure.
type aim struct {
	value  float64 // in the figure's unit
	better better
}

// ratio tells how far value meets the aim: 1 just does, 2 is twice as good, whichever direction is better.
func (a aim) ratio(value float64) float64 {
	switch {
	case a.better == more:
		return value / a.value
	case value <= 0:
		return 0
	}
	return a.value / value
}

// aimsOf returns the targets for a run with these options, by benchmark and figure. They are for
// 2 cores.
func aimsOf(o options) map[string]map[string]aim {
	busy, memory := 97.0, 500.0
	if o.engine == engineEmbedded && o.nodes > 1 {
		busy = 75 // the workers share their cores with all nodes
	}
	if o.waiting > 1_000_000 {
		memory = 1_000 // for up to 10,000,000 tasks
	}
	return map[string]map[string]aim{
		Submit1:      {figSubmits: {3_000, more}},
		Submit32:     {figSubmits: {8_000, more}},
		SubmitShared: {figTasks: {30_000, more}},
		Bulk:         {figTasks: {80_000, more}},
		Drain:        {figTasks: {25_000, more}},
		StartLatency: {
			figStartedP50: {1, less},
			figStartedP99: {3, less},
		},
		Utilisation: {figBusy: {busy, more}},
		Waiting: {
			figRSS:         {memory, less},
			figRestartTerm: {5, less},
			figRestartKill: {5, less},
		},
		Failover: {
			figCommitP99: {2, less},
			figRerunP99:  {5, less},
		},
	}
}
