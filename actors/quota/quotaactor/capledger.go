package quotaactor

import (
	"maps"
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/usage"
)

// capLedger lends parts of daily and monthly caps to nodes. For each cap it keeps this true:
//
//	stored usage + the sum over all nodes of (ceiling - what the node has stored) <= cap
//
// The stored usage is read from the shards for each request, so a new ledger needs nothing from the
// previous one. A capLedger has no clock and belongs to one goroutine.
type capLedger struct {
	from    time.Duration // Before this time, nodes may hold ceilings of an earlier ledger.
	holders capHolders
}

// process is one run of a node's program.
type process struct{ node, boot string }

// capHolders has the newest request of each process. Entries are replaced, never changed.
type capHolders map[process]capHolder

type capHolder struct {
	n        uint64 // Ask.N
	until    time.Duration
	reports  map[string]CapReport
	ceilings map[string]Amount // The answer with them may have been lost.
}

// capCount is the stored usage of tenants, and the holders as they were before it was read. Only
// what these holders had reported as stored is certainly a part of the usage.
type capCount struct {
	before capHolders
	totals map[string]usage.Totals // nil if the usage could not be read
}

func newCapLedger(from time.Duration) *capLedger {
	return &capLedger{from: from, holders: capHolders{}}
}

// snapshot returns capCount.before.
func (l *capLedger) snapshot() capHolders { return maps.Clone(l.holders) }

// grant returns the ceilings of a node by tenant, and remembers them. alive has the boots of the
// living nodes by their names.
func (l *capLedger) grant(now time.Duration, ask Ask, book Book, count capCount, alive map[string]string) map[string]Amount {
	me := process{ask.Node, ask.Boot}
	if old, known := l.holders[me]; known && ask.N <= old.n {
		return nil
	}
	maps.DeleteFunc(l.holders, func(p process, h capHolder) bool { return now >= h.until && alive[p.node] != p.boot })
	holder := capHolder{n: ask.N, until: now + leaseFor, reports: ask.Caps, ceilings: map[string]Amount{}}
	l.holders[me] = holder
	lends := count.totals != nil && now >= l.from && (now >= l.from+tellWithin || l.knowsAll(alive))
	for tenant, r := range ask.Caps {
		switch {
		case !r.Wants || ask.Knows != book.Version: // The node's amounts may be for other caps.
		case lends:
			free, askers := l.free(now, me, tenant, book.Terms[tenant].Hard.Caps(), count)
			if shared(alive, ask.Node) {
				askers = max(askers, 2) // Another node may need a part soon.
			}
			part := Amount{(free.Tokens + askers - 1) / askers, (free.Cost + task.Nanos(askers) - 1) / task.Nanos(askers)}
			holder.ceilings[tenant] = r.Used.plus(part)
		default:
			holder.ceilings[tenant] = r.Ceiling // It is counted already, so the node may keep it.
		}
	}
	return holder.ceilings
}

// knowsAll tells whether each living node has reported what it holds.
func (l *capLedger) knowsAll(alive map[string]string) bool {
	for node, boot := range alive {
		if _, known := l.holders[process{node, boot}]; !known {
			return false
		}
	}
	return true
}

// free returns what is neither used nor lent to other processes, and how many want some of it.
func (l *capLedger) free(now time.Duration, me process, tenant string, caps []quota.Cap, count capCount) (free Amount, askers int64) {
	free = unused(caps, count.totals[tenant])
	for p, h := range l.holders {
		r := h.reports[tenant]
		most, stored := r.Used, r.Stored
		if p != me {
			most = most.atLeast(r.Ceiling).atLeast(h.ceilings[tenant])
			stored = stored.atMost(count.before[p].reports[tenant].Stored)
		}
		free = free.minus(most.minus(stored))
		if r.Wants && now < h.until {
			askers++
		}
	}
	return free, askers
}

// unpriced returns a node and engine that gets no tasks of a tenant because of its price, or "".
func (l *capLedger) unpriced(now time.Duration, tenant string) (first string) {
	for p, h := range l.holders {
		engine := h.reports[tenant].Unpriced
		if name := p.node + "/" + engine; engine != "" && now < h.until && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// unused returns the smallest rest of the caps in tokens, and of those in money.
func unused(caps []quota.Cap, totals usage.Totals) (rest Amount) {
	var tokens, money bool
	for _, c := range caps {
		left := max(c.Amount-usedOf(c, totals), 0)
		switch {
		case c.Currency == "" && (!tokens || left < rest.Tokens):
			rest.Tokens, tokens = left, true
		case c.Currency != "" && (!money || task.Nanos(left) < rest.Cost):
			rest.Cost, money = task.Nanos(left), true
		}
	}
	return rest
}

func usedOf(c quota.Cap, totals usage.Totals) int64 {
	total := totals.Day
	if c.Monthly {
		total = totals.Month
	}
	if c.Currency == "" {
		return total.Tokens
	}
	return int64(total.Costs.In(c.Currency))
}
