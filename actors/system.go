package actors

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/hedge"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/remote"
	"github.com/open-autoglm/autoglm/actors/pipeline/queue"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/supervise"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/usage"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/seal"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Engine is one engine and how much it may be asked at once.
type Engine struct {
	engine.Engine
	Endpoints   []string // of OpenAI's API, that it serves; none: chat
	Named       bool     // it takes no tasks that name no model
	Concurrency int
	Knee        bool // how much of Concurrency is worth it is found out
	Prefetch    int
	Price       engine.Price    // of its tokens
	Identity    engine.Identity // of its model; without one, its answers are not reused
	Spare       int             // of Concurrency: what a tenant leaves to others, however many calls it has under way
	Suspended   bool            // It takes no tasks before ResumeEngines.
}

// Options configure a System. Node, Store, Runner and Meter are needed.
type Options struct {
	Node      string        // kept in each attempt where Self is empty
	Self      string        // name of this node in the cluster, kept in each attempt; empty: it is alone, and Node names it
	Mesh      cluster.Mesh  // to the other nodes; nil: this node is alone. It starts after Start returned
	Peers     cluster.Peers // who is alive, this node included; nil: this node alone
	Rumor     func([]byte)  // see cluster.Options; may be nil
	Store     persistence.Store
	Engines   []Engine
	Policy    taskactor.Policy
	Window    dispatch.Window
	Fair      fair.Policy
	Rules     dispatch.Rules
	Hedge     hedge.Rule                               // zero: no attempt is run twice
	Callbacks func(callback.Asker) taskactor.Callbacks // nil: nothing calls back
	Runner    *engine.Runner
	Kinds     []cluster.Kind        // a user's own, beside the task
	IdleAfter time.Duration         // an actor of a user's kind without a message for so long leaves memory; 0: 30 s
	Reconcile time.Duration         // how often queues are compared with the exact counters; 0: 10 s
	Opened    func(*cluster.Owner)  // a shard is owned here, after its queue is open; may be nil
	Closed    func(*cluster.Owner)  // its actors are stopped; may be nil
	Fatal     func(error)           // a vital actor is given up, or a key is missing: the node cannot go on; may be nil
	Keys      *seal.Keys            // see cluster.Options; may be nil
	MaySeal   func() error          // see cluster.Options; may be nil
	MayErase  func(shard int) error // see cluster.Options; may be nil
	Meter     *metrics.Meter
	Now       func() time.Time
	Mono      func() time.Duration // what leases are measured by; nil: cluster.Monotonic
	Log       *slog.Logger
	Tracer    *trace.Tracer // records spans; nil: none

	Serves func(model, endpoint string) bool // whether an engine of another node says that it serves a model there; nil: one may
}

// System is the running actors of one node.
type System struct {
	Tasks  *entity.Kind[task.Record, task.Fact]
	Router *cluster.Router
	Shards *cluster.Shards
	Quota  *quotaactor.Desk
	Usage  *usage.Ledger // The caller starts and stops it.

	opt        Options
	sys        *actor.ActorSystem
	root       *actor.RootContext // its guardian restarts what the node cannot live without
	cures      []*supervise.Strategy
	dispatcher *actor.PID
	board      *hedge.Board
	tasks      *taskactor.Task
	tuning     atomic.Pointer[dispatch.Tuning]
	engines    []*running // by the order in which they were added
	parts      []dispatch.Part
	ended      bool // no engine comes any more

	held   *task.Held
	watch  watch
	remote *remote.Service

	mu     sync.Mutex
	queues map[*cluster.Owner]*queue.Queue
	open   map[*cluster.Owner]bool // those of queues that can be used: the owner is published
	tokens engine.Estimators
}

