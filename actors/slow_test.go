package actors_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// slowEngine answers after its counters were read a number of times.
type slowEngine struct {
	*engine.Echo
	readings atomic.Uint64
	enough   uint64
	done     chan struct{}
}

func (e *slowEngine) Counters(context.Context) uint64 {
	n := e.readings.Add(1)
	if n == e.enough {
		close(e.done)
	}
	return n
}

func (e *slowEngine) Do(ctx context.Context, r *engine.Request) (*engine.Response, error) {
	select {
	case <-e.done:
	case <-ctx.Done():
	}
	return e.Echo.Do(ctx, r)
}

// The engine needs seven checks of one second each, which is longer than the timeout and the lease.
func TestAnAttemptWithProgressOutlastsItsLease(t *testing.T) {
	e := &slowEngine{Echo: engine.NewEcho(engine.EchoOptions{}), enough: 7, done: make(chan struct{})}
	sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) {
		o.Policy.Renewable, o.Policy.Timeout, o.Policy.LeaseMargin = true, 4*time.Second, time.Second
	}, actors.Engine{Engine: e, Concurrency: 2})
	submit(t, sys, &task.Spec{ID: "open", Prompt: "hello"})
	submit(t, sys, &task.Spec{ID: "fixed", Prompt: "hello", Timeout: task.Duration(100 * time.Millisecond),
		Retry: &task.Retry{Attempts: 1}})

	r := await(t, sys, "fixed")
	require.Equal(t, task.Failed, r.State, "an explicit timeout is a fixed limit")
	require.Equal(t, "timeout", r.Error.Kind)
	r = await(t, sys, "open")
	require.Equal(t, "hello", r.Text())
	require.EqualValues(t, 1, r.Attempt, "%+v", r.Attempts)
}
