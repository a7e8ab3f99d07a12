package feedactor_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

const (
	shardCount = 2
	within     = 90 * time.Second // for a state
	haste      = 20               // seconds of the yard's clock in one of ours
)

// ledger takes tasks as a cluster does: one for each id. It can refuse them, and lose answers.
type ledger struct {
	mu      sync.Mutex
	tasks   map[string]string // id to prompt
	repeats int
	calls   int
	fail    func(call int) (before, after error) // of a call; nil: none fails
	changed chan struct{}                        // has a value after a call
}

func (l *ledger) submit(_ context.Context, whose string, orders []feed.Order) []error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() {
		select {
		case l.changed <- struct{}{}:
		default:
		}
	}()
	l.calls++
	errs := make([]error, len(orders))
	var before, after error
	if l.fail != nil {
		before, after = l.fail(l.calls)
	}
	for i, o := range orders {
		if o.Tenant != "" {
			whose = o.Tenant
		}
		id := tenant.Join(whose, o.Spec.ID)
		b, err := json.Marshal(o.Spec)
		if err == nil {
			err = o.Spec.Validate()
		}
		if err == nil {
			err = before
		}
		if err == nil {
			was, there := l.tasks[id]
			switch {
			case !there:
				l.tasks[id], err = string(b), after
			case was == string(b):
				l.repeats++
			default:
				err = fault.New(fault.Conflict, "task.submit", id, "a task with this id but another body already exists")
			}
		}
		errs[i] = err
	}
	return errs
}

// prompts returns how many tasks have each prompt.
func (l *ledger) prompts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := map[string]int{}
	for _, b := range l.tasks {
		var s task.Spec
		if json.Unmarshal([]byte(b), &s) == nil {
			n[s.Prompt]++
		}
	}
	return n
}

// yard is a node with nothing but sources, on shards in memory.
type yard struct {
	*ledger
	t      *testing.T
	store  *persisttest.Store
	router *cluster.Router
	feeds  *feedactor.Feeds

	answered  chan struct{} // closed when tasks end
	connected atomic.Int64  // open consumers
	wakes     atomic.Bool   // the timer of source s fires whenever its driver reads the clock
	noModel   atomic.Bool   // the cluster refuses the task of a definition
	atRisk    atomic.Bool   // the latest Protect of a consumer has failed

	open func(now time.Time) broker.Consumer // replaces the broker; nil: the URL has it
}

var errNoModel = fault.New(fault.Invalid, "test", "model", "no engine serves it")

type counted struct {
	broker.Consumer
	broker.Replier
	open   *atomic.Int64
	atRisk *atomic.Bool
}

func (c counted) Close() error {
	defer c.open.Add(-1)
	return c.Consumer.Close()
}

func (c counted) Protect(ctx context.Context) (err error) {
	if limited, ok := c.Consumer.(broker.DeliveryLimited); ok {
		err = limited.Protect(ctx)
	}
	c.atRisk.Store(err != nil)
	return err
}

