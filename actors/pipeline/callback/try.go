package callback

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// recordWithin is how long the outcome of a try may take to be journaled.
const recordWithin = 30 * time.Second

// Try makes one try of a webhook about a task, a batch or the settings. It calls post, asks next
// what follows a failure, and returns the error of record, which journals the outcome. A failure
// after the end of ctx counts as no try. A webhook whose try is not journaled stays due.
func Try(ctx context.Context, number int, post func() error, next func(try int, err error) (wait time.Duration, giveUp bool),
	record func(context.Context, *task.Called) error) error {
	outcome := &task.Called{Try: number, Err: post()}
	if outcome.Err != nil {
		if ctx.Err() != nil {
			return nil
		}
		outcome.Wait, outcome.GiveUp = next(number, outcome.Err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordWithin)
	defer cancel()
	return record(ctx, outcome)
}
