package quotaactor

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// opHand asks the node that owned the quotas before for its ledger. The name is for ever; bodies grow by fields only.
const opHand = "quota.hand"

// handWithin is how long a new owner waits for the ledger of the one before.
const handWithin = 500 * time.Millisecond

// Heir is the question of a new owner.
type Heir struct {
	Epoch uint64 `json:"epoch"` // under which it owns the quotas
}

// Handed is a ledger on its way to another node. Times are from now on, as clocks of nodes differ; what they are late by makes leases longer, which is safe.
type Handed struct {
	From  time.Duration         `json:"from,omitempty"`
	Until time.Duration         `json:"until,omitempty"`
	Heir  bool                  `json:"heir,omitempty"`
	Blank bool                  `json:"blank,omitempty"`
	Nodes map[string]HandedNode `json:"nodes"`
	Pools map[string]HandedPool `json:"pools"`
}

// HandedNode is what one node was lent.
type HandedNode struct {
	Boot   string          `json:"boot"`
	N      uint64          `json:"n"`
	Holds  bool            `json:"holds,omitempty"`
	Wants  map[string]Want `json:"wants,omitempty"`
	Grants []HandedGrant   `json:"grants,omitempty"`
}

// HandedGrant is one answer that a node may go by.
type HandedGrant struct {
	Seq    uint64           `json:"seq"`
	For    time.Duration    `json:"for"` // negative: it is over
	Shares map[string]Share `json:"shares,omitempty"`
}

// HandedPool is what an account has left of a minute's.
type HandedPool struct {
	Tokens            float64       `json:"tokens,omitempty"`
	TokensPerMinute   int           `json:"tokens_per_minute,omitempty"`
	Requests          float64       `json:"requests,omitempty"`
	RequestsPerMinute int           `json:"requests_per_minute,omitempty"`
	After             time.Duration `json:"after,omitempty"` // requests come from then on
	Slot              time.Duration `json:"slot,omitempty"`  // how long the newest slot of the two has lasted
	LastTokens        []float64     `json:"last_tokens,omitempty"`
	LastRequests      []float64     `json:"last_requests,omitempty"`
}

// Hand returns all that the ledger knows. It must not lend afterwards.
func (l *Ledger) Hand(now time.Duration) *Handed {
	h := &Handed{From: l.from - now, Until: l.until - now, Heir: l.heir, Blank: l.blank, Nodes: map[string]HandedNode{}, Pools: map[string]HandedPool{}}
	for name, n := range l.nodes {
		to := HandedNode{Boot: n.boot, N: n.n, Holds: n.holds, Wants: n.wants}
		for _, g := range n.grants {
			to.Grants = append(to.Grants, HandedGrant{g.seq, g.until - now, g.shares})
		}
		h.Nodes[name] = to
	}
	for name, p := range l.pools {
		p.tokens.fill(now, p.tokens.perMinute)
		p.requests.fill(now, p.requests.perMinute)
		h.Pools[name] = HandedPool{Tokens: p.tokens.level, TokensPerMinute: p.tokens.perMinute, Requests: p.requests.level, RequestsPerMinute: p.requests.perMinute, After: p.requests.at - now,
			LastTokens: p.tokens.last.hand(now), LastRequests: p.requests.last.hand(now), Slot: now - p.requests.last.at}
	}
	return h
}

// Ledger goes on with what was handed over.
func (h *Handed) Ledger(now time.Duration) *Ledger {
	l := NewLedger(now, 0)
	l.from, l.until, l.heir, l.blank = now+h.From, now+h.Until, h.Heir, h.Blank
	for name, n := range h.Nodes {
		to := &holder{boot: n.Boot, n: n.N, holds: n.Holds, wants: maps.Clone(n.Wants)}
		for _, g := range n.Grants {
			to.grants = append(to.grants, grant{g.Seq, now + g.For, g.Shares})
		}
		l.nodes[name] = to
	}
	for name, p := range h.Pools {
		l.pools[name] = &pools{pool{p.Tokens, p.TokensPerMinute, now, handed(now-p.Slot, p.LastTokens)}, pool{p.Requests, p.RequestsPerMinute, now + max(p.After, 0), handed(now-p.Slot, p.LastRequests)}}
	}
	return l
}

// hand gives the ledger to the next owner, as often as it asks. Each owner has the epoch after the one before, so with any other
// epoch somebody else may have lent since.
func (l *lender) hand(_ context.Context, from string, body []byte) ([]byte, error) {
	var q Heir
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fault.New(fault.Invalid, opHand, from, "%w", err)
	}
	h := l.handHere(q.Epoch)
	if h == nil {
		return nil, fault.New(fault.NotFound, opHand, from, "this node was not the owner before epoch %d", q.Epoch)
	}
	return json.Marshal(h)
}

func (l *lender) handHere(epoch uint64) *Handed {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owner == nil || l.owner.Epoch()+1 != epoch {
		return nil
	}
	l.handed = true
	return l.ledger.Hand(l.mono())
}

// inherit has a ledger made for a new owner: that of the one before where a node has it, else one that waits until all leases before are over.
func (l *lender) inherit(ctx context.Context, o *cluster.Owner) {
	l.heirs.Lock() // the others that ask wait for it, too
	defer l.heirs.Unlock()
	l.mu.Lock()
	known := l.owner == o || l.owner != nil && l.owner.Epoch() > o.Epoch()
	l.mu.Unlock()
	if known {
		return
	}
	var h *Handed
	if !l.alone {
		if h = l.handHere(o.Epoch()); h == nil {
			h = l.askAll(ctx, o.Epoch())
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.mono()
	switch {
	case h != nil:
		l.ledger = h.Ledger(now)
	case l.alone:
		l.ledger = NewLedger(now, 0)
	default:
		l.ledger = NewLedger(now, lendAfter)
	}
	if l.caps = newCapLedger(now + lendAfter); l.alone {
		l.caps = newCapLedger(now)
	}
	l.owner, l.seq, l.handed = o, 0, false
}

// askAll asks the living nodes for the ledger before an epoch; nil where none has it.
func (l *lender) askAll(ctx context.Context, epoch uint64) *Handed {
	ctx, cancel := context.WithTimeout(ctx, handWithin)
	defer cancel()
	local := func() (*Handed, error) { return nil, nil } // only other nodes can have it
	for r := range cluster.AskAll(ctx, l.router, l.router.Alive(), opHand, Heir{epoch}, local) {
		if r.Err == nil && r.Value != nil {
			return r.Value
		}
	}
	return nil
}
