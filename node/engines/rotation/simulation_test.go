package rotation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	tick     = 100 * time.Millisecond // A loaded engine answers one task in each.
	loadTime = 5 * time.Second
)

// world simulates nodes that each have memory for one of some models.
type world struct {
	t       *testing.T
	now     time.Time
	nodes   []*Planner
	reports [][]Server // as other nodes last heard them
	queues  []*simQueue
	random  *rand.Rand

	broken   string                   // a model whose loads fail
	held     string                   // a model whose tasks a quota holds
	answered func(model string)       // may add tasks
	loads    map[string]int           // that were begun, by model
	waits    map[string]time.Duration // the longest, by model and priority
}

type simQueue struct {
	model    string
	priority int
	arrivals []time.Time
}

func newWorld(t *testing.T, seed uint64, nodes int, models ...string) *world {
	w := &world{t: t, now: noon, random: rand.New(rand.NewPCG(seed, 0)), reports: make([][]Server, nodes),
		loads: map[string]int{}, waits: map[string]time.Duration{}, answered: func(string) {}}
	for n := range nodes {
		p := &Planner{Scene: Scene{Node: fmt.Sprint("n", n)}}
		for _, m := range models {
			p.Engines = append(p.Engines, &Engine{Name: m, Offers: []string{m}})
		}
		w.nodes = append(w.nodes, p)
	}
	for _, m := range models {
		w.queues = append(w.queues, &simQueue{model: m}, &simQueue{model: m, priority: 5})
	}
	return w
}

func (w *world) submit(model string, priority, n int) {
	i := slices.IndexFunc(w.queues, func(q *simQueue) bool { return q.model == model && q.priority == priority })
	w.queues[i].arrivals = append(w.queues[i].arrivals, slices.Repeat([]time.Time{w.now}, n)...)
}

// sometimes submits a task about once in a period.
func (w *world) sometimes(period time.Duration, model string, priority int) {
	if w.random.Int64N(int64(period/tick)) == 0 {
		w.submit(model, priority, 1)
	}
}

func (w *world) backlog() (all []Queue) {
	for _, q := range w.queues {
		if len(q.arrivals) > 0 {
			all = append(all, Queue{q.model, q.priority, int64(len(q.arrivals)), q.arrivals[0]})
			key := fmt.Sprint(q.model, q.priority)
			w.waits[key] = max(w.waits[key], w.now.Sub(q.arrivals[0]))
		}
	}
	return all
}

func (w *world) step() {
	w.now = w.now.Add(tick)
	for _, n := range w.random.Perm(len(w.nodes)) {
		p := w.nodes[n]
		running := 0
		for _, e := range p.Engines {
			if w.advance(e); e.State >= Loading {
				running++
			}
		}
		if running > 1 {
			w.t.Fatalf("%d models are in the memory of %s", running, p.Node)
		}
		p.Now, p.Queues, p.Servers = w.now, w.backlog(), slices.Concat(slices.Delete(slices.Clone(w.reports), n, n+1)...)
		for _, e := range p.Step().Start {
			w.loads[e.Name]++
		}
		if (w.now.Sub(noon)+time.Duration(n)*tick)%ReportEvery == 0 {
			w.reports[n] = p.Report()
		}
	}
}

func (w *world) advance(e *Engine) {
	e.Busy = false
	switch ready := e.State == Loading && w.now.Sub(e.Since) >= loadTime; {
	case ready && e.Name == w.broken:
		e.Failed(w.now)
	case ready:
		e.Started(w.now)
	case e.State == Unloading:
		e.Stopped(w.now)
	case e.State == Loaded && e.Name != w.held:
		if i := slices.IndexFunc(w.queues, func(q *simQueue) bool { return q.model == e.Name && len(q.arrivals) > 0 }); i >= 0 {
			w.queues[i].arrivals = w.queues[i].arrivals[1:]
			e.Busy, e.TaskTime, e.RunTime = true, tick, tick
			w.answered(e.Name)
		}
	}
}

// run simulates some time, and calls each before every step.
func (w *world) run(d time.Duration, each func()) {
	for range d / tick {
		each()
		w.step()
	}
}

// finish returns the time until no task waits for the models that work.
func (w *world) finish() time.Duration {
	began := w.now
	for slices.ContainsFunc(w.backlog(), func(q Queue) bool { return q.Name != w.broken && q.Name != w.held }) {
		if w.step(); w.now.Sub(began) > time.Hour {
			w.t.Fatalf("tasks still wait after an hour: %v", w.backlog())
		}
	}
	return w.now.Sub(began)
}

func (w *world) allLoads() (n int) {
	for _, loads := range w.loads {
		n += loads
	}
	return n
}

