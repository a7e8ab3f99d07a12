package engine

import (
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// How long an engine that has work may go without finishing an operation of the model.
const (
	blockedMax  = 30 * time.Second // if its thread uses no processor time
	spinningMax = 10 * time.Minute // if it does: one operation can be slow, but not this slow
)

// activity is a reading of what the engine has done so far.
type activity struct {
	busy       bool // requests are running or waiting
	operations uint64
	processor  time.Duration // used by the engine's thread
}

// progress remembers when each counter of an activity last changed.
type progress struct {
	last              activity
	operated, running time.Time
}

// observe records a reading and reports whether the engine is stalled.
func (p *progress) observe(a activity, now time.Time) (stalled bool) {
	if !a.busy || !p.last.busy || a.operations != p.last.operations {
		p.operated, p.running = now, now
	}
	if a.processor != p.last.processor {
		p.running = now
	}
	p.last = a
	return now.Sub(p.running) > blockedMax || now.Sub(p.operated) > spinningMax
}

// watchdog is the state of Engine.Stalled.
type watchdog struct {
	mu       sync.Mutex
	thread   int // id of the engine's thread; 0 until it runs
	progress progress
}

// Stalled reports whether the engine has work but has computed nothing for a long time. It compares
// with earlier calls, so the health check calls it regularly. It never waits for a decode step.
func (e *Engine) Stalled() bool {
	stats := e.Stats()
	w := &e.watchdog
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.progress.observe(activity{
		busy:       stats.Running+stats.Waiting > 0,
		operations: e.backend.Operations(),
		processor:  processorTime(w.thread),
	}, e.config.Clock())
}

// watchThisThread tells the watchdog which thread computes.
func (w *watchdog) watchThisThread() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.thread = unix.Gettid()
}

// processorTime returns the processor time of a thread of this process, or 0 if it is unknown.
func processorTime(thread int) time.Duration {
	const threadClock = 6 // Linux builds a clock's id from the inverted thread id and these three bits
	var t unix.Timespec
	if thread == 0 || unix.ClockGettime(int32(^thread<<3|threadClock), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}
