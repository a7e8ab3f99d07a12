package child

import (
	"cmp"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Limits bound one child. All fields are needed.
type Limits struct {
	Memory int64 // bytes that the Go runtime holds after a collection

	// A child may use Time of the processor, plus TimePerMB for each MB of its input.
	// Waiting for the caller or for a busy processor does not count.
	Time, TimePerMB time.Duration

	// Silence is how long the caller waits for the next message. It ends a child that hangs without
	// using the processor.
	Silence time.Duration
}

// Stack returns the limit for the stack of a goroutine, in bytes.
func (l Limits) Stack() int64 { return l.Memory / 10 }

// processorTime returns the limit for so many bytes of input.
func (l Limits) processorTime(bytes int64) time.Duration {
	return l.Time + time.Duration(float64(l.TimePerMB)*float64(bytes)/1e6)
}

const watchEvery = 10 * time.Millisecond

// watchdog ends the child at a limit, and when its parent is gone. It uses the numbers of the Go
// runtime, which mean the same on each system and with the race detector.
type watchdog struct {
	paused   sync.Mutex   // held while the child waits for its parent, so that waiting costs no time
	bytes    atomic.Int64 // of input so far
	deadline atomic.Int64 // in nanoseconds of processor time; 0: it follows from the limits
}

func (w *watchdog) start(limits Limits) {
	debug.SetMemoryLimit(limits.Memory / 4 * 3)
	debug.SetGCPercent(400) // The heap is usually small, so the default would collect very often.
	debug.SetMaxStack(int(limits.Stack()))
	limitInKernel(limits.Memory)
	go w.watch(limits, os.Getppid())
}

func (w *watchdog) watch(limits Limits, parent int) {
	for range time.Tick(watchEvery) {
		w.paused.Lock()
		switch {
		case exceedsMemory(limits.Memory):
			os.Exit(exitMemory)
		case usedTime() > cmp.Or(time.Duration(w.deadline.Load()), limits.processorTime(w.bytes.Load())):
			os.Exit(exitTime)
		case os.Getppid() != parent:
			os.Exit(1)
		}
		w.paused.Unlock()
	}
}

// usedTime returns the processor time of this process.
func usedTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for invalid arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// exceedsMemory collects garbage before it answers yes. A few large pages can be allocated faster
// than the collector frees those of the previous row group.
func exceedsMemory(limit int64) bool {
	if held := heldMemory(); held <= limit || held > 2*limit {
		return held > limit
	}
	debug.FreeOSMemory()
	return heldMemory() > limit
}

func heldMemory() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
