package bench

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAimRatio(t *testing.T) {
	for _, c := range []struct {
		aim         aim
		value, want float64
	}{
		{aim{100, more}, 50, 0.5}, {aim{100, more}, 200, 2}, {aim{10, less}, 5, 2}, {aim{10, less}, 20, 0.5}, {aim{10, less}, 0, 0},
	} {
		require.Equal(t, c.want, c.aim.ratio(c.value), "%+v of %v", c.aim, c.value)
	}
}

func TestAimsFollowTheOptions(t *testing.T) {
	for name, c := range map[string]struct {
		options      options
		busy, memory float64
	}{
		"a small backlog":          {options{engine: engineFixed, nodes: 1, waiting: 100_000}, 97, 500},
		"one million tasks":        {options{engine: engineFixed, nodes: 1, waiting: 1_000_000}, 97, 500},
		"ten million tasks":        {options{engine: engineFixed, nodes: 1, waiting: 10_000_000}, 97, 1_000},
		"embedded on one node":     {options{engine: engineEmbedded, nodes: 1}, 97, 500},
		"embedded on three nodes":  {options{engine: engineEmbedded, nodes: 3}, 75, 500},
		"a URL behind three nodes": {options{engine: "http://127.0.0.1:8000/v1", nodes: 3}, 97, 500},
	} {
		aims := aimsOf(c.options)
		require.Equal(t, aim{c.busy, more}, aims[Utilisation][figBusy], name)
		require.Equal(t, aim{c.memory, less}, aims[Waiting][figRSS], name)
	}
}
