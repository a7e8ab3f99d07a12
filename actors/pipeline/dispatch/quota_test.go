package dispatch

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// till is a Quota of running works alone.
type till struct {
	unlimited
	limit, running int
	waits          int
}

func (q *till) Room(_ string, _, n int) int { return max(min(n, q.limit-q.running), 0) }
func (q *till) Reserve(_ string, _, n int) int {
	n = q.Room("", 0, n)
	q.running += n
	return n
}
func (q *till) Return(_ string, _, n int) { q.running -= n }
func (q *till) Take(_ string, _, n int)   { q.running += n }
func (q *till) Waits(string, int)         { q.waits++ }

// box is a mailbox that the test empties.
type box struct{ messages []any }

func (x *box) SendUserMessage(_ *actor.PID, m any)   { x.messages = append(x.messages, m) }
func (x *box) SendSystemMessage(_ *actor.PID, _ any) {}
func (x *box) Stop(*actor.PID)                       {}

func (x *box) next() (m any, from *actor.PID) {
	if len(x.messages) == 0 {
		return nil, nil
	}
	_, m, from = actor.UnwrapEnvelope(x.messages[0])
	x.messages = x.messages[1:]
	return m, from
}

// turn is what a Dispatcher needs of the context of one message.
type turn struct {
	actor.Context
	sys          *actor.ActorSystem
	self, sender *actor.PID
	message      any
}

func (c turn) ActorSystem() *actor.ActorSystem { return c.sys }
func (c turn) Self() *actor.PID                { return c.self }
func (c turn) Sender() *actor.PID              { return c.sender }
func (c turn) Message() any                    { return c.message }
func (c turn) Send(to *actor.PID, m any)       { c.sys.Root.Send(to, m) }
func (c turn) Respond(m any)                   { c.sys.Root.Send(c.sender, m) }

// pile is a Queue that answers when the test says so.
type pile struct {
	shelf
	held   *task.Held
	left   int
	made   int
	claims []func()
}

func (p *pile) Next(taskactor.QueueName) (time.Time, bool) { return time.Time{}, p.left > 0 }

func (p *pile) Claim(_ taskactor.QueueName, n int, _ *taskactor.Claim, done func([]*task.Work, error)) {
	p.claims = append(p.claims, func() {
		works := make([]*task.Work, min(n, p.left))
		for i := range works {
			p.made++
			works[i] = &task.Work{ID: fmt.Sprint("/acme/", p.made), Attempt: 1, Left: time.Hour, Record: task.Record{Spec: &task.Spec{}}}
			works[i].Visit(p.held, func(_ task.Answer, err error) {
				if err != nil {
					p.left++ // it waits again
				}
			})
		}
		p.left -= len(works)
		done(works, nil)
	})
}

// machine is an inference actor, as package engine has it.
type machine struct {
	*box
	pid               *actor.PID
	received, granted uint64
	works             []*task.Work
	spent             int
	retired, gone     bool
	blind             bool // it does not know its models yet
}

func acmes(model string, priority int) taskactor.QueueName {
	return taskactor.QueueName{Model: task.QueueOf(task.Lot{Model: model, Endpoint: task.EndpointChat, Tenant: "acme"}), Priority: priority}
}

// plant is a dispatcher with engines whose every message is delivered by the test.
type plant struct {
	sys        *actor.ActorSystem
	quota      *till
	pile       *pile
	mail       *box
	pid        *actor.PID
	life       func() *Dispatcher
	dispatcher *Dispatcher
	machines   []*machine
}

const machineSlots = 3

func newPlant(limit, works int) *plant {
	p := &plant{sys: actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) })),
		quota: &till{limit: limit}, mail: &box{}}
	p.pile = &pile{held: task.NewHeld(func() time.Duration { return 0 }), left: works}
	p.pid, _ = p.sys.ProcessRegistry.Add(p.mail, "dispatcher")
	now := time.Now()
	p.life = lives(Options{Tuned: fixed(Tuning{Window: Window{SizeMax: 2, TokensMax: 1 << 20}}), Quota: p.quota, Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler),
		Claim: func(string) *taskactor.Claim { return &taskactor.Claim{} }, Estimate: func(*task.Work) (int, int) { return 1, 2 }, Arrived: func(*task.Work) {},
		Resync: func() {
			p.sys.Root.Send(p.pid, &Ready{Queue: p.pile, Name: acmes("m", 5)})
			for _, m := range p.machines {
				if !m.gone {
					p.sys.Root.Send(m.pid, "resync")
				}
			}
		}})
	p.restart()
	return p
}

func (p *plant) receive(m any, from *actor.PID) {
	p.dispatcher.Receive(turn{sys: p.sys, self: p.pid, sender: from, message: m})
}

func (p *plant) restart() {
	if p.dispatcher != nil {
		p.receive(&actor.Restarting{}, nil)
	}
	p.dispatcher = p.life()
	p.receive(&actor.Started{}, nil)
}

func (p *plant) add() {
	m := &machine{box: &box{}}
	m.pid, _ = p.sys.ProcessRegistry.Add(m.box, fmt.Sprint("engine", len(p.machines)))
	p.machines = append(p.machines, m)
	p.pump(m)
}

// handle lets an engine take one message.
func (p *plant) handle(m *machine) {
	if m.gone {
		return
	}
	switch x, _ := m.next(); x := x.(type) {
	case *Batch:
		m.received += uint64(len(x.Works))
		if !m.retired && !m.blind {
			m.works = append(m.works, x.Works...)
			break
		}
		for _, w := range x.Works {
			w.GiveBack("it takes none")
			m.spent++
		}
	case string:
		if m.granted = 0; m.retired {
			p.bye(m)
		}
	case *Forgotten:
	case nil:
		return
	}
	p.pump(m)
}

