package engine_test

import (
	"context"
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine/enginetest"
)

func TestEmbedSharesSteps(t *testing.T) {
	var steps []int
	e := start(t, &enginetest.Model{BeforeEmbed: func(texts [][]int32) error {
		steps = append(steps, len(texts))
		return nil
	}}, small)
	var texts [][]int32
	for i, length := range []int{5, 5, 6, 1, 100, 2, 2} {
		texts = append(texts, append([]int32{int32(i)}, make([]int32, length-1)...))
	}
	vectors, err := e.Embed(t.Context(), texts)
	require.NoError(t, err)
	require.Equal(t, []int{3, 1, 1, 2}, steps, "a step has up to 16 tokens, or one longer text")
	for i, text := range texts {
		require.InDelta(t, float64(i)/math.Hypot(float64(i), float64(len(text))), vectors[i][1], 1e-6)
	}
	for _, bad := range [][]int32{nil, make([]int32, 257), {-1}} {
		_, err = e.Embed(t.Context(), [][]int32{{1}, bad})
		require.Error(t, err)
	}
}

func TestEmbedEndsBetweenSteps(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	steps, broken := 0, errors.New("broken")
	e := start(t, &enginetest.Model{BeforeEmbed: func([][]int32) error {
		cancel()
		if steps++; steps == 2 {
			return broken
		}
		return nil
	}}, small)
	texts := [][]int32{make([]int32, 16), make([]int32, 16)}
	_, err := e.Embed(ctx, texts)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 1, steps)
	_, err = e.Embed(t.Context(), texts)
	require.ErrorIs(t, err, broken)
	_, err = e.Embed(t.Context(), texts)
	require.NoError(t, err)
	require.Zero(t, e.Stats().Running)
}
