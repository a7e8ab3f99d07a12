package taskactor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestAMisfitIsNoMove: else a map of a hundred parts, each tried on the short engine first, would pay with a try for the next node that goes.
func TestAMisfitIsNoMove(t *testing.T) {
	running := task.Record{State: task.Running, Tries: 1}
	for _, c := range []struct {
		fact  task.Fact
		moves int
	}{
		{task.Fact{Event: task.Returned, Error: &task.Failure{Kind: fault.TooLarge.String()}}, 0},
		{task.Fact{Event: task.Returned, Free: true}, 0},
		{task.Fact{Event: task.Returned}, 1},
		{task.Fact{Event: task.OwnerMoved}, 1},
	} {
		r, err := running.Apply(c.fact)
		require.NoError(t, err)
		require.Equal(t, c.moves, r.Moves, "%+v", c.fact)
		require.Zero(t, r.Tries)
	}
}
