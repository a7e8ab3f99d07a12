package queue

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

// TestWhatIsTooLongStaysForOthers: an engine looks behind what it has no room for, and another one gets that, in order.
func TestWhatIsTooLongStaysForOthers(t *testing.T) {
	now := time.UnixMicro(1_000_000)
	d, f, m := disk{}, newFeed("m", 5), misfits{}
	for i := range 300 {
		d.put(ready(now.Add(time.Duration(i-1000)*time.Microsecond), fmt.Sprintf("t%03d", i), true, taskactor.Affinity{}))
	}
	short, long := &taskactor.Claim{Node: "n", Engine: "short"}, &taskactor.Claim{Node: "n", Engine: "long"}
	for i := range 4 {
		m.note(fmt.Sprintf("t%03d", i), short, now.Add(time.Second), now)
	}
	take := func(c *taskactor.Claim, n int) (ids []string, others bool) {
		keys, others, err := m.take(f, n, c, now, func(want int) error { return f.load("m", 5, want, now, d.scan) })
		require.NoError(t, err)
		for _, k := range keys {
			ids = append(ids, k.ID)
		}
		return ids, others
	}
	ids, others := take(short, 3)
	require.Equal(t, []string{"t004", "t005", "t006"}, ids)
	require.True(t, others)
	ids, others = take(long, 3)
	require.Equal(t, []string{"t000", "t001", "t002"}, ids)
	require.False(t, others)

	for i := 7; i < 300; i++ {
		m.note(fmt.Sprintf("t%03d", i), short, now.Add(time.Second), now)
	}
	ids, others = take(short, 3)
	require.Empty(t, ids, "it looks behind so many and no more")
	require.True(t, others)
	now = now.Add(time.Second)
	ids, _ = take(short, 2)
	require.Equal(t, []string{"t003", "t007"}, ids, "nobody else took them")
}

func TestMisfitsAreBounded(t *testing.T) {
	now, m, c := time.UnixMicro(1_000_000), misfits{}, &taskactor.Claim{Node: "n", Engine: "e"}
	for i := range misfitsMax {
		m.note(fmt.Sprint(i), c, now.Add(time.Duration(i%2)*time.Second), now)
	}
	m.note("one more", c, now.Add(time.Second), now)
	require.Len(t, m, misfitsMax/2+1, "those whose time is over go first")
	for i := range misfitsMax {
		m.note(fmt.Sprint("x", i), c, now.Add(time.Second), now)
		require.LessOrEqual(t, len(m), misfitsMax)
	}
}
