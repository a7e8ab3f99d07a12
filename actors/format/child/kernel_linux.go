//go:build !race && !asan && !msan

package child

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// widenPipe lets a message of 1 MiB fit into a pipe, which saves context switches.
// A refusal costs only speed.
func widenPipe(f *os.File) { _, _ = unix.FcntlInt(f.Fd(), unix.F_SETPIPE_SZ, 1<<20) }

// limitInKernel backs up the watchdog, which can be late. Where a step is not allowed, the watchdog
// still works.
func limitInKernel(memory int64) {
	// If the machine has no more memory, the kernel ends this process first.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)

	// RLIMIT_DATA would let one allocation of any size pass, because Go maps over its reservations.
	// The margin is for address space that is reserved and not used: gaps in the heap, and threads.
	statm, _ := os.ReadFile("/proc/self/statm")
	var pages int64
	if _, err := fmt.Sscan(string(statm), &pages); err == nil {
		limit := uint64(pages*int64(os.Getpagesize()) + 2*memory + 1<<30)
		_ = syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: limit, Max: limit})
	}
}
