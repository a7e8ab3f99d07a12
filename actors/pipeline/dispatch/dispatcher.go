package dispatch

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"golang.org/x/time/rate"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/hedge"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/supervise"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	claimRetry       = 100 * time.Millisecond // a queue that could not answer is asked again after this
	claimRetryRemote = time.Second            // the same for a queue of another node, which may be gone
	remoteEvery      = time.Second            // while there is credit, owners elsewhere are asked what waits this often
)

// Tuning is what can change while a dispatcher runs. What engines have already stays as it is.
type Tuning struct {
	Window Window
	Fair   fair.Policy
	Rules  Rules
	Hedge  bool // works that are late may have a second run; see Options.Late
}

// Options of a dispatcher; all but AskRemote are needed.
type Options struct {
	Tuned      func() *Tuning                       // the one in force; who changes it sends Again. It must not block
	Claim      func(engine string) *taskactor.Claim // says for whom a claim is
	Quota      Quota                                // nil: none
	Estimate   func(*task.Work) (prompt, all int)   // tokens of a work: of its prompt, and with its answer, which its tenant is charged at first
	Resync     func()                               // makes all queues send Ready and all engines send Credit; must not block
	Parts      func() []Part                        // those that are in force; nil: none
	Arrived    func(*task.Work)                     // a work is here, before anything else is done with it; from any goroutine
	Late       func() ([]hedge.Late, int)           // runs that should have a second one, and how many may; nil: there are none
	LateRemote func(*task.Work) bool                // asks another node to run one, and tells whether it does: if one may have room. It must not block. nil: there are none
	AskRemote  func(models []string)                // asks the other nodes what waits of these, to answer by Ready; must not block. nil: there are none
	Now        func() time.Time
	Log        *slog.Logger

	// Affords returns how many of n tasks the daily and monthly caps of a tenant allow on an
	// engine. It may be nil.
	Affords func(tenant, engine string, price task.Price, n int) int
}

// Dispatcher is the actor between queues and engines of one node.
type Dispatcher struct {
	Options
	*Tuning

	hands hands            // not of this life alone
	slots map[string]*slot // by PID
	order []*slot          // round robin
	lanes map[fair.Lane]*lane
	turns *fair.Turns
	extra *rate.Limiter // claims for the sake of order
	parts parts
	out   map[*claimed]struct{} // asked and not answered
	timer *time.Timer           // wakes the actor by look; one at a time
	until time.Time
	asked time.Time // AskRemote was called
	late  time.Time // Late was called
}

// New returns the dispatcher's props.
func New(o Options) (*actor.Props, error) {
	if err := o.Tuned().Window.Validate(); err != nil {
		return nil, err
	}
	if o.Quota == nil {
		o.Quota = unlimited{}
	}
	next := lives(o)
	return actor.PropsFromProducer(supervise.Guard(func() actor.Actor { return next() }), actor.WithDispatcher(cluster.Dispatcher)), nil
}

// lives returns what makes the lives of one dispatcher.
func lives(o Options) func() *Dispatcher {
	h := hands{}
	return func() *Dispatcher {
		t := o.Tuned()
		return &Dispatcher{Options: o, Tuning: t, hands: h, slots: map[string]*slot{}, lanes: map[fair.Lane]*lane{}, turns: fair.New(t.Fair), extra: rate.NewLimiter(orderly, orderly), out: map[*claimed]struct{}{}}
	}
}

// Receive handles one message at a time.
func (b *Dispatcher) Receive(c actor.Context) {
	if t := b.Tuned(); t != b.Tuning {
		b.Tuning = t
		b.turns.SetPolicy(t.Fair)
	}
	switch m := c.Message().(type) {
	case *actor.Started:
		if b.Parts != nil {
			for _, p := range b.Parts() {
				b.parts.set(p)
			}
		}
		for _, owed := range b.hands {
			for who, o := range owed {
				b.turns.Charge(who.Tenant, float64(o.tokens))
			}
		}
		b.Resync() // all, again: a dispatcher that crashed knows nothing else
	case *Credit:
		s := b.slots[m.Engine.Id]
		if s == nil {
			s = &slot{sent: m.Taken, owed: b.hands.of(m.Engine.Id)}
			b.slots[m.Engine.Id] = s
			b.order = append(b.order, s)
		}
		s.Credit = *m
		s.Spent = nil
		b.spent(s.owed, m.Spent)
	case *Gone:
		b.gone(m)
		if c.Sender() != nil {
			c.Respond(&Forgotten{})
		}
	case *Part:
		b.parts.set(*m)
	case *Ready:
		b.ready(m)
	case *Closed:
		for x := range b.out { // its tasks may never answer
			if x.hint.queue == m.Queue {
				b.settle(x, nil)
				x.over = true
			}
		}
		for _, l := range b.lanes {
			for _, h := range slices.Clone(l.hints) {
				if h.queue == m.Queue {
					b.drop(h)
				}
			}
		}
	case *claimed:
		if m.of != b {
			return // the life that asked gave them back
		}
		b.claimed(m)
	case look:
		b.until = time.Time{}
	case Again:
		b.waiting()
	case *Visit:
		b.visit(c, m.Work)
	case *Ended:
		b.spent(b.hands[m.Engine.Id], m.Spent)
	case *actor.Stopping, *actor.Restarting:
		b.stop()
		return
	default:
		return
	}
	b.pump(c)
}