// Start is New and System.Start.
func Start(o Options) (*System, error) {
	s, err := New(o)
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// New builds the supervision tree. No shard is open and no engine works before Start, but the router exists, so that kinds can be made with it.
func New(o Options) (*System, error) {
	if o.Self == "" {
		o.Self = o.Node
	}
	if o.Mono == nil {
		o.Mono = cluster.Monotonic()
	}
	s := &System{opt: o, held: task.NewHeld(o.Mono), watch: newWatch(), queues: map[*cluster.Owner]*queue.Queue{}, open: map[*cluster.Owner]bool{}, tokens: engine.Estimators{}}
	s.sys = actor.NewActorSystem(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(quieter{o.Log.Handler()}) }),
		actor.WithDeadLetterRequestLogging(false)) // a message to an entity that went to sleep is ordinary
	entities, err := s.supervise()
	if err != nil {
		return nil, err
	}
	s.Shards, err = cluster.New(cluster.Options{
		Store: o.Store, System: s.sys, Root: s.root, Guard: supervise.Guard, Strategy: entities, IdleAfter: o.IdleAfter, Keys: o.Keys, MaySeal: o.MaySeal, MayErase: o.MayErase, Fatal: o.Fatal, Now: o.Now, Mono: o.Mono, Log: o.Log, Tracer: o.Tracer,
		Self: o.Self, Mesh: o.Mesh, Peers: o.Peers, Rumor: o.Rumor,
		Newer:     func(what string) { o.Meter.Newer.WithLabelValues(what).Inc() },
		Observers: s.opening, Opened: s.opened, Closed: s.closed,
		Committed: func(n int, took time.Duration) {
			o.Meter.Commit.Observe(took.Seconds())
			o.Meter.CommitGroup.Observe(float64(n))
		},
	})
	if err != nil {
		return nil, err
	}
	s.Router = s.Shards.Router()
	s.Usage = usage.New(s.Router, o.Log)
	s.Quota = quotaactor.NewDesk(quotaactor.Options{Router: s.Router, Alone: o.Mesh == nil, Boot: s.bootOr, Mono: o.Mono, Log: o.Log,
		Usage: s.Usage, Changed: func() { s.sys.Root.Send(s.dispatcher, dispatch.Again{}) }})
	if s.board, err = hedge.NewBoard(o.Hedge, o.Now); err != nil {
		return nil, err
	}
	s.tuning.Store(s.tuned(o.Window, o.Fair, o.Rules, o.Hedge))
	b, err := dispatch.New(s.batching())
	if err != nil {
		return nil, err
	}
	s.dispatcher = s.root.Spawn(b)
	s.remote = s.newRemote()
	var callbacks taskactor.Callbacks
	if o.Callbacks != nil {
		callbacks = o.Callbacks(s.Router)
	}
	s.tasks = taskactor.New(s.hooked(o.Policy), callbacks, s.observe(taskactor.KindName, s.finished))
	s.Tasks = s.tasks.Kind()
	o.Runner.Learn = s.learn
	return s, nil
}

// Start lets the engines work and the shards open as the store gains their lead; see Shards.Ready. These kinds are served beside Options.Kinds.
// Call it once. Stop also ends what New made.
func (s *System) Start(kinds ...cluster.Kind) error {
	s.Shards.Start(s.measured(slices.Concat([]cluster.Kind{s.Tasks.Register(), quotaactor.Kind()}, s.opt.Kinds, kinds))...)
	s.Usage.Serve()
	s.Quota.Start()
	for _, e := range s.opt.Engines {
		if err := s.AddEngine(e); err != nil {
			return err
		}
	}
	s.watch.wg.Go(s.look)
	s.watch.wg.Go(s.lookAtPeers)
	return nil
}

// batching says what the dispatcher needs of this system.
func (s *System) batching() dispatch.Options {
	b := dispatch.Options{Quota: s.Quota, Tuned: s.tuning.Load, Claim: s.claim, Estimate: s.estimate, Resync: s.resync, Parts: s.partsNow, Late: s.board.Late, Now: s.opt.Now, Log: s.opt.Log,
		Arrived: func(w *task.Work) { w.Arrive(taskactor.Teller(s.Router), s.held) }}
	b.Affords = s.Quota.Affords
	if s.opt.Mesh != nil {
		b.AskRemote = func(models []string) { s.remote.Ask(models) }
		b.LateRemote = func(w *task.Work) bool { return s.remote.Second(w) }
	}
	return b
}

