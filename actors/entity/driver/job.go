package driver

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
)

// retry is the delay after an error that carries none of its own; see backoff.Asked.
var retry = backoff.Exponential{Min: 200 * time.Millisecond, Max: 15 * time.Second, Jitter: 0.5}

// Job is the work for one entity under one epoch. Its methods are for the goroutine that Work is called in.
type Job struct {
	ID    string
	Epoch uint64 // of the shard's owner; each report to the entity carries it

	changed  chan struct{} // holds one
	done     chan struct{} // closed when Work is not called any more
	failures int           // since the last success
	log      *slog.Logger
}

// NewJob returns a job without a Pool, for tests of a Work function.
func NewJob(id string, epoch uint64) *Job {
	return &Job{ID: id, Epoch: epoch, changed: make(chan struct{}, 1), done: make(chan struct{}), log: slog.New(slog.DiscardHandler)}
}

// Changed returns a channel that gets a value when the entity has changed, or its timer has woken it.
func (j *Job) Changed() <-chan struct{} { return j.changed }

func (j *Job) change() {
	select {
	case j.changed <- struct{}{}:
	default: // one is waiting already
	}
}

// Wait waits for some time, but no longer than until the entity has changed, or ctx ends.
func (j *Job) Wait(ctx context.Context, wait time.Duration) (changed bool) {
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	case <-j.changed:
		return true
	}
	return false
}

// Succeeded ends a series of failures: the delay after the next one is short again. Work that goes on for long calls it when it has made progress.
func (j *Job) Succeeded() {
	if j.failures > 0 {
		j.log.Info("background work succeeds again", "failures", j.failures)
		j.failures = 0
	}
}

// failed counts a failure and returns the delay before the next try. It logs the first one of a series.
func (j *Job) failed(err error) time.Duration {
	if j.failures++; j.failures == 1 {
		j.log.Warn("background work failed; it is retried until it succeeds", "err", err)
	}
	return cmp.Or(backoff.AskedBy(err), retry.Delay(j.failures, rand.Float64()))
}
