package queue

import (
	"cmp"
	"slices"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

// choose returns the indexes, in order, of n of the rows: those that begin like what is warm, or like the first of them, go before
// others, then those of the first one's length, and then whole groups of those that begin alike, the first one's first. The first row is among them if must is set.
func choose(rows []taskactor.ReadyKey, n int, t taskactor.Preference, must bool) []int {
	known := make(map[uint32]bool, len(t.Warm)+len(taskactor.Affinity{}.Marks))
	for _, m := range t.Warm {
		known[m] = true
	}
	best := 0
	for i := range rows {
		if !must && depth(&rows[i].Affinity, known) > depth(&rows[best].Affinity, known) {
			best = i
		}
	}
	lead := rows[best].Affinity
	for _, m := range lead.Marks {
		known[m] = true
	}
	delete(known, 0)
	type scored struct{ i, depth, apart, group int }
	all := make([]scored, len(rows))
	groups := map[uint32]int{} // by first mark: the first row that has it
	for i := range rows {
		k := &rows[i].Affinity
		all[i] = scored{i: i, depth: depth(k, known), group: i}
		if first, ok := groups[k.Marks[0]]; ok && t.Alike && k.Marks[0] != 0 {
			all[i].group = first
		} else {
			groups[k.Marks[0]] = i
		}
		if t.Length {
			all[i].apart = max(int(k.Size)-int(lead.Size), int(lead.Size)-int(k.Size))
		}
	}
	if must {
		all[0].depth = len(taskactor.Affinity{}.Marks) + 1
	}
	slices.SortStableFunc(all, func(a, b scored) int {
		return cmp.Or(cmp.Compare(b.depth, a.depth), cmp.Compare(a.apart, b.apart), cmp.Compare(a.group, b.group))
	})
	out := make([]int, n)
	for i := range out {
		out[i] = all[i].i
	}
	slices.Sort(out)
	return out
}

// depth is how many of a prompt's marks are warm from its start on.
func depth(k *taskactor.Affinity, warm map[uint32]bool) int {
	for i, m := range k.Marks {
		if m == 0 || !warm[m] {
			return i
		}
	}
	return len(k.Marks)
}