// Ahead tells whether an attempt was claimed ahead, and waits on its node for a slot of its engine.
func (s *System) Ahead(node, boot string, r task.Ref) bool { return s.remote.Ahead(node, boot, r) }

func (s *System) partsNow() []dispatch.Part {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.parts)
}

// claim says for whom a claim is: this node, in this life of its process. It runs after credit was given, so after Start.
func (s *System) claim(engine string) *taskactor.Claim {
	return &taskactor.Claim{Node: s.Router.Self(), Boot: s.boot(), Engine: engine}
}

// bootOr is boot for quotas: who is alone need not be told apart.
func (s *System) bootOr() string {
	if b := s.boot(); b != "" || s.opt.Mesh != nil {
		return b
	}
	return s.Router.Self()
}

// boot is this process as the other nodes know it, "" before they can.
func (s *System) boot() string {
	for _, p := range s.Router.Alive() {
		if p.Name == s.Router.Self() {
			return p.Boot
		}
	}
	return ""
}

// newRemote makes the ways to other nodes' queues.
func (s *System) newRemote() *remote.Service {
	return remote.New(remote.Options{Router: s.Router, Owned: s.queue, All: s.openQueues, Held: s.held, Board: s.board, Now: s.opt.Now, Log: s.opt.Log,
		Visit: func(w *task.Work) { s.sys.Root.Send(s.dispatcher, &dispatch.Visit{Work: w}) },
		Ended: func(w *task.Work, a task.Answer, err error, broken bool) {
			if of, ends := engine.Ends(w, s.opt.Meter, err, broken); ends {
				engine.Postman{Router: s.Router, Meter: s.opt.Meter, Log: s.opt.Log}.Bring(w, a, of)
			}
		},
		Ready: func(q dispatch.Queue, name taskactor.QueueName, at time.Time) {
			s.sys.Root.Send(s.dispatcher, &dispatch.Ready{Queue: q, Name: name, At: at})
		}})
}

// supervise makes the two strategies: one bad entity is stopped alone and spares its
// neighbors; dispatcher, inference actors and shards are restarted whatever befell them,
// and given up, with the node, only when that does not help.
func (s *System) supervise() (entities actor.SupervisorStrategy, err error) {
	count := func(e supervise.Event) {
		s.opt.Meter.Failures.WithLabelValues(e.Kind.String(), e.Action.String()).Inc()
	}
	e, err := supervise.New(supervise.Options{Log: s.opt.Log, Observe: count})
	if err != nil {
		return nil, err
	}
	vital, err := supervise.New(supervise.Options{Vital: true, Log: s.opt.Log, Observe: func(e supervise.Event) {
		count(e)
		if e.Action != supervise.Restart && s.opt.Fatal != nil {
			s.opt.Fatal(fault.New(fault.Unavailable, "actors", e.Child, "an essential actor failed %d times, last with: %v", e.Failures, e.Reason))
		}
	}})
	if err != nil {
		return nil, err
	}
	s.cures = []*supervise.Strategy{e, vital}
	s.root = s.sys.Root.WithGuardian(vital)
	return e, nil
}

// opening gives a shard that is about to open its queue.
func (s *System) opening(o *cluster.Owner) map[string][]cluster.Observer {
	q := queue.New(o, func(q *queue.Queue, name taskactor.QueueName, at time.Time) {
		s.sys.Root.Send(s.dispatcher, &dispatch.Ready{Queue: q, Name: name, At: at})
		s.remote.Waits(q.Shard(), name, at)
	})
	if err := q.Resume(); err != nil {
		s.opt.Log.Error("ended tasks of a shard cannot be read", "shard", o.Shard(), "err", err)
	}
	s.mu.Lock()
	s.queues[o] = q
	s.mu.Unlock()
	return map[string][]cluster.Observer{taskactor.IndexReady: {q.Observe}}
}

