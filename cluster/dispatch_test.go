package cluster

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The bubble fails if a goroutine of the pool remains.
func TestPoolKeepsOnlyTheGoroutinesThatItNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pool
		var ran atomic.Int64
		idleAfter := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			p.mu.Lock()
			defer p.mu.Unlock()
			return len(p.idle)
		}
		for range 100 {
			p.Schedule(func() { time.Sleep(time.Second); ran.Add(1) })
		}
		require.Equal(t, 100, idleAfter(time.Second), "all ran at the same time")
		for range 200 {
			p.Schedule(func() { ran.Add(1) })
			idleAfter(dispatchIdle / 200)
		}
		require.Equal(t, 1, idleAfter(0))
		require.Zero(t, idleAfter(dispatchIdle))
		require.EqualValues(t, 300, ran.Load())
	})
}
