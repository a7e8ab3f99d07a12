package cores

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	interval = 250 * time.Millisecond // between readings; 25 ticks of each core
	weight   = 0.4                    // of the newest reading; a lasting change takes effect within a second
)

// Monitor follows the load of the machine. Its methods may be called from any goroutine.
type Monitor struct {
	threads atomic.Int64
	cancel  context.CancelFunc
	done    chan struct{}
}

// Start begins to measure. The number of threads starts at limit, and stays there if the kernel
// reports no times.
func Start(limit int) *Monitor {
	ctx, cancel := context.WithCancel(context.Background())
	m := &Monitor{cancel: cancel, done: make(chan struct{})}
	m.threads.Store(int64(limit))
	go m.run(ctx, limit)
	return m
}

// Threads returns the number of threads for the next decode step.
func (m *Monitor) Threads() int { return int(m.threads.Load()) }

// Stop ends the measurement. It may be called again.
func (m *Monitor) Stop() {
	m.cancel()
	<-m.done
}

func (m *Monitor) run(ctx context.Context, limit int) {
	defer close(m.done)
	before, smoothed := read(), float64(limit)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
		after := read()
		if cores, valid := available(before, after); valid {
			smoothed += weight * (min(cores, float64(limit)) - smoothed)
			m.threads.Store(int64(threadsFor(m.Threads(), limit, smoothed)))
		}
		before = after
	}
}

// read takes a reading. After an error the reading has no times.
func read() usage {
	var own unix.Timespec
	var allowed unix.CPUSet
	stat, err := os.ReadFile("/proc/stat")
	if err != nil || unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &own) != nil || unix.SchedGetaffinity(0, &allowed) != nil {
		return usage{at: time.Now()}
	}
	idle, total := parseStat(string(stat), allowed.IsSet)
	return usage{at: time.Now(), own: time.Duration(own.Nano()), idle: idle, total: total}
}
