package dispatch

import (
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
)

// grouped puts works that begin alike beside each other, where the first of them stands: an engine that keeps few prompts would else have
// forgotten theirs in between. Works of different tenants or priorities do not pull each other forward.
func grouped(works []*task.Work) []*task.Work {
	type begins struct {
		Whose
		mark uint32
	}
	type placed struct {
		work *task.Work
		at   int
	}
	first := map[begins]int{}
	all := make([]placed, len(works))
	for i, w := range works {
		all[i] = placed{w, i}
		b := begins{WhoseIs(w), w.Begins}
		if b.mark == 0 {
			continue // too short to be worth it
		}
		if at, ok := first[b]; ok {
			all[i].at = at
		} else {
			first[b] = i
		}
	}
	slices.SortStableFunc(all, func(a, b placed) int { return a.at - b.at })
	out := make([]*task.Work, len(works))
	for i, p := range all {
		out[i] = p.work
	}
	return out
}
