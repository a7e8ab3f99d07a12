package quotaactor

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/usage"
)

const (
	capTokens    = 200_000
	capSlots     = 4   // of each node
	capAnswerMax = 500 // tokens
)

// capWorld is three nodes and a lender that exchange messages step by step.
type capWorld struct {
	now    time.Duration
	book   Book
	ledger *capLedger
	nodes  []*capNode
	boots  int
	stored int64 // tokens in the journal
}

type capNode struct {
	*Shares
	name, boot string
	running    int
	unstored   []func()
	asking     func() // grants the request that is under way
}

func (w *capWorld) start(name string) *capNode {
	w.boots++
	return &capNode{Shares: NewShares(func() time.Duration { return w.now }), name: name, boot: fmt.Sprint(w.boots)}
}

// ask reads the usage. The grant is a later step, so other nodes act in between.
func (w *capWorld) ask(n *capNode, r *rand.Rand) {
	q, asked, ledger := n.ask(n.name, n.boot), w.now, w.ledger
	count := capCount{ledger.snapshot(), map[string]usage.Totals{"acme": {Day: usage.Total{Tokens: w.stored}}}}
	if r.IntN(10) == 0 {
		count.totals = nil
	}
	n.asking = func() {
		if n.asking = nil; ledger != w.ledger {
			return
		}
		alive := map[string]string{}
		for _, other := range w.nodes {
			alive[other.name] = other.boot
		}
		a := Answer{Seq: 1, For: leaseFor, Book: &w.book, Ceilings: ledger.grant(w.now, q, w.book, count, alive)}
		if r.IntN(10) > 0 { // Otherwise the answer is lost.
			n.heard(asked, a)
		}
	}
}

func (w *capWorld) step(r *rand.Rand, faults bool) {
	w.now += 10 * time.Millisecond
	i := r.IntN(len(w.nodes))
	switch n, what := w.nodes[i], r.IntN(1000); {
	case what < 300:
		claimed := n.Reserve("acme", 5, n.Affords("acme", "e", task.Price{}, capSlots-n.running))
		n.running += claimed
	case what < 650 && n.running > 0:
		tokens := 1 + r.IntN(2)*(capAnswerMax-1)
		stored := n.Charge("acme", task.Charge{Tokens: task.Tokens{Output: tokens}})
		n.unstored = append(n.unstored, func() { w.stored += int64(tokens); stored() })
		n.Return("acme", 5, 1)
		n.running--
	case what < 650:
	case what < 700:
		for _, store := range n.unstored {
			store()
		}
		n.unstored = nil
	case what < 750 && n.asking != nil:
		n.asking()
	case what < 800 && n.asking == nil:
		w.ask(n, r)
	case what == 998 && faults:
		w.nodes[i] = w.start(n.name)
	case what == 999 && faults:
		w.ledger = newCapLedger(w.now + lendAfter)
	}
}

// TestACapHoldsWithLostMessagesAndCrashes checks the bound of docs/quotas.md with fixed seeds.
func TestACapHoldsWithLostMessagesAndCrashes(t *testing.T) {
	for seed := range uint64(10) {
		w := &capWorld{ledger: newCapLedger(0)}
		w.book = Book{Version: 1, Terms: map[string]quota.Terms{"acme": {Tenant: "acme", Hard: quota.Limits{TokensPerDay: capTokens}}}}
		w.nodes = []*capNode{w.start("a"), w.start("b"), w.start("c")}
		r := rand.New(rand.NewPCG(seed, 0))
		for step := range 30_000 {
			w.step(r, step < 15_000)
		}
		require.GreaterOrEqual(t, w.stored, int64(capTokens), "seed %d: the tenant can use its whole cap", seed)
		require.Less(t, w.stored, int64(capTokens+len(w.nodes)*capSlots*capAnswerMax), "seed %d", seed)
	}
}

func TestACapInMoneyNeedsAPriceInItsCurrency(t *testing.T) {
	s := NewShares(func() time.Duration { return 0 })
	book := Book{Version: 1, Terms: map[string]quota.Terms{"acme": {Tenant: "acme", Hard: quota.Limits{CostPerDay: "1 USD"}}}}
	s.heard(0, Answer{For: leaseFor, Book: &book})
	s.heard(0, Answer{For: leaseFor, Ceilings: map[string]Amount{"acme": {Cost: 1e9}}})
	require.Equal(t, 8, s.Affords("acme", "free", task.Price{Currency: "USD"}, 8))
	require.Equal(t, 8, s.Affords("other", "plain", task.Price{}, 8))
	require.Empty(t, s.ask("a", "1").Caps["acme"].Unpriced)
	for _, price := range []task.Price{{}, {Input: 1}, {Input: 1, Currency: "EUR"}} {
		require.Zero(t, s.Affords("acme", "wrong", price, 8))
	}
	require.Equal(t, "wrong", s.ask("a", "1").Caps["acme"].Unpriced)
}
