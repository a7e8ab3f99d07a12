package connlimit

import (
	"math"
	"syscall"
)

const (
	portMin        = 4
	clusterPortMax = 64
	assumedLimit   = 1024 // This is the descriptor limit if the system does not report one.
)

// APIMax returns how many connections the API may have: half of the descriptors.
func APIMax() int { return max(portMin, descriptors()/2) }

// ClusterPortMax returns how many unauthenticated connections each of the three cluster ports may
// have: one for every 32 descriptors, and at most 64.
func ClusterPortMax() int { return max(portMin, min(clusterPortMax, descriptors()/32)) }

// descriptors reads the limit each time, because it can change while the process runs.
func descriptors() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return assumedLimit
	}
	return int(min(limit.Cur, math.MaxInt32))
}
