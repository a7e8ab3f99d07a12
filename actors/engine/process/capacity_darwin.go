package process

import "golang.org/x/sys/unix"

// systemCapacity counts three quarters of the memory as available. macOS compresses the memory of
// idle programs, so its count of free pages says little.
func systemCapacity(cpus int) Capacity {
	total, _ := unix.SysctlUint64("hw.memsize") // 0 means unknown
	return Capacity{Total: int64(total), Available: int64(total / 4 * 3), CPUs: cpus}
}
