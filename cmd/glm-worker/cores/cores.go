package cores

import (
	"strconv"
	"strings"
	"time"
)

// A thread that shares its core with one other program gets half of it or less, so lowerBelow must
// be clearly above 0.5. The gap between both limits keeps the number of threads from oscillating.
const (
	lowerBelow = 0.65 // share of a core below which its thread is given up
	raiseFrom  = 0.8  // share of a core from which it gets a thread
)

// tick is the unit of /proc/stat, which Linux fixes for all programs.
const tick = 10 * time.Millisecond

// usage is a reading of counters that only grow.
type usage struct {
	at    time.Time
	own   time.Duration // processor time of this process
	idle  time.Duration // of the cores that this process may run on
	total time.Duration // of the same cores, idle or not
}

// available returns how many cores this process used or could have used between two readings. The
// result is not valid if the kernel does not count, as in some sandboxes.
func available(before, after usage) (cores float64, valid bool) {
	elapsed := after.at.Sub(before.at)
	if elapsed <= 0 || after.total <= before.total {
		return 0, false
	}
	return float64(after.own-before.own+max(0, after.idle-before.idle)) / float64(elapsed), true
}

// threadsFor returns the next number of threads, from 1 to limit.
func threadsFor(current, limit int, available float64) int {
	keep, raise := int(available+1-lowerBelow), int(available+1-raiseFrom)
	return max(1, min(limit, keep, max(current, raise)))
}

// parseStat sums the times of the allowed cores in the text of /proc/stat. Waiting for I/O counts
// as idle.
func parseStat(stat string, allowed func(core int) bool) (idle, total time.Duration) {
	const idleColumn, ioColumn, columns = 3, 4, 8 // later columns repeat parts of earlier ones
	for line := range strings.Lines(stat) {
		if !strings.HasPrefix(line, "cpu") {
			break
		}
		fields := strings.Fields(line)
		core, err := strconv.Atoi(strings.TrimPrefix(fields[0], "cpu"))
		if err != nil || !allowed(core) || len(fields) <= columns {
			continue
		}
		for i, field := range fields[1 : 1+columns] {
			ticks, _ := strconv.ParseInt(field, 10, 64)
			total += time.Duration(ticks) * tick
			if i == idleColumn || i == ioColumn {
				idle += time.Duration(ticks) * tick
			}
		}
	}
	return idle, total
}
