package quotaactor

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// Spent is what of a tenant's quota is used.
type Spent struct {
	Tokens   int              `json:"tokens,omitempty"` // of what comes in a minute, used up now: with what a task took more than was thought it may be more than there is
	Requests int              `json:"requests,omitempty"`
	Minute   *quota.Minute    `json:"minute,omitempty"` // nil of a node of the version before
	Classes  []quota.ClassUse `json:"classes,omitempty"`
	Unpriced string           `json:"unpriced,omitempty"` // see capLedger.unpriced
}

// slot is how exactly the last minute is known.
const slot = 5 * time.Second

const slots = int(time.Minute / slot)

// recent counts what was reported in the last minute: the newest slot, which is not over, comes first.
type recent struct {
	at  time.Duration // the begin of the newest slot
	per [slots + 1]float64
}

// move begins new slots up to now.
func (r *recent) move(now time.Duration) {
	n := int((now - r.at) / slot)
	if n <= 0 {
		return
	}
	r.at += time.Duration(n) * slot
	old := r.per
	clear(r.per[:])
	if n <= slots {
		copy(r.per[n:], old[:])
	}
}

func (r *recent) add(now time.Duration, n float64) {
	r.move(now)
	r.per[0] += n
}

// sum is what came in the last minute; of the oldest slot the part counts that is in it.
func (r recent) sum(now time.Duration) int {
	r.move(now) // a copy
	all := r.per[slots] * (1 - float64(now-r.at)/float64(slot))
	for _, n := range r.per[:slots] {
		all += n
	}
	return max(int(all+0.5), 0)
}

// hand returns the slots for another node; nil where there is nothing.
func (r *recent) hand(now time.Duration) []float64 {
	r.move(now)
	if r.per == [slots + 1]float64{} {
		return nil
	}
	return slices.Clone(r.per[:])
}

func handed(at time.Duration, per []float64) (r recent) {
	r.at = at
	copy(r.per[:], per)
	return r
}

// usedUp is what of a minute's is used up now.
func (p pool) usedUp(now time.Duration, perMinute int) int {
	p.fill(now, perMinute) // a copy
	return max(perMinute-int(p.level), 0)
}

// Spent is what of tenants' quotas is used, as far as nodes have said.
func (l *Ledger) Spent(now time.Duration, terms map[string]quota.Terms) map[string]Spent {
	all := map[string]Spent{}
	for name, t := range terms {
		s := Spent{Minute: &quota.Minute{}}
		if p := l.pools[account{Tenant: name}.String()]; p != nil {
			s.Tokens, s.Requests = p.tokens.usedUp(now, t.Hard.TokensPerMinute), p.requests.usedUp(now, t.Hard.RequestsPerMinute)
			s.Minute.Tokens, s.Minute.Requests = p.tokens.last.sum(now), p.requests.last.sum(now)
		}
		for _, c := range t.Classes {
			of := account{name, c.Priorities}.String()
			u := quota.ClassUse{Priorities: c.Priorities}
			if p := l.pools[of]; p != nil {
				u.Tokens, u.LastMinute = p.tokens.usedUp(now, c.TokensPerMinute), p.tokens.last.sum(now)
			}
			for _, h := range l.nodes {
				u.Running += h.wants[of].Running
			}
			s.Classes = append(s.Classes, u)
		}
		all[name] = s
	}
	return all
}