func TestInterleavedTasksNeedOneLoadOfEachModel(t *testing.T) {
	w := newWorld(t, 1, 1, "a", "b", "c")
	w.run(10*time.Second, func() { w.submit("a", 5, 10); w.submit("b", 5, 10); w.submit("c", 5, 10) })
	took := 10*time.Second + w.finish()
	require.Equal(t, map[string]int{"a": 1, "b": 1, "c": 1}, w.loads)
	require.Less(t, took, (3*loadTime+3000*tick)*101/100)
}

func TestDependentColumnsNeedOneLoadOfEachModel(t *testing.T) {
	w := newWorld(t, 1, 1, "c", "b", "a")
	w.answered = func(model string) {
		if next := map[string]string{"a": "b", "b": "c"}[model]; next != "" {
			w.submit(next, 5, 1)
		}
	}
	w.submit("a", 5, 2000)
	w.finish()
	require.Equal(t, map[string]int{"a": 1, "b": 1, "c": 1}, w.loads)
}

func TestSteadyArrivalsNeitherStarveNorThrash(t *testing.T) {
	for seed := range uint64(3) {
		w := newWorld(t, seed, 1, "a", "b", "c")
		w.run(30*time.Minute, func() {
			w.submit("a", 5, 1) // as many as it can answer
			w.sometimes(time.Second, "b", 5)
			w.sometimes(time.Minute, "c", 5)
		})
		require.Less(t, max(w.waits["b5"], w.waits["c5"]), turnMax+2*time.Minute, "seed %d", seed)
		require.Less(t, time.Duration(w.allLoads())*loadTime, 3*time.Minute, "seed %d: loads take a tenth of the time at most", seed)
	}
}

func TestAClientWaitsForOneLoad(t *testing.T) {
	w := newWorld(t, 1, 1, "a", "b", "c")
	w.submit("a", 5, 20000)
	w.submit("b", 5, 20000)
	for range 10 {
		w.run(time.Duration(w.random.IntN(3000))*tick, func() {})
		w.submit("c", 0, 1)
	}
	w.run(time.Minute, func() {})
	require.LessOrEqual(t, w.waits["c0"], loadTime+5*tick)
	require.Less(t, len(w.queues[3].arrivals), 20000, "b had a turn")
}

func TestClientsStarveNoModel(t *testing.T) {
	for _, models := range [][]string{{"a"}, {"a", "b"}} {
		w := newWorld(t, 1, 1, "a", "b", "c")
		w.submit("c", 5, 100)
		w.run(turnMax+2*time.Minute, func() {
			for _, m := range models {
				w.sometimes(time.Second/2, m, 0)
			}
		})
		require.Empty(t, w.queues[5].arrivals, "clients of %v", models)
	}
}

func TestAUselessModelBlocksNoOther(t *testing.T) {
	for _, broken := range []bool{true, false} {
		w := newWorld(t, 1, 1, "a", "b")
		if w.held = "a"; broken {
			w.broken, w.held = "a", ""
		}
		w.submit("a", 0, 1)
		w.submit("b", 5, 12000)
		require.Less(t, w.finish(), 12000*tick*11/10, "broken: %v", broken)
		require.Greater(t, w.loads["a"], 1, "it is tried again")
	}
}

func TestNodesDivideTheModels(t *testing.T) {
	for seed := range uint64(5) {
		w := newWorld(t, seed, 3, "a", "b", "c")
		w.run(time.Second, func() {})
		w.submit("a", 5, 600)
		w.submit("b", 5, 600)
		w.submit("c", 5, 600)
		require.Less(t, w.finish(), (loadTime+600*tick)*105/100, "seed %d", seed)
		require.Equal(t, map[string]int{"a": 1, "b": 1, "c": 1}, w.loads, "seed %d", seed)

		w.submit("a", 5, 3000)
		require.Less(t, w.finish(), 1200*tick, "seed %d: all nodes help with a large backlog", seed)
		before := w.allLoads()
		w.submit("a", 5, 3000)
		w.run(time.Second, func() {})
		w.submit("b", 0, 1)
		w.run(2*loadTime, func() {})
		require.Empty(t, w.queues[2].arrivals, "seed %d", seed)
		require.Equal(t, before+1, w.allLoads(), "seed %d: only one node switches for a client", seed)
	}
}

func TestNodesThatStartTogetherDivideTheModels(t *testing.T) {
	for seed := range uint64(5) {
		w := newWorld(t, seed, 3, "a", "b", "c") // They decide before they have heard of each other.
		w.submit("a", 5, 600)
		w.submit("b", 5, 600)
		w.submit("c", 5, 600)
		require.Less(t, w.finish(), (loadTime+600*tick)*105/100, "seed %d", seed)
	}
}
