package taskactor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Who is told to raise the number of tries where each takes too long waits longer for the same end.
func TestWhatToDoWhenTriesAreUsedUp(t *testing.T) {
	tried := func(kinds ...fault.Kind) *task.Record {
		r := &task.Record{Spec: &task.Spec{Prompt: "p", Timeout: task.Duration(90 * time.Second)}}
		for _, k := range kinds {
			r.Attempts = append(r.Attempts, task.Attempt{Error: &task.Failure{Kind: k.String()}})
		}
		r.Attempts = append(r.Attempts, task.Attempt{}) // the last one, which ends now
		return r
	}
	p := DefaultPolicy(nil)
	for _, c := range []struct {
		record *task.Record
		last   fault.Kind
		want   string
	}{
		{tried(fault.Timeout, fault.Timeout), fault.Timeout, "each attempt exceeded its timeout of 1m30s: increase timeout, and submit"},
		{tried(), fault.Timeout, "increase timeout"},
		{tried(fault.Unavailable), fault.Timeout, "increase retry.attempts"},
		{tried(fault.Timeout), fault.Unavailable, "increase retry.attempts"},
	} {
		require.Contains(t, p.usedUp(c.record, c.last), c.want)
	}
}
