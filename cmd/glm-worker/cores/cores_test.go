package cores

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestThreadsFor(t *testing.T) {
	for _, c := range []struct {
		name           string
		current, limit int
		available      float64
		want           int
	}{
		{"idle machine", 2, 2, 2, 2},
		{"the node takes a little", 2, 2, 1.7, 2},
		{"a core is shared equally", 2, 2, 1.5, 1},
		{"the other core stays busy", 1, 2, 1.02, 1},
		{"the other core is partly idle", 1, 2, 1.7, 1},
		{"the other core is idle again", 1, 2, 1.9, 2},
		{"all cores are busy", 2, 2, 0.2, 1},
		{"one of many cores is shared", 16, 16, 15.3, 15},
		{"many cores become idle", 1, 16, 12.1, 12},
		{"more cores than the limit", 4, 4, 60, 4},
	} {
		require.Equal(t, c.want, threadsFor(c.current, c.limit, c.available), c.name)
	}
}

func TestAvailable(t *testing.T) {
	before := usage{at: time.Unix(0, 0), own: time.Second, idle: time.Second, total: 9 * time.Second}
	after := usage{at: time.Unix(2, 0), own: 3 * time.Second, idle: 2 * time.Second, total: 13 * time.Second}
	cores, valid := available(before, after)
	require.True(t, valid)
	require.InDelta(t, 1.5, cores, 1e-9)

	after.total = before.total
	_, valid = available(before, after)
	require.False(t, valid, "the kernel does not count")
}

func TestParseStat(t *testing.T) {
	const stat = "cpu  9 9 9 9 9 9 9 9 9 9\ncpu0 1 2 3 40 5 6 7 8 1 1\ncpu1 9 9 9 9 9 9 9 9 9 9\ncpu2 0 0 0 100 0 0 0 0\ncpu3 1\nintr 5\n"
	idle, total := parseStat(stat, func(core int) bool { return core != 1 })
	require.Equal(t, 145*tick, idle)
	require.Equal(t, 172*tick, total)
}
