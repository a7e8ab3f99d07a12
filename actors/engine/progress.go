package engine

import (
	"context"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A task without a timeout has no fixed time limit. Its attempt continues while the engine makes
// progress: while it answers other requests, or while its token counters change. All limits are
// multiples of the attempt's nominal timeout, which is one minute.
const (
	checksPerTimeout = 4  // checks of a running request
	silentTimeouts   = 3  // without any progress of the engine
	unseenTimeouts   = 10 // for one request, if the engine has no counters that change
	slowestFactor    = 3  // Both limits are at least this multiple of the slowest recent answer.
	slowestKeptFor   = time.Hour
)

// requestTiming has the facts that decide whether a running request may continue.
type requestTiming struct {
	age          time.Duration // since the request was sent
	sinceAnswer  time.Duration // since the engine's last answer; at most age
	sinceCounted time.Duration // since the engine's counters changed; at most age
	slowest      time.Duration // of the engine's recent answers
	timeout      time.Duration // nominal timeout of the attempt
	limit        time.Duration // task.timeout_max
	try          int           // 1 for the first try of a step
}

// overdue returns why the request must stop, or nil. Each further try may wait twice as long,
// because an engine that shows no progress may only be slow.
func (t requestTiming) overdue() *fault.Error {
	allowed := func(timeouts time.Duration) time.Duration {
		return max(timeouts*t.timeout<<min(max(t.try-1, 0), 10), slowestFactor*t.slowest)
	}
	stop := func(format string, d time.Duration) *fault.Error {
		return fault.New(fault.Timeout, "infer.progress", "", format, d.Round(time.Second))
	}
	switch silence := min(t.sinceAnswer, t.sinceCounted); {
	case t.age >= t.limit:
		return stop("no answer within task.timeout_max = %v", t.limit)
	case silence >= allowed(silentTimeouts):
		return stop("no answer, and no sign of progress for %v", silence)
	case t.sinceCounted >= allowed(unseenTimeouts):
		return stop("no answer for %v, although the engine answers other requests", t.age)
	}
	return nil
}

// progressMonitor records the signs of progress of one engine. It is safe for many goroutines.
type progressMonitor struct {
	mu         sync.Mutex
	answeredAt time.Time
	slowest    time.Duration
	slowestAt  time.Time
	counters   uint64    // the last reading; 0 before the first one
	countedAt  time.Time // A reading differed from the one before.
	polledAt   time.Time
	polling    bool
}

// answered records the answer to a request that was sent at the given time.
func (m *progressMonitor) answered(sent time.Time) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answeredAt = now
	if took := now.Sub(sent); took > m.slowest || now.Sub(m.slowestAt) > slowestKeptFor {
		m.slowest, m.slowestAt = took, now
	}
}

// timing returns the engine's part of the facts about a request that was sent at the given time.
func (m *progressMonitor) timing(sent time.Time) requestTiming {
	m.mu.Lock()
	defer m.mu.Unlock()
	age := time.Since(sent)
	return requestTiming{
		age: age, sinceAnswer: min(age, time.Since(m.answeredAt)), sinceCounted: min(age, time.Since(m.countedAt)), slowest: m.slowest,
	}
}

// poll reads the engine's counters in the background, unless another request has just done so.
func (m *progressMonitor) poll(ctx context.Context, e Engine, timeout time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.polling || time.Since(m.polledAt) < timeout/checksPerTimeout/2 {
		return
	}
	m.polling, m.polledAt = true, time.Now()
	go func() {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		counters := countersOf(ctx, e)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.polling = false
		if counters == 0 {
			return
		}
		if m.counters != 0 && counters != m.counters {
			m.countedAt = time.Now()
		}
		m.counters = counters
	}()
}
