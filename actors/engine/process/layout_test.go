package process

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Models on a machine with 24 GB and two processors.
var (
	tinyModel = Demand{Weights: 2e6, Shape: gguf.Shape{Context: 256, Width: 128, TokenBytes: 1024}, Memory: 24e9, CPUs: 2}
	smolLM    = Demand{Weights: 1.82e9, Shape: gguf.Shape{Context: 8192, Width: 2048, Vocabulary: 49152, TokenBytes: 196608},
		Memory: 24e9, CPUs: 2}
	glm9B = Demand{Weights: 6.2e9, Shape: gguf.Shape{Context: 32768, Width: 4096, Vocabulary: 151552, TokenBytes: 40960},
		Memory: 24e9, CPUs: 2}
	embeddings = Demand{Weights: 25e6, Shape: gguf.Shape{Context: 512, Width: 384, Vocabulary: 30522, Embedding: true},
		Memory: 24e9, CPUs: 2}
)

func TestPlanLayout(t *testing.T) {
	for name, c := range map[string]struct {
		model  Demand
		change func(*Demand)
		want   string
	}{
		"tiny":                  {tinyModel, func(*Demand) {}, "2 workers with 1 thread, 16 slots of 256 tokens each"},
		"tiny, many processors": {tinyModel, func(d *Demand) { d.CPUs = 192 }, "64 workers with 1 thread"},
		"tiny, little memory":   {tinyModel, func(d *Demand) { d.CPUs, d.Memory = 64, 200e6 }, "3 workers with 1 thread"},
		"large cache":           {smolLM, func(*Demand) {}, "1 worker with up to 2 threads, 2 slots of 4096 tokens, about 3.6 GB"},
		"small cache":           {glm9B, func(*Demand) {}, "1 worker with up to 2 threads, 8 slots of 8192 tokens"},
		"embeddings":            {embeddings, func(*Demand) {}, "1 worker with up to 2 threads, 8 slots of 512 tokens"},
		"unknown memory":        {smolLM, func(d *Demand) { d.Memory = 0 }, "1 worker with up to 2 threads, 2 slots of 4096 tokens"},
		"large machine": {glm9B, func(d *Demand) { d.CPUs, d.Memory = 64, 256e9 },
			"4 workers with up to 16 threads, 8 slots of 4096 tokens each"},
		"fewer slots":     {smolLM, func(d *Demand) { d.Memory = 4e9 }, "1 worker with up to 2 threads, 1 slot of 4096 tokens"},
		"shorter context": {smolLM, func(d *Demand) { d.Memory = 3e9 }, "1 worker with up to 2 threads, 1 slot of 2048 tokens"},
		"limits": {smolLM, func(d *Demand) { d.Limits = Limits{CPU: 1, Memory: 3 << 30} },
			"1 worker with 1 thread, 1 slot of 2048 tokens"},
		"explicit workers": {smolLM, func(d *Demand) { d.Workers = 2 }, "2 workers with 1 thread, 1 slot of 4096 tokens each"},
		"explicit threads": {glm9B, func(d *Demand) { d.CPUs, d.Threads = 8, 4 }, "2 workers with 4 threads, 8 slots"},
		"explicit slots":   {smolLM, func(d *Demand) { d.Slots = 16 }, "1 worker with up to 2 threads, 16 slots of 4096 tokens"},
		"explicit context": {smolLM, func(d *Demand) { d.Ctx = 1024 }, "1 worker with up to 2 threads, 8 slots of 1024 tokens"},
		"GPU":              {glm9B, func(d *Demand) { d.GPU, d.CPUs = true, 64 }, "1 worker, 16 slots of 8192 tokens"},
	} {
		c.change(&c.model)
		l, err := PlanLayout(c.model)
		require.NoError(t, err, name)
		require.Contains(t, l.String(), c.want, name)
		require.Empty(t, l.Shortage, name)
	}
}

func TestMemoryDoesNotGrowWithTheMachine(t *testing.T) {
	d := smolLM
	for d.CPUs = 1; d.CPUs <= 256; d.CPUs++ {
		d.Memory = 24e9 * int64(d.CPUs)
		l, err := PlanLayout(d)
		require.NoError(t, err)
		require.Less(t, l.Weights+l.Private, int64(4e9), "%d processors", d.CPUs)
	}
}

func TestPlanLeavesRoomForEmbeddingsOfAChatModel(t *testing.T) {
	d := smolLM
	for d.Memory = 2.5e9; d.Memory < 12e9; d.Memory += 1e8 {
		l, err := PlanLayout(d)
		require.NoError(t, err)
		require.LessOrEqual(t, l.Weights+l.Private+int64(l.Ctx)*d.Shape.TokenBytes, d.Memory, "%v", l)
	}
}

func TestModelThatDoesNotFit(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*Demand)
		says, remedy string
	}{
		"weights": {func(d *Demand) { d.Memory = 1.5e9 },
			"the model needs 2.2 GB of memory (1.8 GB for the weights, 398 MB for 1 slot of 1024 tokens), but only 1.5 GB is available",
			"smaller model"},
		"limit":   {func(d *Demand) { d.Limits.Memory = 1e9 }, "but limits.memory is 1.0 GB", "increase limits.memory"},
		"slots":   {func(d *Demand) { d.Slots = 256 }, "256 slots of 1024 tokens), but only 24.0 GB", "reduce workers, slots or ctx"},
		"context": {func(d *Demand) { d.Ctx = 1 << 60 }, "but only 24.0 GB", "reduce workers, slots or ctx"},
	} {
		d := smolLM
		c.change(&d)
		_, err := PlanLayout(d)
		require.ErrorContains(t, err, c.says, name)
		require.Contains(t, fault.RemedyOf(err), c.remedy, name)
	}
}

func TestExplicitSettingsWin(t *testing.T) {
	d := smolLM
	d.Workers, d.Threads, d.Slots, d.Ctx = 2, 1, 16, 4096
	l, err := PlanLayout(d)
	require.NoError(t, err)
	require.Equal(t, "2 workers with 1 thread, 16 slots of 4096 tokens each, about 28.0 GB", l.String())
	require.Contains(t, l.Shortage, "needs 28.0 GB")
}
