//go:build !linux

package doctor

import (
	"os"
	"runtime"
	"syscall"
)

func fileSystem(path string) (kind string, free uint64, err error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(path, &s); err != nil {
		return "", 0, &os.PathError{Op: "statfs", Path: path, Err: err}
	}
	return "", s.Bavail * uint64(s.Bsize), nil
}

func clockOf() synchronised { return syncUnknown }

func machineOf(int) machine { return machine{Processors: runtime.GOMAXPROCS(0)} }

func portOwner(string, string) (name string, pid int) { return "", 0 }
