package taskactor

import (
	"cmp"
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// refusalsMax is how often a task may meet that at a step before it costs it a try each time: with the longest backoff that is a day. An engine that accepts no
// requests now costs no try, however often.
const refusalsMax = 1000

// costsNoTry tells whether a failed attempt costs the task no try, as its engine would have failed any other task, too. bounded tells that it counts against a limit.
func costsNoTry(r *task.Record, err error) (free, bounded bool) {
	e, ok := errors.AsType[*task.Refusing](err)
	if !ok || !e.Always && r.Spec.Retry != nil && r.Spec.Retry.Attempts != 0 {
		return false, false
	}
	bounded = e.Most != 0 || fault.KindOf(err) != fault.Overloaded
	return !bounded || r.Bounded < cmp.Or(e.Most, refusalsMax), bounded
}

// refused is how long a task waits after such an attempt, and why it cost no try. One that was not accepted goes to the end of its queue, where another engine
// may take it at once: how often the engine that refused it is asked, and its Retry-After, are for that engine's actor.
func (p *Policy) refused(r *task.Record, m *task.Lost) (wait time.Duration, reason string) {
	if fault.KindOf(m.Err) == fault.Overloaded {
		return 0, "engine " + engineOf(r) + " refuses requests: this does not count as an attempt"
	}
	wait = p.Backoff(r.Spec, r.Refusals+1, fault.Unavailable, m.RetryAfter)
	return wait, "engine " + engineOf(r) + " would have failed any task: this does not count as an attempt"
}
