package dispatch

import (
	"math"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
	"github.com/open-autoglm/autoglm/actors/pipeline/queue"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Queue is the waiting tasks of one shard: *queue.Queue where the shard is owned here, else a way to its
// owner. It is compared by identity.
type Queue interface {
	Shard() int
	// Local tells that a claim costs no message to another node.
	Local() bool
	// Claim takes up to n tasks of a queue. done gets what was claimed, maybe fewer, once, from any goroutine.
	Claim(name taskactor.QueueName, n int, c *taskactor.Claim, done func([]*task.Work, error))
	// Next says, as of the newest answer, when there is something to claim; ok is false when nothing waits.
	Next(name taskactor.QueueName) (at time.Time, ok bool)
	// Places says, as far as is known, by which times up to n tasks of a queue stand that can be claimed, the first ones first: see task.Record.Place.
	// more tells that there are others, or may be.
	Places(name taskactor.QueueName, n int) (places []time.Time, more bool)
}

// slot is one inference actor as the dispatcher sees it.
type slot struct {
	Credit
	sent   uint64 // works given to it; sent + coming + len(works) <= Granted
	coming int    // works asked of queues for it
	works  []*task.Work
	tokens []int             // estimates of works
	oldest time.Time         // when the first of works came
	cache  queue.PrefixCache // what it was given last
	owed   map[Whose]owing   // for works sent and not ended; of hands
}

type owing struct{ works, tokens int }

// hands is what tenants have at engines, by the engine's PID. All lives of a dispatcher have the same, as the quotas that it counts in outlive them, too; and it has what runs
// at an engine that takes nothing more.
type hands map[string]map[Whose]owing

func (h hands) of(engine string) map[Whose]owing {
	if h[engine] == nil {
		h[engine] = map[Whose]owing{}
	}
	return h[engine]
}

// Quota is what tenants may claim on this node; *quotaactor.Shares is one.
type Quota interface {
	// Room is how many works may be claimed now, at most n.
	Room(tenant string, priority, n int) int
	// Reserve takes room for up to n works, and says for how many; Return gives it back when they end, or were not there.
	Reserve(tenant string, priority, n int) int
	Return(tenant string, priority, n int)
	// Take is Reserve of what is here already.
	Take(tenant string, priority, n int)
	// Spend takes tokens; a negative number gives some back.
	Spend(tenant string, priority, tokens int)
	// Waits says that something waits, also while no engine has room for it.
	Waits(tenant string, priority int)
}

// unlimited is the Quota of who has none.
type unlimited struct{}

func (unlimited) Room(_ string, _, n int) int    { return n }
func (unlimited) Reserve(_ string, _, n int) int { return n }
func (unlimited) Return(string, int, int)        {}
func (unlimited) Take(string, int, int)          {}
func (unlimited) Spend(string, int, int)         {}
func (unlimited) Waits(string, int)              {}

// quota returns the Quota that applies to a work. A flow only waits for its subtasks, which would
// never start if the flow took their place in the quota.
func (b *Dispatcher) quota(flow bool) Quota {
	if flow {
		return unlimited{}
	}
	return b.Quota
}

func (b *Dispatcher) quotaOf(queue string) Quota { return b.quota(task.SplitQueue(queue).IsFlow()) }

// free is how many works the slot's engine has room for that nothing is asked for yet.
func (s *slot) free() int { return int(int64(s.Granted-s.sent)) - s.coming - len(s.works) }

func (s *slot) serves(queue string) bool {
	return task.Serves(s.Models, queue)
}

// claim asks for all of the slot's free credit: up to the part that its engine is held to, and what none of the others serves beyond that.
func (b *Dispatcher) claim(c actor.Context, s *slot, now time.Time, soon func(time.Time)) {
	part := b.parts.room(s.Name, b.coming, b.offers)
	b.claimOf(c, s, now, soon, min(s.free(), part), func(string) bool { return true })
	if part < math.MaxInt {
		b.claimOf(c, s, now, soon, s.free(), func(queue string) bool { return b.parts.room(s.Name, b.coming, b.takes(queue)) == math.MaxInt })
	}
}

// claimOf asks the shards that have something of some queues: whose turn it is says package fair, and which shards give what a lane gets, divide.
func (b *Dispatcher) claimOf(c actor.Context, s *slot, now time.Time, soon func(time.Time), free int, of func(queue string) bool) {
	if free <= 0 {
		return
	}
	due := map[fair.Lane][]*hint{}
	for key, l := range b.lanes {
		if !s.serves(key.Queue) || !of(key.Queue) {
			continue
		}
		for _, h := range l.hints {
			if !h.asked && h.at.After(now) {
				soon(h.at)
			}
		}
		asks := slices.DeleteFunc(l.due(now), func(h *hint) bool {
			until, rests := h.resting(s, now)
			if rests {
				soon(until)
			}
			return rests
		})
		if len(asks) > 0 {
			due[key] = asks
			b.turns.Open(key, now)
		}
	}
	if len(due) == 0 {
		return
	}
	room := func(l fair.Lane) int {
		n := min(len(due[l])*claimMax, free-s.Held[l.Tenant])
		if n <= 0 {
			return 0
		}
		return b.affords(s, l.Tenant, l.Queue, b.quotaOf(l.Queue).Room(l.Tenant, l.Priority, n))
	}
	for _, g := range b.turns.Plan(now, free, room) {
		n := b.affords(s, g.Lane.Tenant, g.Lane.Queue, g.N) // two lanes may share a quota
		n = b.quotaOf(g.Lane.Queue).Reserve(g.Lane.Tenant, g.Lane.Priority, n)
		b.turns.Settle(g.Lane, g.N-n, g.Each, nil)
		if g.N = n; n > 0 {
			b.ask(c, s, g, due[g.Lane], now)
		}
	}
}

// affords returns how many of n tasks of a queue the caps of their tenant allow on an engine. Tools
// use no tokens, so caps do not apply to them.
func (b *Dispatcher) affords(s *slot, tenant, queue string, n int) int {
	if b.Affords == nil || task.SplitQueue(queue).Endpoint == task.EndpointTool {
		return n
	}
	return b.Affords(tenant, s.Name, s.Price, n)
}

// coming is how many works an engine is about to be given.
func (b *Dispatcher) coming(engine string) (n int) {
	for _, s := range b.order {
		if s.Name == engine {
			n += s.coming + len(s.works)
		}
	}
	return n
}

// offers tells whether an engine takes anything: one that is down, or keeps failing, took its credit back.
func (b *Dispatcher) offers(engine string) bool {
	return slices.ContainsFunc(b.order, func(s *slot) bool { return s.Name == engine && len(s.Models) > 0 })
}

// takes tells which engines take what is in a queue.
func (b *Dispatcher) takes(queue string) func(engine string) bool {
	return func(engine string) bool {
		return slices.ContainsFunc(b.order, func(s *slot) bool { return s.Name == engine && s.serves(queue) })
	}
}

// waiting tells the quotas of what waits, engines being busy: a share comes with the next answer, and should be here when one has room.
func (b *Dispatcher) waiting() {
	now := b.Now()
	for key, l := range b.lanes {
		due := slices.ContainsFunc(l.hints, func(h *hint) bool { return !h.asked && !h.at.After(now) })
		if due && slices.ContainsFunc(b.order, func(s *slot) bool { return s.serves(key.Queue) }) {
			b.quotaOf(key.Queue).Waits(key.Tenant, key.Priority)
		}
	}
}

// prefers is what goes well with what the slot's engine was given last.
func (b *Dispatcher) prefers(s *slot) taskactor.Preference {
	t := taskactor.Preference{Alike: b.Rules.Prefix, Length: b.Rules.Length}
	if b.Rules.Prefix {
		t.Warm = s.cache.Warm()
	}
	return t
}

// ask asks shards of a lane for what it was granted.
func (b *Dispatcher) ask(c actor.Context, s *slot, g fair.Grant, asks []*hint, now time.Time) {
	self, root := c.Self(), c.ActorSystem().Root
	stands := make([]*stand, len(asks))
	for i, h := range asks {
		stands[i] = &stand{hint: h}
		stands[i].places, stands[i].more = h.queue.Places(h.name, min(g.N, claimMax))
	}
	spare := int(b.extra.TokensAt(now))
	if b.Rules.Length {
		spare = 0 // one shard's tasks are chosen by their length, those of several are not
	}
	claims := divide(stands, g.N, spare, now)
	b.extra.AllowN(now, max(claims-least(g.N), 0))
	for _, x := range stands {
		h, n := x.hint, x.n
		if n == 0 {
			h.passed++
			continue
		}
		s.coming += n
		h.asked, h.passed = true, 0
		m := &claimed{of: b, slot: s, hint: h, asked: n, each: g.Each, seen: h.count}
		b.out[m] = struct{}{}
		claim := b.Claim(s.Name)
		claim.Prefer = b.prefers(s)
		h.queue.Claim(h.name, n, claim, func(ws []*task.Work, err error) {
			for _, w := range ws {
				b.Arrived(w)
			}
			m.works, m.err = ws, err
			if !m.state.CompareAndSwap(claimOut, claimAnswered) {
				giveBack(ws, "the dispatcher stopped")
				return
			}
			root.Send(self, m)
		})
	}
}