func (s *System) opened(o *cluster.Owner) {
	s.mu.Lock()
	s.open[o] = true
	s.mu.Unlock()
	s.sys.Root.Send(s.dispatcher, &dispatch.Closed{Queue: s.remote.Queue(o.Shard())}) // it is local from now on
	s.watch.opened()
	if err := s.queue(o).Open(); err != nil {
		s.opt.Log.Error("queue of a shard cannot be read", "shard", o.Shard(), "err", err)
	}
	if s.opt.Opened != nil {
		s.opt.Opened(o)
	}
}

func (s *System) closed(o *cluster.Owner) {
	if s.opt.Closed != nil {
		s.opt.Closed(o)
	}
	s.sys.Root.Send(s.dispatcher, &dispatch.Closed{Queue: s.queue(o)})
	s.mu.Lock()
	delete(s.queues, o)
	delete(s.open, o)
	s.mu.Unlock()
}

func (s *System) queue(o *cluster.Owner) *queue.Queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[o]
}

func (s *System) openQueues() []*queue.Queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	qs := make([]*queue.Queue, 0, len(s.open))
	for o := range s.open {
		qs = append(qs, s.queues[o])
	}
	return qs
}

// resync runs in a dispatcher that starts, maybe again.
func (s *System) resync() {
	s.mu.Lock()
	es := slices.Clone(s.engines)
	s.mu.Unlock()
	for _, q := range s.openQueues() {
		q.Announce()
	}
	for _, e := range es {
		s.sys.Root.Send(e.pid, engine.Resync{})
	}
}

// toolCost is what a tool's call counts in tokens: were it free, a tenant with many of them would always be first.
const toolCost = 100

