//go:build !linux || race || asan || msan

package child

import "os"

func widenPipe(*os.File) {}

// limitInKernel leaves the limit to the watchdog. macOS does not enforce a limit of the address
// space, and the sanitizers need a multiple of the heap.
func limitInKernel(int64) {}
