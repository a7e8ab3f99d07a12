package driver_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// owner owns the shard of all entities here.
type owner struct {
	epoch uint64
	ctx   context.Context
	close context.CancelFunc
}

func newOwner(epoch uint64) *owner {
	o := &owner{epoch: epoch}
	o.ctx, o.close = context.WithCancel(context.Background())
	return o
}

func (o *owner) Epoch() uint64            { return o.epoch }
func (o *owner) Context() context.Context { return o.ctx }

func newPool(t *testing.T, max int, work func(context.Context, *driver.Job) error) *driver.Pool {
	p := driver.New(driver.Options{Kind: "thing", Work: work, Max: max, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(p.Stop)
	return p
}

func next[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(30 * time.Second):
		require.FailNow(t, "nothing comes")
		panic("unreachable")
	}
}

// TestWhatFollowsAnEnd lets each call of Work end in its own way. The last one waits for the end of the pool.
func TestWhatFollowsAnEnd(t *testing.T) {
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		ends   []error
		change bool // during the first call
		calls  int
	}{
		"nothing to do":           {ends: []error{nil}, calls: 1},
		"changed meanwhile":       {ends: []error{nil, nil}, change: true, calls: 2},
		"refused":                 {ends: []error{fault.New(fault.Conflict, "report", "", "old")}, calls: 1},
		"refused, then changed":   {ends: []error{fault.New(fault.Conflict, "report", "", "old"), nil}, change: true, calls: 2},
		"an error":                {ends: []error{broken, nil}, calls: 2},
		"errors, then a refusal":  {ends: []error{broken, fault.New(fault.Unavailable, "x", "", "down"), fault.New(fault.Conflict, "report", "", "old")}, calls: 3},
		"an error that says when": {ends: []error{backoff.Asked(broken, time.Millisecond), backoff.Asked(broken, time.Millisecond), nil}, calls: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, calls := newOwner(3), 0
			ended := make(chan int, 1)
			var p *driver.Pool
			p = newPool(t, 1, func(_ context.Context, j *driver.Job) error {
				if j.ID == "sentinel" { // it comes after the job: there is one place
					ended <- calls
					return nil
				}
				calls++
				require.EqualValues(t, 3, j.Epoch)
				if tc.change && calls == 1 {
					p.Ensure("a", o)
				}
				err := tc.ends[calls-1]
				if calls == len(tc.ends) {
					p.Ensure("sentinel", o)
				}
				return err
			})
			p.Start()
			p.Ensure("a", o)
			require.Equal(t, tc.calls, next(t, ended))
		})
	}
}

// TestNothingBeforeStart: what was asked for before Start is done after it.
func TestNothingBeforeStart(t *testing.T) {
	var started atomic.Bool
	early, worked := make(chan bool, 2), make(chan string, 2)
	p := newPool(t, 0, func(_ context.Context, j *driver.Job) error {
		early <- !started.Load()
		worked <- j.ID
		return nil
	})
	p.Ensure("a", newOwner(1))
	started.Store(true)
	p.Start()
	require.Equal(t, "a", next(t, worked))
	require.False(t, next(t, early))
}

// TestAShardThatMoves: the work ends with the owner, and the next owner's begins after it, under the new epoch. Never two work for one entity.
func TestAShardThatMoves(t *testing.T) {
	var working atomic.Int32
	epochs, ended := make(chan uint64), make(chan error, 2)
	p := newPool(t, 0, func(ctx context.Context, j *driver.Job) error {
		require.EqualValues(t, 1, working.Add(1))
		defer working.Add(-1)
		epochs <- j.Epoch
		<-ctx.Done()
		ended <- ctx.Err()
		return errors.New("broken off")
	})
	p.Start()
	first, second := newOwner(1), newOwner(2)
	p.Ensure("a", first)
	require.EqualValues(t, 1, next(t, epochs))
	p.Ensure("a", second)
	first.close()
	require.ErrorIs(t, next(t, ended), context.Canceled)
	require.EqualValues(t, 2, next(t, epochs))
	p.Ensure("a", first) // a message that was late
	p.Stop()
	p.Stop() // is harmless
	require.ErrorIs(t, next(t, ended), context.Canceled)
	p.Ensure("a", second)
	require.Zero(t, working.Load())
}

// TestChangesReachTheWork while it goes on, and end its wait.
func TestChangesReachTheWork(t *testing.T) {
	waits, woken := make(chan struct{}), make(chan bool)
	p := newPool(t, 0, func(ctx context.Context, j *driver.Job) error {
		close(waits)
		woken <- j.Wait(ctx, time.Hour)
		return nil
	})
	p.Start()
	o := newOwner(1)
	p.Ensure("a", o)
	next(t, waits)
	p.Ensure("a", o)
	require.True(t, next(t, woken))
}

// TestAFailureHoldsNobodyUp: who waits to try again leaves its place to others, and there are never more at once than allowed.
func TestAFailureHoldsNobodyUp(t *testing.T) {
	const places, good = 2, 50
	var working atomic.Int32
	var done sync.WaitGroup
	done.Add(good)
	p := newPool(t, places, func(_ context.Context, j *driver.Job) error {
		require.LessOrEqual(t, working.Add(1), int32(places))
		defer working.Add(-1)
		if j.ID[0] == 'b' {
			return backoff.Asked(errors.New("down"), time.Hour)
		}
		done.Done()
		return nil
	})
	p.Start()
	o := newOwner(1)
	for i := range good {
		p.Ensure(fmt.Sprint("bad ", i), o)
		p.Ensure(fmt.Sprint("good ", i), o)
	}
	all := make(chan struct{})
	go func() { done.Wait(); close(all) }()
	next(t, all)
}