// stop gives back all that was claimed and not sent: nobody else knows of it.
func (b *Dispatcher) stop() {
	if b.timer != nil {
		b.timer.Stop()
	}
	const reason = "the dispatcher stopped"
	for _, s := range b.order {
		giveBack(s.works, reason)
		b.unspent(s.works)
		s.works, s.tokens = nil, nil
	}
	for x := range b.out {
		b.quotaOf(x.hint.lane.Queue).Return(x.hint.lane.Tenant, x.hint.lane.Priority, x.asked)
		if !x.state.CompareAndSwap(claimOut, claimAbandoned) {
			giveBack(x.works, reason)
		}
	}
}

func giveBack(works []*task.Work, reason string) {
	for _, w := range works {
		w.GiveBack(reason)
	}
}

// gone forgets an engine. What was claimed for it and not sent goes back; what it had runs on, and counts until it has ended, or runs into its lease.
func (b *Dispatcher) gone(m *Gone) {
	pid := m.Engine.Id
	if s := b.slots[pid]; s != nil { // else it never offered anything, or said so before
		giveBack(s.works, "engine "+s.Name+" stopped")
		b.unspent(s.works)
		s.works, s.tokens = nil, nil
		delete(b.slots, pid)
		b.order = slices.DeleteFunc(b.order, func(x *slot) bool { return x == s })
	}
	if m.Drains {
		return
	}
	for who, o := range b.hands[pid] {
		b.turns.Spent(who.Tenant, float64(o.tokens), float64(o.tokens))
		b.quota(who.Flow).Return(who.Tenant, who.Priority, o.works)
	}
	delete(b.hands, pid)
}

// unspent takes back what was charged for works that never went to an engine.
func (b *Dispatcher) unspent(works []*task.Work) {
	for _, w := range works {
		who := WhoseIs(w)
		b.turns.Spent(who.Tenant, float64(w.Cost), 0)
		b.quota(who.Flow).Return(who.Tenant, who.Priority, 1)
		b.quota(who.Flow).Spend(who.Tenant, who.Priority, -w.Cost)
	}
}

// spent sets right what tenants were charged for works that left an engine.
func (b *Dispatcher) spent(owed map[Whose]owing, ended []Spent) {
	for _, e := range ended {
		o := owed[e.Whose]
		works, charged := min(e.Works, o.works), min(e.Charged, o.tokens) // what came as its engine crashed was let go with that
		if o = (owing{o.works - works, o.tokens - charged}); o.works > 0 {
			owed[e.Whose] = o
		} else {
			delete(owed, e.Whose)
		}
		b.turns.Spent(e.Tenant, float64(charged), float64(e.Used))
		b.quota(e.Flow).Return(e.Tenant, e.Priority, works)
		b.quota(e.Flow).Spend(e.Tenant, e.Priority, e.Used-e.Charged)
	}
}

// settle ends a claim: works is what it brought. It returns the tokens of their prompts.
func (b *Dispatcher) settle(m *claimed, works []*task.Work) (prompts []int) {
	m.slot.coming -= m.asked
	delete(b.out, m)
	var got []int
	prompts = make([]int, len(works))
	l := m.hint.lane.Lane
	b.quotaOf(l.Queue).Return(l.Tenant, l.Priority, m.asked)
	for i, w := range works { // of an older program's queues, some may be another's
		prompts[i], w.Cost = b.Estimate(w)
		who := WhoseIs(w)
		b.quota(who.Flow).Take(who.Tenant, who.Priority, 1)
		b.quota(who.Flow).Spend(who.Tenant, who.Priority, w.Cost)
		if who.Tenant == l.Tenant {
			got = append(got, w.Cost)
		} else {
			b.turns.Charge(who.Tenant, float64(w.Cost))
		}
	}
	b.turns.Settle(l, m.asked, m.each, got)
	return prompts
}