func (p *plant) bye(m *machine) {
	m.retired = true
	p.sys.Root.RequestWithCustomSender(p.pid, &Gone{Engine: m.pid, Drains: true}, m.pid)
}

func (p *plant) pump(m *machine) {
	var spent []Spent
	if m.spent > 0 {
		spent = []Spent{{Whose: Whose{Tenant: "acme", Priority: 5}, Works: m.spent, Charged: 2 * m.spent, Used: 2 * m.spent}}
	}
	g := m.received + uint64(max(machineSlots-len(m.works), 0))
	switch {
	case (m.retired || m.blind) && m.spent > 0:
		p.sys.Root.Send(p.pid, &Ended{Engine: m.pid, Spent: spent})
	case !m.retired && !m.blind && (g > m.granted || m.spent > 0):
		m.granted = max(g, m.granted)
		p.sys.Root.Send(p.pid, &Credit{Engine: m.pid, Name: m.pid.Id, Models: []string{"m"}, Granted: m.granted, Taken: m.received, Slots: machineSlots, Spent: spent})
	}
	m.spent = 0
}

// end lets a work of an engine end.
func (p *plant) end(m *machine) {
	if len(m.works) > 0 {
		w := m.works[0]
		m.works = m.works[1:]
		w.Tell(task.Answer{}, nil)
		w.Release()
		m.spent++
		p.pump(m)
	}
}

// crash ends an engine with what it has, or one of its lives: the next one gives back what was on its way to that, as it has not found out its models.
func (p *plant) crash(m *machine, forGood bool) {
	if m.gone {
		return
	}
	m.gone, m.blind, m.received, m.granted, m.spent = forGood, true, 0, 0, 0
	for _, w := range m.works {
		w.GiveBack("it crashed")
	}
	m.works = nil
	p.sys.Root.Send(p.pid, &Gone{Engine: m.pid})
	if m.retired && !m.gone {
		p.bye(m)
	}
}

func (p *plant) answer() {
	if len(p.pile.claims) > 0 {
		done := p.pile.claims[0]
		p.pile.claims = p.pile.claims[1:]
		done()
	}
}

// round lets everybody take a message.
func (p *plant) round() {
	p.answer()
	if m, from := p.mail.next(); m != nil {
		p.receive(m, from)
	}
	for _, m := range p.machines {
		p.handle(m)
		if m.blind && !m.gone && len(m.messages) == 0 && len(p.mail.messages) == 0 { // that takes longer
			m.blind = false
			p.pump(m)
		}
	}
}

func (p *plant) running() (n int) {
	for _, m := range p.machines {
		n += len(m.works)
	}
	return n
}

// TestWhatRunsCounts: whatever becomes of engines and of the dispatcher, a tenant never has more running than its quota, and no room of it is lost.
func TestWhatRunsCounts(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		limit := rapid.IntRange(1, 6).Draw(rt, "limit")
		p := newPlant(limit, 60)
		p.add()
		one := func(rt *rapid.T) *machine {
			return p.machines[rapid.IntRange(max(len(p.machines)-3, 0), len(p.machines)-1).Draw(rt, "engine")]
		}
		rt.Repeat(map[string]func(*rapid.T){
			"": func(rt *rapid.T) { require.LessOrEqual(rt, p.running(), limit) },
			"deliver": func(*rapid.T) {
				if m, from := p.mail.next(); m != nil {
					p.receive(m, from)
				}
			},
			"handle": func(rt *rapid.T) { p.handle(one(rt)) },
			"answer": func(*rapid.T) { p.answer() },
			"end":    func(rt *rapid.T) { p.end(one(rt)) },
			"all": func(rt *rapid.T) {
				for range rapid.IntRange(1, 20).Draw(rt, "rounds") {
					p.round()
				}
			},
			"swap": func(rt *rapid.T) {
				p.add()
				if m := one(rt); !m.retired && !m.gone {
					p.bye(m)
				}
			},
			"crash":   func(rt *rapid.T) { p.crash(one(rt), rapid.Bool().Draw(rt, "for good")) },
			"restart": func(*rapid.T) { p.restart() },
		})
		p.add()
		for range 2000 {
			p.round()
			for _, m := range p.machines {
				p.end(m)
			}
			require.LessOrEqual(rt, p.running(), limit)
			if p.pile.left > 0 && len(p.mail.messages) == 0 { // as a shard does when a task comes back
				p.sys.Root.Send(p.pid, &Ready{Queue: p.pile, Name: acmes("m", 5)})
			}
		}
		require.Zero(rt, p.pile.left, "all have run")
		require.Zero(rt, p.quota.running, "all room is back")
	})
}

// TestWhatWaitsForABusyEngineIsToldOf: a share that comes once the engine has room is too late, as another tenant's task took that.
func TestWhatWaitsForABusyEngineIsToldOf(t *testing.T) {
	p := newPlant(machineSlots, 60)
	p.add()
	m := p.machines[0]
	for len(m.works) < machineSlots {
		p.round()
	}
	p.receive(&Ready{Queue: p.pile, Name: acmes("m", 3)}, nil)
	p.receive(&Ready{Queue: p.pile, Name: acmes("nobody's", 3)}, nil)
	p.quota.waits = 0
	p.receive(Again{}, nil)
	require.Equal(t, 2, p.quota.waits, "of two priorities, and not of what no engine here serves")
}

// fixed is a tuning that stays as it is.
func fixed(t Tuning) func() *Tuning { return func() *Tuning { return &t } }
