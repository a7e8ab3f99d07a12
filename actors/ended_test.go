package actors

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestWhatAnEndedTaskCounts(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(1_800_000_000+int64(s), 0) }
	late := at(10)
	for name, c := range map[string]struct {
		r    task.Record
		want metrics.Ended
	}{
		"completed": {task.Record{State: task.Completed, Spec: &task.Spec{}, CreatedAt: at(0), EndedAt: at(9), Attempts: []task.Attempt{{Number: 1, ClaimedAt: at(2)}, {Number: 2, ClaimedAt: at(5)}},
			Answers: []task.Answer{{PromptTokens: 3, OutputTokens: 1, Cost: 0.5, StartedAt: at(3), EndedAt: at(4)}, {PromptTokens: 2, Cost: 1, StartedAt: at(6), EndedAt: at(8)}}},
			metrics.Ended{Tenant: "acme", Outcome: "completed", Input: 5, Output: 1, Cost: 1.5, Queue: 2 * time.Second, Run: 3 * time.Second, Total: 9 * time.Second}},
		"failed after a start time": {task.Record{State: task.Failed, Spec: &task.Spec{NotBefore: &late}, CreatedAt: at(0), EndedAt: at(20), Error: &task.Failure{Kind: "timeout"}, Attempts: []task.Attempt{{Number: 1, ClaimedAt: at(11)}}},
			metrics.Ended{Tenant: "acme", Outcome: "failed", Kind: fault.Timeout, Queue: time.Second, Run: -1, Total: 20 * time.Second}},
		"cancelled while it waited": {task.Record{State: task.Cancelled, Spec: &task.Spec{}, CreatedAt: at(0), EndedAt: at(1)},
			metrics.Ended{Tenant: "acme", Outcome: "cancelled", Queue: -1, Run: -1, Total: time.Second}},
	} {
		require.Equal(t, c.want, *endedOf("/acme/x", &c.r), name)
	}
}
