package taskactor

import (
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A question may be too long for one engine and fit another one of the same model:
//
//	an engine says so ──► another one may have room ──► pending, at no cost of a try; the queue passes it over for that engine
//	                  └─► none, or MisfitsMax ──► failed
//
// Nobody knows beforehand: a prompt's tokens are the engine's to count.

// Limits of that.
const (
	MisfitsMax = 8               // times that a question may be too long for an engine; then it fails
	misfitWait = 3 * time.Second // an engine gets it again after this, twice as long each time: there may be no other one any more
)

// fitsElsewhere tells whether a failed attempt is one that others may have room for.
func fitsElsewhere(r *task.Record, err error) bool {
	_, ok := errors.AsType[*task.Misfit](err)
	n := 0
	for i := range r.Attempts {
		if wasMisfit(&r.Attempts[i], len(r.Answers)) {
			n++
		}
	}
	return ok && n+1 < MisfitsMax
}

func wasMisfit(a *task.Attempt, step int) bool {
	return a.Step == step && a.Outcome == task.Returned.String() && a.Error != nil && a.Error.Kind == fault.TooLarge.String()
}

// Misfits returns how often the task's next question was too long for an engine, and when that may have it again.
func Misfits(r *task.Record, node, engine string) (n int, again time.Time) {
	for i := range r.Attempts {
		if a := &r.Attempts[i]; a.Engine == engine && a.Node == node && wasMisfit(a, len(r.Answers)) {
			again = a.EndedAt.Add(misfitWait << n)
			n++
		}
	}
	return n, again
}

// TooLong refuses a claim of an engine that had the question.
type TooLong struct{ Until time.Time }

func (*TooLong) Error() string { return ErrOthers.Error() }

func (*TooLong) Unwrap() error { return ErrOthers }

// ErrOthers is of a claim that got nothing, as all that waits is too long for its engine: it is there for others.
var ErrOthers = fault.New(fault.Unavailable, "task.claim", "", "the waiting tasks are too long for this engine")
