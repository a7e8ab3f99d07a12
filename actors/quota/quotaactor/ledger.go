package quotaactor

import (
	"math"
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// leaseFor is how long a share is good; a node asks each askEvery, so that one lost answer does no harm.
const (
	leaseFor = 5 * time.Second
	askEvery = time.Second
)

// Ask is what a node has in hand, has used, and would like.
type Ask struct {
	Node   string          `json:"node"`
	Boot   string          `json:"boot"`
	N      uint64          `json:"n"`                // grows with each question of the process: one that was overtaken says nothing
	Knows  uint64          `json:"knows,omitempty"`  // Version of the Book that it has
	Has    uint64          `json:"has,omitempty"`    // Seq of the newest answer that it goes by
	Leaves bool            `json:"leaves,omitempty"` // its process stops: nothing runs there, and it accepts nothing more
	Holds  bool            `json:"holds,omitempty"`  // it accepts no more requests than Want.Held until it has the answer; a node of the version before does not say
	Wants  map[string]Want `json:"wants,omitempty"`  // by account

	Caps map[string]CapReport `json:"caps,omitempty"` // by tenant
}

// Want is what a node says of one account.
type Want struct {
	Running      int     `json:"running,omitempty"`       // in hand
	More         bool    `json:"more,omitempty"`          // and something waits that an engine has room for
	Waits        bool    `json:"waits,omitempty"`         // and something waits for room at an engine
	Tokens       float64 `json:"tokens,omitempty"`        // spent since the process began
	MoreTokens   bool    `json:"more_tokens,omitempty"`   // something waits or runs
	Requests     float64 `json:"requests,omitempty"`      // admitted since the process began
	MoreRequests bool    `json:"more_requests,omitempty"` // somebody submits
	Missing      int     `json:"missing,omitempty"`       // requests of a submission that its share was too small for
	Held         float64 `json:"held,omitempty"`          // of Requests and what is left of its share, the part that it keeps until the answer; see Ask.Holds
	Queue        int     `json:"queue,omitempty"`         // tasks that it would like to admit
	Admitted     int     `json:"admitted,omitempty"`      // tasks that it has admitted and that may not be counted yet

	Bytes         int `json:"bytes,omitempty"`          // that it would like to admit
	AdmittedBytes int `json:"admitted_bytes,omitempty"` // as Admitted
}

// Share is what a node may have of one account until its lease ends.
type Share struct {
	Running  int     `json:"running,omitempty"`
	Tokens   float64 `json:"tokens,omitempty"`   // that it may have spent since its process began
	Requests float64 `json:"requests,omitempty"` // that it may have admitted since
	Queue    int     `json:"queue,omitempty"`    // tasks that it may admit, in place of what it had left
	Bytes    int     `json:"bytes,omitempty"`    // that it may admit, as Queue
	Later    Later   `json:"later,omitzero"`
	Rest     *Rest   `json:"rest,omitempty"`  // where the quota says reject; nil also of a node of the version before
	Early    bool    `json:"early,omitempty"` // only requests are lent yet
}

// Rest is what of the whole quota others have not used. A node that takes tasks in goes by it: were it to ask for a share of what they will need
// to run, it would keep that from who runs them.
type Rest struct {
	Running int     `json:"running,omitempty"`
	Tokens  float64 `json:"tokens,omitempty"` // that may be spent since the process of the node began
}

// Later is of what less is lent than was wanted although it is not used up: it is lent to others, nobody counted, or nobody asked.
type Later struct {
	Requests bool `json:"requests,omitempty"`
	Queue    bool `json:"queue,omitempty"`
	Bytes    bool `json:"bytes,omitempty"`
}

// Count is what a tenant has in the cluster.
type Count struct {
	Tasks int // that have not ended
	Bytes int // that are kept
}

// Answer is what a node is lent.
type Answer struct {
	Seq    uint64           `json:"seq"`
	For    time.Duration    `json:"for"` // from when it was asked for
	Shares map[string]Share `json:"shares,omitempty"`
	Book   *Book            `json:"book,omitempty"` // where the node knows an older one

	Ceilings map[string]Amount `json:"ceilings,omitempty"` // for CapReport.Used, by tenant
}

// Ledger is what is lent to whom. It is pure and belongs to one goroutine; times are of a clock that nobody sets.
type Ledger struct {
	from  time.Duration // nothing is lent before: shares of an owner before may still be good
	nodes map[string]*holder
	pools map[string]*pools // by account
	lines map[string]line   // by tenant
	heir  bool              // nothing was granted yet, and another may have lent before: what came in this minute may be spent
	blank bool              // another may have lent before, and what it lent is known only from the nodes that hold it
	told  bool              // all that are alive have said what they run
	until time.Duration     // who has not by then is not waited for
}

// tellWithin is how long a new ledger waits for living nodes to say what they run before it lends that: one that can reach everybody but who
// lends must not hold all up for ever.
const tellWithin = 20 * time.Second

// pools is what an account has to lend of what comes at a rate.
type pools struct{ tokens, requests pool }

// pool fills at a rate, up to what comes in a minute. What nodes say they spent is taken out, so it may be in debt: what a task
// takes is known when it is over.
type pool struct {
	level     float64
	perMinute int // 0: no limit, and nobody counts
	at        time.Duration
	last      recent // what nodes reported
}

// fill brings the pool up to now. A limit that is new begins with nothing used up. One that was another keeps what is: all of a smaller one may be,
// but it is no debt, as it was within what was allowed.
func (p *pool) fill(now time.Duration, perMinute int) {
	now = max(now, p.at) // a pool may begin to fill later
	if p.perMinute == 0 {
		p.level = float64(perMinute)
	} else {
		p.level = min(p.level+float64(p.perMinute)*(now-p.at).Minutes(), float64(p.perMinute))
		p.level = max(p.level+float64(perMinute-p.perMinute), min(p.level, 0))
	}
	p.perMinute, p.at = perMinute, now
}

// take takes out what was spent.
func (p *pool) take(n float64) {
	if p.perMinute > 0 {
		p.level -= n
	}
}

// spend is take of what a node reports.
func (p *pool) spend(now time.Duration, n float64) {
	p.take(n)
	if p.perMinute > 0 {
		p.last.add(now, n)
	}
}

// holder is a node. It may go by any of its grants: an answer can be lost, so those before the one that it is known to have count, too.
type holder struct {
	boot   string
	n      uint64
	wants  map[string]Want
	grants []grant
	holds  bool // see Ask.Holds
}

type grant struct {
	seq    uint64
	until  time.Duration
	shares map[string]Share
}

// grantsMax bounds the grants of one node that count: it asks one at a time, and most answers come.
const grantsMax = 16

func (h *holder) over(now time.Duration) bool {
	for _, g := range h.grants {
		if g.until > now {
			return false
		}
	}
	return true
}

// left is the most that the node may have beyond what it said: running tasks and bytes also past the lease.
func (h *holder) left(now time.Duration, name string) (most Share) {
	w := h.wants[name]
	most.Running, most.Queue, most.Bytes = w.Running, w.Admitted, w.AdmittedBytes
	for i, g := range h.grants {
		s := g.shares[name]
		if h.holds && i < len(h.grants)-1 { // it was lent before the newest question
			s.Requests = min(s.Requests, w.Held)
		}
		most.Requests = max(most.Requests, s.Requests-w.Requests) // also past the lease: what was accepted under it may not be reported yet
		most.Running = max(most.Running, s.Running)
		most.Bytes = max(most.Bytes, w.AdmittedBytes+s.Bytes) // what was let in under it may still be on its way to its shard
		if g.until > now {
			most.Tokens = max(most.Tokens, s.Tokens-w.Tokens)
			most.Queue = max(most.Queue, w.Admitted+s.Queue)
		}
	}
	return most
}

// NewLedger returns a ledger of somebody who begins to lend now; after says for how long others may still have shares.
func NewLedger(now, after time.Duration) *Ledger {
	return &Ledger{from: now + after, until: now + after + tellWithin, nodes: map[string]*holder{}, pools: map[string]*pools{}, lines: map[string]line{}, heir: after > 0, blank: after > 0}
}

// Grant decides what a node is lent, and remembers it under seq, which grows. alive is the nodes whose tasks are still theirs, by name with
// their boots; count is what tenants have, counted since the question came; nil where nobody counted.
func (l *Ledger) Grant(now time.Duration, seq uint64, ask Ask, terms map[string]quota.Terms, count map[string]Count, alive map[string]string) map[string]Share {
	for name, h := range l.nodes {
		if h.over(now) && alive[name] != h.boot {
			l.bury(h)
			delete(l.nodes, name)
		}
	}
	l.told = true
	for name, boot := range alive {
		if now >= l.until {
			break
		}
		if h := l.nodes[name]; name != ask.Node && (h == nil || h.boot != boot) {
			l.told = false
		}
	}
	me := &holder{boot: ask.Boot, n: ask.N, wants: map[string]Want{}, holds: ask.Holds}
	old := l.nodes[ask.Node]
	if old != nil && old.boot != ask.Boot {
		l.bury(old)
		delete(l.nodes, ask.Node)
		old = nil
	}
	if old != nil {
		if ask.N <= old.n {
			return map[string]Share{}
		}
		for _, g := range old.grants {
			if g.seq >= ask.Has { // also past its end: what was claimed under it since the question left is not in it
				me.grants = append(me.grants, g)
			}
		}
	}
	shares := map[string]Share{}
	accounts, lines := map[string]*pools{}, map[string]line{}
	for whose, t := range terms {
		order := l.lines[whose]
		if order == nil {
			order = line{}
		}
		order.come(now, ask.Node, works(&t, ask.Wants))
		lines[whose] = order
		fed := true
		for a, limits := range accountsOf(&t) {
			name := a.String()
			w, says := ask.Wants[name]
			if says { // else it does not know of the quota yet; what it spent before that is nobody's business
				me.wants[name] = w
			}
			p := l.pools[name]
			if p == nil {
				p = &pools{}
				if l.heir { // what comes in a minute may be used up
					p.tokens, p.requests = pool{perMinute: limits.TokensPerMinute, at: now}, pool{perMinute: limits.RequestsPerMinute, at: l.from}
				}
			}
			accounts[name] = p
			p.tokens.fill(now, limits.TokensPerMinute)
			p.requests.fill(now, limits.RequestsPerMinute)
			used := 0.0 // requests since the last question
			if old != nil {
				if before, ok := old.wants[name]; ok {
					used = w.Requests - before.Requests
					p.tokens.spend(now, w.Tokens-before.Tokens)
					p.requests.spend(now, used)
				}
			} else if l.blank && ask.Holds && now < l.from { // lent by the owner before, to nobody else, and not used
				p.requests.take(w.Requests - w.Held)
			}
			lent, later := w.Requests, false
			if limits.RequestsPerMinute > 0 && w.MoreRequests {
				n, more := l.requests(ask, name, int(used), p.requests, shared(alive, ask.Node))
				lent, later = w.Requests+float64(n), more || l.blank && now < l.from+time.Minute // the pool began empty, as nobody knows what is used up
			}
			if now >= l.from && len(me.grants) < grantsMax {
				s := l.share(now, ask.Node, name, w, limits, p, count[a.Tenant], count != nil, shared(alive, ask.Node))
				s.Requests, s.Later.Requests = lent, later
				if limits.Running > 0 {
					var part bool
					s.Running, part = l.running(now, ask.Node, name, w, limits.Running, order)
					fed = fed && part
				}
				if t.Over == quota.Reject {
					s.Rest = l.rest(ask.Node, name, w, limits, p)
				}
				shares[name] = s
			} else {
				fed = false
				if ask.Holds && limits.RequestsPerMinute > 0 && len(me.grants) < grantsMax {
					shares[name] = Share{Requests: lent, Later: Later{Requests: true}, Early: true}
				}
			}
		}
		order.got(now, ask.Node, fed)
	}
	l.pools, l.lines, l.heir = accounts, lines, false // those without a quota are forgotten
	if ask.Leaves {
		me.grants = nil
		l.nodes[ask.Node] = me
		return map[string]Share{}
	}
	me.grants = append(me.grants, grant{seq, now + leaseFor, shares})
	if len(me.grants) > grantsMax {
		me.grants = me.grants[:grantsMax] // the newest lends nothing
	}
	l.nodes[ask.Node] = me
	return shares
}

// bury charges what a node that is gone may have accepted since its last question.
func (l *Ledger) bury(h *holder) {
	for name, p := range l.pools {
		p.requests.take(h.left(0, name).Requests)
	}
}

// requests is how many requests a node may accept beyond those that it has reported, and whether more may be free soon although fewer are lent than it needs.
func (l *Ledger) requests(ask Ask, name string, used int, p pool, shared bool) (n int, later bool) {
	free, short := p.level, false
	for other, h := range l.nodes {
		if other != ask.Node {
			free -= h.left(0, name).Requests
			short = short || h.wants[name].Missing > 0
		}
	}
	missing := ask.Wants[name].Missing
	if !ask.Holds { // a node of the version before does not say it, and refuses what its share is too small for
		missing = max(int(free+1)/2, 1)
	}
	n = lend(int(math.Floor(free)), missing, used, p.perMinute, shared, short)
	return n, n < max(missing, 1) && p.level >= float64(max(missing, 1))
}

// steady is how many requests a node keeps for what comes within the next seconds, also while nobody lends; used is what came in the last one.
func steady(used, perMinute int) int { return max(8*used, perMinute/30) }

// lend is how many of the free requests one node gets. A node keeps little more than it uses, so that there is some left wherever a burst arrives, and little is lost with
// a node that crashes. used is since its last question; others tells that another node has too few.
func lend(free, missing, used, perMinute int, shared, others bool) int {
	if !shared {
		return max(free, 0)
	}
	n := max(steady(used, perMinute), 1)
	switch {
	case missing > 0:
		n = max(n, perMinute/10)
	case others:
		n = 2 * used
	}
	return max(min(free, max(missing, min(n, (free+1)/2))), 0)
}

// share is what a node may have of an account beside works in hand, see running, and requests.
func (l *Ledger) share(now time.Duration, node, name string, w Want, limits quota.Limits, p *pools, has Count, counted, shared bool) (s Share) {
	var others Share
	hungry := struct{ tokens, queue, bytes int }{1, 1, 1}
	for other, h := range l.nodes {
		if other == node {
			continue
		}
		left, v := h.left(now, name), h.wants[name]
		others.Tokens += left.Tokens
		others.Queue += left.Queue
		others.Bytes += left.Bytes
		if h.over(now) {
			continue
		}
		hungry.tokens += one(v.MoreTokens)
		hungry.queue += one(v.Queue > 0)
		hungry.bytes += one(v.Bytes > 0)
	}
	s.Tokens = w.Tokens
	if limits.TokensPerMinute > 0 && w.MoreTokens {
		s.Tokens += part(p.tokens.level, others.Tokens, hungry.tokens)
	}
	if limits.Queued > 0 && w.Queue > 0 && counted {
		room := limits.Queued - has.Tasks - w.Admitted - others.Queue
		s.Queue = max(min(room, (limits.Queued+hungry.queue-1)/hungry.queue, most(room, w.Queue, shared)), 0)
	}
	s.Later.Queue = later(s.Queue, w.Queue, limits.Queued-has.Tasks-w.Admitted, counted)
	bytes := int(limits.Bytes)
	if bytes > 0 && w.Bytes > 0 && counted && l.told {
		room := bytes - has.Bytes - w.AdmittedBytes - others.Bytes
		s.Bytes = max(min(room, max((bytes+hungry.bytes-1)/hungry.bytes, w.Bytes), most(room, w.Bytes, shared)), 0) // one file is let in whole, or not
	}
	s.Later.Bytes = later(s.Bytes, w.Bytes, bytes-has.Bytes-w.AdmittedBytes, counted)
	return s
}

// later tells whether less was lent than is wanted, or than one, although what is not used up, left, would do as far as is known.
func later(lent, wants, left int, counted bool) bool {
	wants = max(wants, 1)
	return lent < wants && !(counted && left < wants)
}

// shared tells whether another node may come and ask.
func shared(alive map[string]string, node string) bool {
	for name := range alive {
		if name != node {
			return true
		}
	}
	return false
}

// most is what of the room one node gets at once: where others may come, no more than half, or what it wants. All of it would have the
// next one refused until the first has asked twice.
func most(room, wants int, shared bool) int {
	if !shared {
		return room
	}
	return max((room+1)/2, wants)
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

// part is an even part of what is there, as far as others may not use it.
func part(level, others float64, hungry int) float64 {
	return max(min(level-others, max(level/float64(hungry), 1)), 0)
}
