package quotaactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// turnFor is how long a node keeps its part of what others wait for, once it has it. Handing it on takes up to two questions, in which nobody uses it.
const turnFor = 10 * time.Second

// line is the nodes that have work of one tenant waiting, in the order in which they get what is too little for all of them. There is one for all its accounts: who is
// first gets a part of each that it needs, or two nodes might have one half each of what a task needs.
type line map[string]*place

type place struct {
	since time.Duration // behind who came before
	fed   time.Duration // it has a part of all that it wants since then; 0: it has not
	asked time.Duration // it wanted more, last
}

// come notes what a node wants, and sends it to the end when its turn is over.
func (l line) come(now time.Duration, node string, wants bool) {
	p := l[node]
	if p != nil && now-p.asked >= turnFor { // it had nothing to wait for
		delete(l, node)
		p = nil
	}
	switch {
	case p == nil && wants:
		l[node] = &place{since: now, asked: now}
		return
	case p == nil:
		return
	case p.fed > 0 && now-p.fed >= turnFor:
		p.since, p.fed = now, 0
	}
	if wants {
		p.asked = now
	}
}

// got notes whether a node that wants more has a part of all that it wants.
func (l line) got(now time.Duration, node string, all bool) {
	switch p := l[node]; {
	case p == nil:
	case !all:
		p.fed = 0
	case p.fed == 0:
		p.fed = now
	}
}

// before tells whether a node stands before another. Who has no place is last.
func (l line) before(a, b string) bool {
	x, y := l[a], l[b]
	if x == nil || y == nil {
		return x != nil
	}
	return x.since < y.since || x.since == y.since && a < b
}

// running is how many works a node may have in hand, and whether that is its part. Each that wants more gets one even part; where that is less than one, those who are first in the
// line get one. What others lack of theirs is kept for them.
func (l *Ledger) running(now time.Duration, node, name string, w Want, limit int, order line) (n int, part bool) {
	free, hungry, waiting := limit, 1, 1
	for other, h := range l.nodes {
		if other == node {
			continue
		}
		free -= h.left(now, name).Running
		if v := h.wants[name]; !h.over(now) {
			hungry += one(v.More)
			waiting += one(v.More || v.Waits)
		}
	}
	if !l.told {
		return max(min(free, w.Running), 0), false
	}
	least, most := max(limit/waiting, 1), (limit+hungry-1)/hungry
	first, all := 0, 0 // what others lack: those before this node, and all
	for other, h := range l.nodes {
		if other == node || h.over(now) {
			continue
		}
		lacks := max(min(least, h.wants[name].most(limit))-h.left(now, name).Running, 0)
		all += lacks
		if order.before(other, node) {
			first += lacks
		}
	}
	if own := w.most(limit); waiting > 1 || !w.Waits {
		least, most = min(least, own), min(most, own)
	}
	n = max(min(least, free-first), min(most, free-all), 0)
	return n, n >= least
}

// most is how many works the node could have in hand, at most. Where its engines have no room it is one more than it has, for when they do: had it none then, another tenant's task would take the
// place each time. What runs will end, and the next one is begun under the same share.
func (w Want) most(limit int) int {
	if w.More {
		return limit
	}
	return w.Running + one(w.Waits)
}

// rest is what a node may count on when it takes tasks in.
func (l *Ledger) rest(node, name string, w Want, limits quota.Limits, p *pools) *Rest {
	r := Rest{Running: limits.Running, Tokens: w.Tokens + p.tokens.level}
	for other, h := range l.nodes {
		if other != node {
			r.Running -= h.wants[name].Running
		}
	}
	return &r
}
