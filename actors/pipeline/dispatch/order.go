package dispatch

import (
	"cmp"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
)

const (
	claimMin = fair.Quantum          // works asked of one shard before the next is asked: a claim is one commit, however many it takes
	claimMax = 256                   // works of one Claim to one shard
	passMax  = 8                     // times that a shard which does not say what waits there is left for those that do
	nearer   = 10 * time.Millisecond // what waits on another node counts as so much younger: asking for it costs a message

	// Claims a second beyond those that claimMin allows, and at once. While claims are few, order costs nothing: each may be for one work.
	orderly = 100
)

// stand is what is known of the order of a lane's tasks on one shard, and how many of them to ask for.
type stand struct {
	*hint
	places []time.Time // of the first ones; see Queue.Places
	more   bool        // others are behind those, or may be
	n      int
}

// next is a task that a shard may give, or as far as is known does not have.
type next struct {
	*stand
	none bool
	at   time.Time
}

// next returns the first that the shard is not asked for yet; ok is false when it is asked for all that one claim takes. Of what is not known it is
// taken to have come just now.
func (s *stand) next(now time.Time) (x next, ok bool) {
	x = next{stand: s, at: now, none: !s.more && s.n >= len(s.places)}
	switch {
	case s.n < len(s.places):
		x.at = s.places[s.n]
	case s.more && s.n == 0 && s.passed >= passMax:
		x.at = time.Time{}
	}
	if !s.queue.Local() {
		x.at = x.at.Add(nearer)
	}
	return x, s.n < claimMax
}

// before orders the next tasks of two shards. Where the same is known of both, they take turns.
func (x next) before(y next) bool {
	if x.none != y.none {
		return y.none
	}
	return cmp.Or(x.at.Compare(y.at), cmp.Compare(x.n, y.n), cmp.Compare(y.passed, x.passed)) < 0
}

// divide sets how many of works to ask each shard for, so that the first come go first. It returns how many claims that takes: as many as claimMin
// allows and spare more, unless it takes others to get them all.
func divide(stands []*stand, works, spare int, now time.Time) (claims int) {
	most := least(works) + spare
	for range works {
		var first, begun next // of all shards, and of those that are asked already
		for _, s := range stands {
			x, ok := s.next(now)
			if !ok {
				continue
			}
			if first.stand == nil || x.before(first) {
				first = x
			}
			if s.n > 0 && !x.none && (begun.stand == nil || x.before(begun)) {
				begun = x
			}
		}
		switch {
		case first.stand == nil:
			return claims
		case first.n > 0 || first.none:
		case claims >= most && begun.stand != nil:
			first = begun
		default:
			claims++
		}
		first.stand.n++
	}
	return claims
}

// least is how many claims so many works take.
func least(works int) int { return (works + claimMin - 1) / claimMin }
