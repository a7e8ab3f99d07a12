package engine

import (
	"cmp"
	"slices"
	"time"
)

// sequence is what planning knows of a slot in use.
type sequence struct {
	slot   int
	order  uint64 // grows with admission
	todo   int    // tokens known but not computed: the prompt's rest, or the one token picked last
	parked bool   // waits for room
	waits  bool   // for tokens that another sequence computes
}

// part is a run of one sequence's next tokens in a batch. It is last when it leaves nothing to do, so that the next
// token can be picked.
type part struct {
	slot, n int
	last    bool
}

// plan chooses the next batch of at most limit tokens: first those that need one token, since each such token moves an
// answer forward, then prompts, the oldest first.
func plan(sequences []sequence, limit int) []part {
	ready := make([]sequence, 0, len(sequences))
	for _, s := range sequences {
		if !s.parked && !s.waits && s.todo > 0 {
			ready = append(ready, s)
		}
	}
	slices.SortFunc(ready, func(a, b sequence) int {
		if one := cmp.Compare(min(a.todo, 2), min(b.todo, 2)); one != 0 {
			return one
		}
		return cmp.Compare(a.order, b.order)
	})
	var parts []part
	for _, s := range ready {
		if limit <= 0 {
			break
		}
		n := min(s.todo, limit)
		parts = append(parts, part{slot: s.slot, n: n, last: n == s.todo})
		limit -= n
	}
	return parts
}

// victim is the sequence to park when even one token finds no room: the youngest, which has least to compute again.
// It is -1 when nobody else could use the room.
func victim(sequences []sequence) (slot int) {
	slot, running, youngest := -1, 0, uint64(0)
	for _, s := range sequences {
		if s.parked {
			continue
		}
		if running++; s.order >= youngest {
			slot, youngest = s.slot, s.order
		}
	}
	if running < 2 {
		return -1
	}
	return slot
}

// shared counts the tokens that both begin with.
func shared(a, b []int32) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

// prefixMin is the fewest tokens that are worth taking from another slot, or waiting for.
const prefixMin = 8

// findPrefix returns a slot that has computed the first n tokens of the prompt in slot i; n is 0 if
// that gains too little. wait is true if an older answer is going to compute more of them.
func findPrefix(slots []slot, i int) (from, n int, wait bool) {
	s := &slots[i]
	prompt := s.job.Prompt[:len(s.job.Prompt)-1] // The scores after the last token may be needed.
	if len(prompt) < s.fed+prefixMin {
		return 0, 0, false
	}
	coming := 0
	for k := range slots {
		other := &slots[k]
		same := shared(other.tokens, prompt)
		if done := min(same, other.fed); done > n && done >= s.fed+prefixMin {
			from, n = k, done
		}
		if other.job != nil && !other.parked && other.order < s.order {
			coming = max(coming, same)
		}
	}
	return from, n, coming >= max(n, s.fed)+prefixMin
}

// stepTime is how long a step should take at most. Cancelled requests end, new requests start and
// the number of threads changes only between steps.
const stepTime = 2 * time.Second

// stepTokensMin is the lowest limit for the tokens of a step. Every answer moves in each step, and
// 32 tokens are enough that reading the weights does not take most of the time.
func stepTokensMin(c Config) int { return min(c.Batch, c.Slots+32) }

// nextStepTokens returns the limit for the next step, after a step that computed this many tokens.
func nextStepTokens(c Config, limit, tokens int, took time.Duration) int {
	fit := int(int64(tokens) * int64(stepTime) / int64(max(took, time.Microsecond)))
	if took <= stepTime {
		fit = max(fit, limit) // a small step is slower for each token, so it is no reason to lower the limit
	}
	return max(stepTokensMin(c), min(fit, c.Batch))
}
