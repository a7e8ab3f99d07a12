package queue

import (
	"cmp"
	"slices"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

// warmMax bounds the marks that an engine is taken to have in its prefix cache.
const warmMax = 256

// PrefixCache is what an engine was given last, newest last: it may have it in its prefix cache.
type PrefixCache struct{ prompts []taskactor.Affinity }

// Add puts a work at the end, in place of the one that begins most like it: an engine computes on from there. room is how many prompts the
// engine keeps; 0 is not known, or so many that the marks are what is bounded.
func (c *PrefixCache) Add(k taskactor.Affinity, room int) {
	if k.Marks[0] == 0 {
		return // too short to be worth it
	}
	same, at := 0, -1
	for i, x := range c.prompts {
		if n := common(k, x); n > same {
			same, at = n, i
		}
	}
	if at >= 0 && (room > 0 || same == len(k.Marks) || c.prompts[at].Marks[same] == 0) { // one that keeps many has both where they part
		c.prompts = slices.Delete(c.prompts, at, at+1)
	}
	c.prompts = append(c.prompts, k)
	if room = min(cmp.Or(room, warmMax), warmMax); len(c.prompts) > room {
		c.prompts = slices.Delete(c.prompts, 0, len(c.prompts)-room)
	}
}

// Warm returns the marks of the newest, each once.
func (c *PrefixCache) Warm() (w taskactor.Warm) {
	seen := map[uint32]bool{0: true}
	for _, k := range slices.Backward(c.prompts) {
		for _, m := range k.Marks {
			if seen[m] {
				continue
			}
			if seen[m] = true; len(w) == warmMax {
				return w
			}
			w = append(w, m)
		}
	}
	return w
}

// common is how many marks two prompts share from their start on.
func common(k, x taskactor.Affinity) int {
	for i, m := range k.Marks {
		if m == 0 || m != x.Marks[i] {
			return i
		}
	}
	return len(k.Marks)
}
