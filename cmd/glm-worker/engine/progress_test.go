package engine

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestProgress(t *testing.T) {
	busy := activity{busy: true}
	for _, c := range []struct {
		name        string
		first, then activity
		after       time.Duration
		stalled     bool
	}{
		{"idle", activity{}, activity{}, time.Hour, false},
		{"work has just arrived", activity{}, busy, time.Hour, false},
		{"blocked for a short time", busy, busy, blockedMax, false},
		{"blocked", busy, busy, blockedMax + 1, true},
		{"slow operations", busy, activity{busy: true, operations: 1}, time.Hour, false},
		{"one slow operation", busy, activity{busy: true, processor: 1}, spinningMax, false},
		{"an endless loop", busy, activity{busy: true, processor: time.Minute}, spinningMax + 1, true},
	} {
		var p progress
		start := time.Unix(1, 0)
		require.False(t, p.observe(c.first, start), c.name)
		require.Equal(t, c.stalled, p.observe(c.then, start.Add(c.after)), c.name)
	}
}

func TestProcessorTime(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	require.NoError(t, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before))
	got := processorTime(unix.Gettid())
	require.NoError(t, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
	require.GreaterOrEqual(t, got.Nanoseconds(), before.Nano())
	require.LessOrEqual(t, got.Nanoseconds(), after.Nano())
}

func TestNextStepTokens(t *testing.T) {
	config := Config{Slots: 8, Batch: 512}
	for _, c := range []struct {
		name          string
		limit, tokens int
		took          time.Duration
		want          int
	}{
		{"a fast model", 40, 40, 0, 512},
		{"the limit grows", 40, 40, stepTime / 4, 160},
		{"the machine got busy", 400, 400, 4 * stepTime, 100},
		{"a very slow model", 40, 40, time.Minute, 40},
		{"a step without prompts", 160, 1, stepTime / 10, 160},
	} {
		require.Equal(t, c.want, nextStepTokens(config, c.limit, c.tokens, c.took), c.name)
	}
}
