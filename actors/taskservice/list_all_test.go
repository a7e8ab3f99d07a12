package taskservice

import (
	"testing"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/stretchr/testify/require"
)

func TestTenantsOfAList(t *testing.T) {
	tally := taskactor.Tally{ByState: map[task.State]int64{task.Pending: 3, task.Failed: 1}, Tenants: map[string]map[task.State]int64{"a": {task.Failed: 1}, "b": {task.Pending: 2}, "c": {task.Pending: 0}}}
	for state, want := range map[task.State][]string{task.None: {"default", "a", "b"}, task.Failed: {"a"}, task.Completed: nil} {
		require.ElementsMatch(t, want, tenantsWith(&tally, state), state.String())
	}
	require.NoError(t, tooMany(256, 16))
	require.ErrorContains(t, tooMany(257, 16), "257 tenants have such tasks, but one list can include at most 256 with 16 shards")
}
