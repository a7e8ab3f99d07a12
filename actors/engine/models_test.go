package engine

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// growing is an engine whose models change.
type growing struct {
	mu    sync.Mutex
	names []string
}

func (g *growing) Name() string                                    { return "g" }
func (g *growing) Do(context.Context, *Request) (*Response, error) { panic("nobody asks") }
func (g *growing) Models(context.Context) ([]string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.names, nil
}

func (g *growing) set(names ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.names = names
}

// flapping is an engine whose probes fail while err is set.
type flapping struct {
	growing
	err    error
	probes int
}

func (f *flapping) Models(context.Context) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.probes++
	return f.names, f.err
}

// messages is a handler that keeps what is logged.
type messages struct {
	slog.Handler
	mu  sync.Mutex
	all []string
}

func (m *messages) Enabled(context.Context, slog.Level) bool { return true }
func (m *messages) Handle(_ context.Context, r slog.Record) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, r.Level.String()+" "+r.Message)
	return nil
}

// TestAnEngineThatGoesDownIsLoggedOnce, however many probes fail, and once when it is up again.
func TestAnEngineThatGoesDownIsLoggedOnce(t *testing.T) {
	var mu sync.Mutex
	now := time.Unix(0, 0)
	clock := func() time.Time { mu.Lock(); defer mu.Unlock(); return now }
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	defer system.Shutdown()
	dispatcher := system.Root.Spawn(actor.PropsFromFunc(func(actor.Context) {}))
	e, log := &flapping{growing: growing{names: []string{"m"}}}, &messages{Handler: slog.DiscardHandler}
	status := NewStatus("g", nil, nil, false)
	props, err := NewWorker(WorkerOptions{Engine: e, Concurrency: 2, Prefetch: 2, Dispatcher: dispatcher, Status: status, Meter: metrics.New(prometheus.NewRegistry()), Log: slog.New(log), Now: clock})
	require.NoError(t, err)
	w := system.Root.Spawn(props)
	probed := func(healthy bool) { // three more times, with this outcome
		e.mu.Lock()
		until := e.probes + 3
		e.mu.Unlock()
		require.Eventually(t, func() bool {
			mu.Lock()
			now = now.Add(modelsFresh)
			mu.Unlock()
			system.Root.Send(w, wakeUp{})
			e.mu.Lock()
			defer e.mu.Unlock()
			return e.probes >= until && status.Get().Healthy == healthy
		}, 20*time.Second, time.Millisecond)
	}
	fail := func(err error) { e.mu.Lock(); defer e.mu.Unlock(); e.err = err }
	probed(true)
	fail(fault.New(fault.Unavailable, "test", "", "connection refused"))
	probed(false)
	fail(nil)
	probed(true)
	require.NoError(t, system.Root.StopFuture(w).Wait())
	require.Equal(t, []string{"INFO engine is up", "WARN engine is down", "INFO engine is up"}, log.all)
}

// TestAnIdleEngineTellsOfItsNewModels: tasks wait for one of them, and nothing else would make it speak.
func TestAnIdleEngineTellsOfItsNewModels(t *testing.T) {
	var mu sync.Mutex
	now := time.Unix(0, 0)
	clock := func() time.Time { mu.Lock(); defer mu.Unlock(); return now }
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	defer system.Shutdown()
	heard := make(chan []string, 16)
	dispatcher := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		if m, ok := c.Message().(*dispatch.Credit); ok {
			heard <- m.Models
		}
	}))
	e := &growing{names: []string{"small"}}
	props, err := NewWorker(WorkerOptions{Engine: e, Concurrency: 2, Prefetch: 2, Dispatcher: dispatcher, Status: NewStatus("g", nil, nil, false), Meter: metrics.New(prometheus.NewRegistry()), Log: slog.New(slog.DiscardHandler), Now: clock})
	require.NoError(t, err)
	w := system.Root.Spawn(props)
	hear := func() []string {
		select {
		case names := <-heard:
			return names
		case <-time.After(20 * time.Second):
			require.FailNow(t, "the dispatcher heard nothing")
			return nil
		}
	}
	few := hear()
	for _, names := range [][]string{{"small", "large"}, {"large"}} { // one goes, too
		e.set(names...)
		mu.Lock()
		now = now.Add(modelsFresh)
		mu.Unlock()
		system.Root.Send(w, wakeUp{}) // as its timer does
		many := hear()
		require.NotEqual(t, few, many)
		few = many
	}
	require.NoError(t, system.Root.StopFuture(w).Wait())
}
