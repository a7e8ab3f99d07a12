package quotaactor

import (
	"math"
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
)

// This file is the part of daily and monthly caps that each node has. capledger.go is the lender's.
//
// A node counts what the answers of its engines use. It starts tasks of a tenant only while this
// count is below the ceiling that it was lent.

// Amount is tokens and money. The money is in the currency of the tenant's caps.
type Amount struct {
	Tokens int64      `json:"tokens,omitempty"`
	Cost   task.Nanos `json:"cost,omitempty"`
}

// CapReport is what a node tells the lender about one tenant. The amounts count from the start of
// the node's process. Stored <= Used.
type CapReport struct {
	Used     Amount `json:"used,omitzero"`      // by answers of its engines
	Stored   Amount `json:"stored,omitzero"`    // of Used: in the journal, or lost for good
	Ceiling  Amount `json:"ceiling,omitzero"`   // what it holds; zero after the end of its lease
	Wants    bool   `json:"wants,omitempty"`    // tasks are waiting for its engines
	Unpriced string `json:"unpriced,omitempty"` // an engine that gets no tasks because of its price
}

const (
	capWantedFor = 5 * time.Second // A node asks for a ceiling this long after it needed one.

	firstEstimate = 4096 // tokens of an answer, until the tenant has had one on this node
	estimateDecay = 8    // The estimate rises at once, and falls by this fraction of the difference.
)

// capAccount is the state of one tenant's caps on a node.
type capAccount struct {
	tokens   bool   // The tenant has a cap in tokens.
	currency string // of its caps in money; empty without one

	used, stored, ceiling Amount
	answer                *task.Tokens // estimate for one answer; nil before the first

	wantedUntil   time.Duration
	unpriced      string
	unpricedUntil time.Duration
}

func (a *capAccount) active() bool { return a != nil && (a.tokens || a.currency != "") }

// Affords returns how many of n tasks the caps of a tenant allow on an engine now.
func (s *Shares) Affords(tenant, engine string, price task.Price, n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, now := s.caps[tenant], s.mono()
	if !a.active() {
		return n
	}
	if a.currency != "" && price.Currency != a.currency {
		a.unpriced, a.unpricedUntil = engine, now+capWantedFor
		return 0
	}
	if a.wantedUntil = now + capWantedFor; now >= s.until {
		return 0
	}
	return min(n, max(a.tasksLeft(price)-s.sum(account{Tenant: tenant}).running, 0))
}

// tasksLeft estimates how many answers reach the ceiling. Fewer and fewer tasks thus run at once as
// a cap comes near. The result is 0 at the ceiling, and at least 1 below it.
func (a *capAccount) tasksLeft(price task.Price) int {
	answer := task.Tokens{Prompt: firstEstimate / 2, Output: firstEstimate / 2}
	if a.answer != nil {
		answer = *a.answer
	}
	left := float64(math.MaxInt32)
	if a.tokens {
		left = min(left, float64(a.ceiling.Tokens-a.used.Tokens)/float64(max(answer.Prompt+answer.Output, 1)))
	}
	if a.currency != "" {
		left = min(left, float64(a.ceiling.Cost-a.used.Cost)/float64(max(task.NanosOf(price.Of(answer.Prompt, answer.Output)), 1)))
	}
	return int(math.Ceil(max(left, 0)))
}

// Charge counts what an answer used against the caps of its tenant. The caller calls stored when
// the answer is in the journal, or when it never will be.
func (s *Shares) Charge(tenant string, used task.Charge) (stored func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.caps[tenant]
	if !a.active() {
		return func() {}
	}
	amount := Amount{Tokens: int64(used.Prompt + used.Output)}
	if used.Cost.Currency == a.currency {
		amount.Cost = used.Cost.Nanos
	}
	a.used = a.used.plus(amount)
	if a.answer == nil {
		a.answer = new(used.Tokens)
	}
	a.answer.Prompt = max(used.Prompt, a.answer.Prompt-(a.answer.Prompt-used.Prompt)/estimateDecay)
	a.answer.Output = max(used.Output, a.answer.Output-(a.answer.Output-used.Output)/estimateDecay)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		a.stored = a.stored.plus(amount)
	}
}

// capReports returns the reports for the next request to the lender. The caller holds mu.
func (s *Shares) capReports(now time.Duration) map[string]CapReport {
	reports := map[string]CapReport{}
	for tenant, a := range s.caps {
		if !a.active() {
			continue
		}
		r := CapReport{Used: a.used, Stored: a.stored}
		if now < s.until {
			r.Ceiling = a.ceiling
		}
		r.Wants = !s.left && (now < a.wantedUntil || s.sum(account{Tenant: tenant}).running > 0)
		if now < a.unpricedUntil {
			r.Unpriced = a.unpriced
		}
		reports[tenant] = r
	}
	return reports
}

// heardCaps takes the ceilings and the caps of an answer. An account outlives its caps, because
// the lender relies on amounts that never decrease. The caller holds mu.
func (s *Shares) heardCaps(r Answer) {
	for tenant, a := range s.caps {
		if a.ceiling = r.Ceilings[tenant]; r.Book != nil {
			a.tokens, a.currency = false, ""
		}
	}
	if r.Book == nil {
		return
	}
	for tenant, terms := range r.Book.Terms {
		for _, c := range terms.Hard.Caps() {
			if s.caps[tenant] == nil {
				s.caps[tenant] = &capAccount{}
			}
			s.caps[tenant].add(c)
		}
	}
}

func (a *capAccount) add(c quota.Cap) {
	if c.Currency == "" {
		a.tokens = true
	} else {
		a.currency = c.Currency
	}
}

func (a Amount) plus(b Amount) Amount { return Amount{a.Tokens + b.Tokens, a.Cost.Plus(b.Cost)} }

// minus returns the difference, but nothing below 0.
func (a Amount) minus(b Amount) Amount {
	return Amount{max(a.Tokens-b.Tokens, 0), max(a.Cost-b.Cost, 0)}
}

func (a Amount) atLeast(b Amount) Amount { return a.plus(b.minus(a)) }

func (a Amount) atMost(b Amount) Amount { return a.minus(a.minus(b)) }