// estimate is the tokens of a work's prompt, and with those that its answer is expected to have.
func (s *System) estimate(w *task.Work) (prompt, all int) {
	ms := w.Record.Conversation()
	if raw := w.Record.Spec.Request; len(raw) > 0 {
		ms = []engine.Message{{Content: string(raw)}} // its quotes and braces count too: near enough to fill a batch
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := w.Record.Lane()
	if l.Endpoint == task.EndpointTool {
		return 0, toolCost
	}
	prompt = s.tokens.Estimate(l.Model, ms)
	return prompt, prompt + s.tokens.Output(l.Model, w.Record.Spec.MaxTokens)
}

func (s *System) learn(model string, ms []engine.Message, promptTokens, outputTokens int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens.Observe(model, ms, promptTokens, outputTokens)
}

// observe counts what the entities of a kind do.
func (s *System) observe(kind string, also func(entity.Note)) func(entity.Note) {
	m := s.opt.Meter
	activated, passivated := m.Entity.WithLabelValues(kind, "activated"), m.Entity.WithLabelValues(kind, "passivated")
	committed, awake := m.Entity.WithLabelValues(kind, "committed"), m.Actors.WithLabelValues(kind)
	for _, what := range []entity.What{entity.Rejected, entity.Crashed, entity.Erased} {
		m.Entity.WithLabelValues(kind, string(what))
	}
	return func(n entity.Note) {
		switch n.What {
		case entity.Activated:
			activated.Inc()
			awake.Inc()
		case entity.Stopped:
			passivated.Inc()
			awake.Dec()
		case entity.Committed:
			committed.Inc()
		case entity.Skipped:
			m.Newer.WithLabelValues("event").Inc()
		default:
			m.Entity.WithLabelValues(kind, string(n.What)).Inc()
		}
		if also != nil {
			also(n)
		}
	}
}

// History is what happened to tasks on this node in the last hour.
func (s *System) History() *metrics.History { return s.opt.Meter.History }

// Tenants counts what each tenant does.
func (s *System) Tenants() *metrics.Tenants { return s.opt.Meter.Tenants }

// finished counts tasks as they become final.
func (s *System) finished(n entity.Note) {
	if n.What != entity.Committed {
		return
	}
	if r, ok := n.State.(task.Record); ok && r.Parent == nil && r.State.Final() && r.UpdatedAt.Equal(r.EndedAt) {
		s.opt.Meter.Finished.WithLabelValues(r.State.String()).Inc()
		s.opt.Meter.Observe(metrics.PhaseTotal, r.EndedAt.Sub(r.CreatedAt))
	}
}

// Busy returns how many requests are under way, and answers on their way to tasks.
func (s *System) Busy() (n int) {
	for _, e := range s.Engines() {
		n += e.Unrecorded
		if !slices.Contains(e.Models, task.FlowQueues) { // A flow loses nothing when it is stopped.
			n += e.InFlight
		}
	}
	return n
}

// Drain stops claiming and waits until what runs has ended, or ctx ends.
func (s *System) Drain(ctx context.Context) {
	_ = s.sys.Root.StopFuture(s.dispatcher).Wait() // only a time-out, and then Stop ends it
	t := time.NewTicker(10 * time.Millisecond)
	defer t.Stop()
	for s.Busy() > 0 {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

// StopEngines ends the inference actors, and gives what still ran back to its tasks. It is safe to call twice.
func (s *System) StopEngines() {
	left := s.held.Running()
	s.watch.stop()
	s.Quota.Stop()
	s.remote.Stop() // ends a roll call under way
	s.watch.wg.Wait()
	for _, c := range s.cures {
		c.Stop()
	}
	s.mu.Lock()
	es, again := slices.Clone(s.engines), s.ended
	s.ended = true
	s.mu.Unlock()
	for _, e := range es {
		_ = s.sys.Root.StopFuture(e.pid).Wait() // only a time-out
	}
	if !again {
		s.handBack(left)
	}
}

const (
	handBackWithin = 2 * time.Second // what does not get through is found when the process is gone, and looks as if it had crashed
	handBackAtOnce = 64
)

// handBack tells tasks that their attempts ended with a process that stops in order. Of one that is only gone, their owners take it that it died, and
// a task with which several did is a suspect. What was answered as the engines stopped is on its way to its task, and must not be overtaken.
func (s *System) handBack(left []*task.Work) {
	ctx, cancel := context.WithTimeout(context.Background(), handBackWithin)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(handBackAtOnce)
	var answered []task.Ref
	for _, w := range left {
		if w.Answered() {
			answered = append(answered, w.Ref())
			continue
		}
		g.Go(func() error {
			_, err := s.Router.Ask(ctx, taskactor.Key(w.ID), &task.Return{Attempt: w.Attempt, Epoch: w.Epoch, Reason: "node " + s.Router.Self() + " stopped", Free: true})
			return err
		})
	}
	if err := g.Wait(); err != nil {
		s.opt.Log.Warn("some attempts could not be returned to the queue", "attempts", len(left), "err", err)
	}
	t := time.NewTicker(10 * time.Millisecond)
	defer t.Stop()
	for len(s.held.Missing(answered)) < len(answered) {
		select {
		case <-ctx.Done():
			s.opt.Log.Warn("some answers could not be stored while the engines stopped", "attempts", len(answered), "err", context.Cause(ctx))
			return
		case <-t.C:
		}
	}
}

// Stop ends all actors: engines first, then shards with their entities. It is safe
// to call twice.
func (s *System) Stop() {
	s.StopEngines()
	s.Quota.Leave()
	s.Shards.Stop()
	s.sys.Shutdown()
}

// quieter passes the library's warnings on and drops what it says of its own life.
type quieter struct{ slog.Handler }

func (q quieter) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && q.Handler.Enabled(ctx, l)
}