// claimed takes over what a queue gave, maybe less than was asked.
func (b *Dispatcher) claimed(m *claimed) {
	now, h := b.Now(), m.hint
	switch {
	case m.over:
		giveBack(m.works, "the shard moved")
	case b.slots[m.slot.Engine.Id] != m.slot: // nobody is there to take them
		b.settle(m, nil)
		giveBack(m.works, "engine "+m.slot.Name+" stopped")
	default:
		m.slot.tokens = append(m.slot.tokens, b.settle(m, m.works)...)
		if len(m.slot.works) == 0 {
			m.slot.oldest = now
		}
		for _, w := range m.works {
			m.slot.works = append(m.slot.works, w)
			if b.Rules.Prefix {
				affinity := taskactor.AffinityOf(&w.Record) // reads the prompt: once
				w.Begins = affinity.Marks[0]
				m.slot.cache.Add(affinity, m.slot.Keeps)
			}
		}
	}
	if errors.Is(m.err, taskactor.ErrOthers) {
		h.rest(m.slot, now.Add(claimRetry))
		m.err = nil
	}
	if m.err != nil {
		b.Log.Log(context.Background(), levelOf(m.err, h.queue.Local()), "claim failed", "shard", h.queue.Shard(), "model", h.name.Model, "err", m.err)
	}
	if h.gone {
		return
	}
	h.asked = false
	switch at, ok := h.queue.Next(h.name); {
	case m.err != nil && !h.queue.Local():
		h.at = now.Add(claimRetryRemote)
	case m.err != nil:
		h.at = now.Add(claimRetry)
	case len(m.works) == m.asked || h.count != m.seen: // there may be more
	case ok && at.After(now):
		h.at = at
	case ok: // something is visible that was not when it was asked
	default:
		b.drop(h)
	}
}

// levelOf is how loud a failed claim is: shards move, and nodes go.
func levelOf(err error, near bool) slog.Level {
	switch fault.KindOf(err) {
	case fault.Fenced:
		return slog.LevelDebug
	case fault.Unavailable, fault.Timeout:
		if !near {
			return slog.LevelDebug
		}
	}
	return slog.LevelWarn
}

// pump claims with all free credit and sends what is ripe.
func (b *Dispatcher) pump(c actor.Context) {
	now := b.Now()
	next := time.Time{} // when to look again
	soon := func(t time.Time) {
		if next.IsZero() || t.Before(next) {
			next = t
		}
	}
	b.askRemote(now, soon)
	if len(b.order) > 1 {
		b.order = append(b.order[1:], b.order[0]) // another one begins each time
	}
	for _, held := range []bool{true, false} { // those that are held to a part begin: they would else get what the others leave
		for _, s := range b.order {
			if b.parts.hold(s.Name) == held {
				b.claim(c, s, now, soon)
			}
		}
	}
	for _, s := range b.order {
		b.send(c, s, now, soon)
	}
	b.hedge(c, now, soon)
	b.arm(c, next, now)
}

// askRemote asks the other nodes from time to time what waits there, while an engine has room: what they tell on their
// own may be lost.
func (b *Dispatcher) askRemote(now time.Time, soon func(time.Time)) {
	if b.AskRemote == nil {
		return
	}
	var models []string
	for _, s := range b.order {
		if s.free() > 0 {
			models = append(models, s.Models...)
		}
	}
	if len(models) == 0 {
		return
	}
	if next := b.asked.Add(remoteEvery); next.After(now) {
		soon(next)
		return
	}
	b.asked = now
	soon(now.Add(remoteEvery))
	slices.Sort(models)
	b.AskRemote(slices.Compact(models))
}

// send gives the engine what is ripe, in batches within both budgets.
func (b *Dispatcher) send(c actor.Context, s *slot, now time.Time, soon func(time.Time)) {
	for len(s.works) > 0 {
		l := Load{Count: len(s.works), Age: now.Sub(s.oldest), Coming: s.coming}
		for _, t := range s.tokens {
			l.Tokens += t
		}
		cause, wait := b.Window.Ripe(l)
		if cause == NotRipe {
			soon(now.Add(wait))
			return
		}
		n := b.Window.Cut(s.tokens)
		b.hand(c, s, s.works[:n], cause)
		s.works, s.tokens = s.works[n:], s.tokens[n:]
		if len(s.works) == 0 {
			s.works, s.tokens = nil, nil
		}
	}
}

// hand sends works to an engine.
func (b *Dispatcher) hand(c actor.Context, s *slot, works []*task.Work, cause Cause) {
	queues := map[string]int{} // while an engine is held to a part
	for _, w := range works {
		o := s.owed[WhoseIs(w)]
		s.owed[WhoseIs(w)] = owing{o.works + 1, o.tokens + w.Cost}
		if len(b.parts) > 0 {
			queues[queueOf(w)]++
		}
	}
	if b.Rules.Prefix {
		works = grouped(works)
	} else {
		works = slices.Clone(works)
	}
	c.Send(s.Engine, &Batch{Works: works, Cause: cause})
	s.sent += uint64(len(works))
	for queue, n := range queues {
		b.parts.gave(s.Name, n, b.takes(queue))
	}
}

// arm sets the one timer to the earliest moment at which time alone changes
// something.
func (b *Dispatcher) arm(c actor.Context, next, now time.Time) {
	if next.IsZero() || !b.until.IsZero() && !next.Before(b.until) {
		return
	}
	if b.timer != nil {
		b.timer.Stop()
	}
	b.until = next
	self, root := c.Self(), c.ActorSystem().Root
	b.timer = time.AfterFunc(next.Sub(now), func() { root.Send(self, look{}) })
}
