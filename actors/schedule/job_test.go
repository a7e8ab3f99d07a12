package schedule

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

func TestOnlyANodeThatKnowsJobsReadsTheirState(t *testing.T) {
	for _, plan := range []*Plan{{Name: "a", Task: &task.Spec{Prompt: "p"}}, {Name: "b", Job: &Job{Recipe: "r", InputFileID: "file-1"}}} {
		state := State{Plan: plan, Life: "l", Phase: Active}
		b, err := json.Marshal(state)
		require.NoError(t, err)
		var again State
		require.NoError(t, json.Unmarshal(b, &again))
		require.Equal(t, state, again)
		require.Equal(t, plan.Job != nil, json.Unmarshal(b, new(plainState)) != nil)
	}
}