// ended answers a task with its prompt.
func (y *yard) ended(ctx context.Context, whose, id string) (*task.Record, error) {
	select {
	case <-y.answered:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	spec, err := task.ReadSpec([]byte(y.tasks[tenant.Join(whose, id)]))
	if err != nil || spec.Prompt == "ask deleted" {
		return nil, fault.New(fault.NotFound, "test", id, "no such task")
	}
	if spec.Prompt == "ask large" {
		spec.Prompt = brokertest.Noise(brokertest.MessageMax)
	}
	return &task.Record{State: task.Completed, Spec: spec, Answers: []task.Answer{{Text: spec.Prompt}}}, nil
}

// disconnect pauses the source, and waits until it has closed its consumer.
func (y *yard) disconnect() {
	y.t.Helper()
	y.say("s", resourceactor.Pause{})
	require.Eventually(y.t, func() bool { return y.connected.Load() == 0 }, within, 10*time.Millisecond)
}

func newYard(t *testing.T) *yard {
	began := time.Now()
	now := func() time.Time { return began.Add(haste * time.Since(began)) }
	y := &yard{t: t, store: persisttest.NewStore(shardCount), ledger: &ledger{tasks: map[string]string{}, changed: make(chan struct{}, 1)}}
	log := slog.New(slog.DiscardHandler)
	sys := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return log }))
	shards, err := cluster.New(cluster.Options{Store: y.store, System: sys, Tick: 5 * time.Millisecond, Now: now, Log: log})
	require.NoError(t, err)
	y.router = shards.Router()
	y.answered = make(chan struct{})
	y.feeds = feedactor.New(feedactor.Options{
		Router: y.router, Submit: y.submit, Ended: y.ended, Jitter: func() float64 { return 0 }, Log: log,
		Now: func() time.Time {
			if y.wakes.Load() {
				_, _ = y.router.Ask(t.Context(), feedactor.Key("s"), cluster.Wake{})
			}
			return now()
		},
		Check: func(context.Context, *feed.SourceDefinition) error {
			if y.noModel.Load() {
				return errNoModel
			}
			return nil
		},
		Open: func(ctx context.Context, s *feed.State) (broker.Consumer, error) {
			if y.open != nil {
				return y.open(now()), nil
			}
			a, err := broker.ParseAddress(s.Def.URL, "test")
			if err != nil {
				return nil, err
			}
			c, err := client.Consume(ctx, brokertest.Policy(""), a, client.Group{Name: s.Def.Group, Member: s.Life, Joined: s.Joined, FromEnd: s.Def.From == feed.FromEnd, Password: brokertest.Password})
			if err != nil {
				return nil, err
			}
			y.connected.Add(1)
			replier, _ := c.(broker.Replier)
			return counted{c, replier, &y.connected, &y.atRisk}, nil
		},
	})
	shards.Start(y.feeds.Kind())
	t.Cleanup(func() {
		y.feeds.Stop()
		shards.Stop()
		require.NoError(t, y.store.Close())
		shards.Wait()
		sys.Shutdown()
	})
	<-shards.Ready()
	y.feeds.Start()
	return y
}

func (y *yard) create(d feed.SourceDefinition) {
	y.t.Helper()
	y.again(func(ctx context.Context) (feed.State, error) { return y.feeds.Create(ctx, d) })
}

func (y *yard) say(name string, msg any) {
	y.t.Helper()
	y.again(func(ctx context.Context) (feed.State, error) { return y.feeds.Say(ctx, name, msg) })
}

// again repeats what failed for a while, as clients do.
func (y *yard) again(f func(ctx context.Context) (feed.State, error)) feed.State {
	y.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	for {
		s, err := f(ctx)
		if err == nil {
			return s
		}
		require.True(y.t, fault.KindOf(err).Retryable(), "%v", err)
		require.NoError(y.t, ctx.Err(), "%v", err)
	}
}

// until waits for a durable state.
func (y *yard) until(name string, ok func(feed.State) bool) feed.State {
	y.t.Helper()
	changed, stop := y.router.Watch(feedactor.Key(name))
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	for {
		s := y.again(func(ctx context.Context) (feed.State, error) { return y.feeds.Get(ctx, name) })
		if ok(s) {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
			b, _ := json.Marshal(s)
			require.Fail(y.t, "the source does not come so far", "%s", b)
		}
	}
}

// has waits until there are n tasks.
func (y *yard) has(n int) {
	y.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	for len(y.prompts()) < n {
		select {
		case <-y.changed:
		case <-ctx.Done():
			require.Fail(y.t, "too few tasks", "%d of %d", len(y.prompts()), n)
		}
	}
}

// moved makes every shard lose its owner and get it back: drivers end in the middle of what they do, and others begin.
func (y *yard) moved() {
	for i := range shardCount {
		y.store.Lead(persistence.Lead{Shard: i})
		y.store.Lead(persistence.Lead{Shard: i, Leading: true})
	}
}
