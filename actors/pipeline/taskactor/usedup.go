package taskactor

import (
	"fmt"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// usedUp says what to do about a task whose last try failed with an error of a kind that is worth another one. More tries are of no use where each
// ran into its timeout.
func (p *Policy) usedUp(r *task.Record, kind fault.Kind) string {
	if kind == fault.Timeout && timedOut(r) {
		if p.attemptLimit(r) > 0 {
			return "the engine answered no attempt in time: check the engine's log, or set a long timeout and submit the task with a new id"
		}
		return fmt.Sprintf("each attempt exceeded its timeout of %v: increase timeout, and submit the task with a new id", p.AttemptTimeout(r))
	}
	return "all attempts have failed: check the task's attempts, increase retry.attempts, and submit the task with a new id"
}

// timedOut tells whether all attempts at the next answer that have failed ran into their timeout.
func timedOut(r *task.Record) bool {
	for i := range r.Attempts {
		if a := &r.Attempts[i]; a.Step == len(r.Answers) && a.Error != nil && a.Error.Kind != fault.Timeout.String() {
			return false
		}
	}
	return true
}
