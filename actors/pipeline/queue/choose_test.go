package queue

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

// group is an affinity whose prompts share the first depth marks of a group.
func group(g uint32, depth int, size uint8) (k taskactor.Affinity) {
	for i := range depth {
		k.Marks[i] = g*10 + uint32(i)
	}
	k.Size = size
	return k
}

func TestChoose(t *testing.T) {
	rows := func(ks ...taskactor.Affinity) (out []taskactor.ReadyKey) {
		for i, k := range ks {
			out = append(out, ready(time.UnixMicro(int64(i)), fmt.Sprint(i), true, k))
		}
		return out
	}
	mixed := rows(group(1, 2, 8), group(2, 2, 8), group(1, 2, 9), group(2, 2, 8), group(1, 1, 8), group(3, 0, 8))
	for _, c := range []struct {
		name   string
		rows   []taskactor.ReadyKey
		n      int
		prefer taskactor.Preference
		must   bool
		want   []int
	}{
		{"like the first one, deepest first", mixed, 2, taskactor.Preference{Alike: true}, false, []int{0, 2}},
		{"then those that share less, then in order", mixed, 4, taskactor.Preference{Alike: true}, false, []int{0, 1, 2, 4}},
		{"what is warm before the first one", mixed, 2, taskactor.Preference{Warm: taskactor.Warm{20, 21}}, false, []int{1, 3}},
		{"the first one when its time has come, and what is warm", mixed, 3, taskactor.Preference{Warm: taskactor.Warm{20, 21}}, true, []int{0, 1, 2}},
		{"whole groups when nothing is warm any more", rows(group(9, 1, 8), group(1, 1, 8), group(2, 1, 8), group(1, 1, 8), group(9, 1, 8)), 4, taskactor.Preference{Alike: true}, false, []int{0, 1, 3, 4}},
		{"of the same length", rows(group(0, 0, 8), group(0, 0, 12), group(0, 0, 9), group(0, 0, 8)), 3, taskactor.Preference{Length: true}, false, []int{0, 2, 3}},
		{"nothing alike", rows(group(1, 1, 1), group(2, 1, 1), group(3, 1, 1)), 2, taskactor.Preference{Alike: true, Warm: taskactor.Warm{77}}, false, []int{0, 1}},
	} {
		require.Equal(t, c.want, choose(c.rows, c.n, c.prefer, c.must), c.name)
	}
}

// TestNobodyIsPassedOverForEver: behind an endless stream of what is warm, the first row goes after passMax takes.
func TestNobodyIsPassedOverForEver(t *testing.T) {
	f := newFeed("m", 5)
	f.more, f.next, f.early = false, nil, early{}
	now := time.UnixMicro(1 << 40)
	n := 0
	put := func(k taskactor.Affinity) {
		n++
		f.put(ready(time.UnixMicro(int64(n)), fmt.Sprint(n), true, k), now)
	}
	put(group(1, 1, 8)) // id 1
	for range 20 {
		put(group(2, 1, 8))
	}
	for take := 1; ; take++ {
		require.LessOrEqual(t, take, passMax+1)
		got := f.take(4, now, taskactor.Preference{Warm: taskactor.Warm{20}})
		require.Len(t, got, 4)
		if slices.ContainsFunc(got, func(k taskactor.ReadyKey) bool { return k.ID == "1" }) {
			require.Equal(t, passMax+1, take)
			return
		}
		for range 4 {
			put(group(2, 1, 8))
		}
	}
}

func TestACacheIsBoundedAndNewestFirst(t *testing.T) {
	var c PrefixCache
	for g := range uint32(warmMax) {
		c.Add(group(g+1, 2, 0), 0)
	}
	w := c.Warm()
	require.Len(t, w, warmMax)
	require.Equal(t, taskactor.Warm{warmMax * 10, warmMax*10 + 1}, w[:2])
	c.Add(group(warmMax-10, 2, 0), 0)
	w = c.Warm()
	require.Len(t, w, warmMax, "a mark stands once")
	require.Equal(t, uint32((warmMax-10)*10), w[0])
	c.Add(taskactor.Affinity{}, 0)
	require.Equal(t, w, c.Warm(), "a prompt without marks is worth nothing")
}

// An engine whose cache is its slots' forgets what a slot had when another prompt takes it.
func TestACacheOfSoManyPrompts(t *testing.T) {
	var c PrefixCache
	for _, g := range []uint32{1, 2, 1, 3} {
		c.Add(group(g, 1, 0), 2)
	}
	require.Equal(t, taskactor.Warm{30, 10}, c.Warm(), "1 was used again, so 2 made room")
	c.Add(group(1, 3, 0), 2)
	require.Equal(t, taskactor.Warm{10, 11, 12, 30}, c.Warm(), "it goes on where the shorter one ended")
}
