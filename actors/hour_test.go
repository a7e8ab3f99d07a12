package actors_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/enginetest"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
)

// inBubble runs a test with whole nodes in simulated time, which advances when all their goroutines wait: an hour takes seconds.
// Mailboxes get goroutines of their own, as the pool that a process shares (cluster.Dispatcher) is outside the bubble.
func inBubble(t *testing.T, f func(*testing.T)) {
	shared := cluster.Dispatcher
	cluster.Dispatcher = actor.NewDefaultDispatcher(shared.Throughput())
	defer func() { cluster.Dispatcher = shared }()
	synctest.Test(t, f)
}

const (
	engineTakes  = 2 * time.Second // for an answer
	engineSlots  = 16
	othersEvery  = 2 * time.Second // between two tasks for the engine that works
	hourAfterAll = 15 * time.Minute
)

// hour is a cluster in simulated time, with its engines.
type hour struct {
	*world
	began   time.Time // see begin
	engines map[string]*enginetest.Engine
	given   map[string]int // tasks by model
}

// serving is a profile with these models and the hour's latency.
func serving(p enginetest.Profile, models ...string) enginetest.Profile {
	p.Latency, p.Models = engineTakes, nil
	for _, id := range models {
		p.Models = append(p.Models, enginetest.Model{ID: id})
	}
	return p
}

// newHour starts an engine for each profile.
func newHour(t *testing.T, profiles map[string]enginetest.Profile, nodes ...string) *hour {
	t.Cleanup(func() { time.Sleep(hourAfterAll) }) // the last: crashed nodes bring answers to nobody until their leases end
	h := &hour{world: newWorld(t, 6, nodes...), engines: map[string]*enginetest.Engine{}, given: map[string]int{}}
	for name, p := range profiles {
		h.engines[name] = enginetest.New(p, time.Now)
		t.Cleanup(h.engines[name].Close)
	}
	return h
}

// boot starts a node, maybe again, with clients of these engines, and as a node is by default.
func (h *hour) boot(node string, engines ...string) *node {
	var es []actors.Engine
	for _, name := range engines {
		e := h.engines[name]
		c, err := engine.NewHTTP(engine.HTTPOptions{Name: name, URL: "http://" + name + e.Profile().Base, APIKey: e.Profile().Key, Concurrency: engineSlots, Dial: e.Dial})
		require.NoError(h.t, err)
		h.t.Cleanup(c.Close)
		es = append(es, actors.Engine{Engine: c, Concurrency: engineSlots, Prefetch: engineSlots})
	}
	return h.start(node, func(o *actors.Options) {
		o.Policy, o.Reconcile = taskactor.DefaultPolicy(rand.Float64), 0
	}, es...)
}

// begin gives the shards to nodes in turn and starts the hour once all is up.
func (h *hour) begin(nodes ...string) {
	h.spread(nodes...)
	time.Sleep(10 * time.Second)
	h.began = time.Now()
}

// at runs f at a time after the beginning.
func (h *hour) at(after time.Duration, f func()) {
	time.AfterFunc(after-time.Since(h.began), f)
}

// is puts an engine into a state for a time.
func (h *hour) is(engine string, from, to time.Duration, s enginetest.State) {
	s.Until = h.began.Add(to)
	h.at(from, func() { h.engines[engine].Set(s) })
}

// give submits n more tasks for a model in one call. Task i has the prompt "model i".
func (h *hour) give(to *node, model string, n int) {
	writes := make([]persistence.Write, n)
	for i := range writes {
		x := h.given[model] + i
		id := fmt.Sprint("/", model, "/", x)
		_, w, err := to.Tasks.First(id, &task.Submit{Spec: &task.Spec{ID: id, Prompt: fmt.Sprint(model, " ", x), Model: model}, Model: model}, time.Now)
		require.NoError(h.t, err)
		writes[i] = w
	}
	h.given[model] += n
	for _, err := range to.Router.Create(context.Background(), writes) {
		require.NoError(h.t, err)
	}
}

// result is what became of the tasks for a model.
type result struct {
	tasks, attempts int
	failed, wrong   int
	first           string        // failure or wrong answer
	slowest         string        // task
	worst, mean     time.Duration // from submit to end
	late            int           // tasks that took noticeably longer than the engine
}

func (r result) String() string {
	return fmt.Sprintf("%5d tasks, %5d attempts, %d failed, %d wrong; from submit to end %v on average, %v at most; %d late", r.tasks, r.attempts, r.failed, r.wrong,
		r.mean.Round(time.Millisecond), r.worst.Round(time.Millisecond), r.late)
}

// results waits until all tasks of a model have ended.
func (h *hour) results(n *node, model string) (r result) {
	h.t.Helper()
	r.tasks = h.given[model]
	for i := range r.tasks {
		id := fmt.Sprint("/", model, "/", i)
		x := h.record(n, id)
		for !x.State.Final() {
			require.Less(h.t, time.Since(h.began), time.Hour+hourAfterAll, "%s: %+v", id, x)
			time.Sleep(time.Second)
			x = h.record(n, id)
		}
		took := x.EndedAt.Sub(x.CreatedAt)
		r.attempts, r.mean = r.attempts+int(x.Attempt), r.mean+took/time.Duration(r.tasks)
		if took > engineTakes+engineTakes/10 {
			r.late++
		}
		if took > r.worst {
			r.worst, r.slowest = took, fmt.Sprintf("%s: %+v", id, x.Attempts)
		}
		switch right := enginetest.Answer(fmt.Sprint(model, " ", i)); {
		case x.State != task.Completed:
			r.failed++
			r.first = cmp.Or(r.first, fmt.Sprintf("%s %v after %d attempts: %+v", id, x.State, x.Attempt, x.Error))
		case x.Text() != right || len(x.Answers) != 1:
			r.wrong++
			r.first = cmp.Or(r.first, fmt.Sprintf("%s: %+v, not %q", id, x.Answers, right))
		}
	}
	return r
}

// crash ends a node as kill -9 does; its shards go to another, and come back with it.
func (h *hour) crash(node, heir string, back time.Duration, engines ...string) {
	shards := h.disks.Leads(node)
	h.kill(node, heir)
	h.at(back, func() {
		h.disks.Restart(node)
		h.boot(node, engines...)
		for _, shard := range shards {
			h.disks.Lead(shard, node)
		}
	})
}

// asked counts the requests for answers that an engine had, those that it answered, and those that it began to answer.
func (h *hour) asked(engine string) (requests, answered, parts int) {
	for _, c := range h.engines[engine].Calls() {
		requests++
		switch c.Finish {
		case "stop":
			answered++
		case "abort", "network_error":
			parts++
		}
	}
	return requests, answered, parts
}

// notice is what tasks may notice of faults that are not their engine's.
type notice struct {
	late int           // tasks that took longer than the engine
	most time.Duration // so much longer
}

// moved is what tasks notice of a shard that moves to another node, which holds up the newest ones. Shards move four times.
var moved = notice{late: 4, most: 2 * time.Second}

// check logs what became of all tasks, and fails unless each has its one right answer, and those for some models had it in time.
func (h *hour) check(n *node, inTime map[string]notice) {
	all := map[string]result{}
	for _, model := range slices.Sorted(maps.Keys(h.given)) {
		all[model] = h.results(n, model)
		h.t.Logf("model %-8s %v", model, all[model])
	}
	for _, name := range slices.Sorted(maps.Keys(h.engines)) {
		requests, answered, parts := h.asked(name)
		h.t.Logf("engine %-8s %d requests, %d answered, %d in part, %d at once at most", name, requests, answered, parts, h.engines[name].Most())
	}
	h.t.Log("simulated", time.Since(h.began))
	for model, r := range all {
		require.Zero(h.t, r.failed+r.wrong, "%s: %s", model, r.first)
	}
	for model, d := range inTime {
		require.LessOrEqual(h.t, all[model].late, d.late, all[model].slowest)
		require.LessOrEqual(h.t, all[model].worst, engineTakes+d.most, all[model].slowest)
	}
}

// TestMinutesOfFaults restarts an engine and crashes a node. Tasks for another engine are not delayed.
func TestMinutesOfFaults(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		h := newHour(t, map[string]enginetest.Profile{"vllm": serving(enginetest.VLLM(), "vllm"), "steady": serving(enginetest.SGLang(), "steady")}, "a", "b")
		a, b := h.boot("a", "vllm"), h.boot("b", "steady")
		h.begin("a", "b")
		h.is("vllm", 10*time.Second, time.Minute, enginetest.State{Is: enginetest.Restarting})
		h.at(90*time.Second, func() { h.crash("a", "b", 2*time.Minute, "vllm") })
		h.give(a, "vllm", 600)
		for range 60 {
			h.give(b, "steady", 1)
			time.Sleep(othersEvery)
		}
		h.check(b, map[string]notice{"steady": moved})
	})
}

// TestHourOfFaults gives 10,000 tasks to six engines in an hour. Five of the engines restart, or have no credit or quota, and two nodes crash.
// No task fails. Tasks that only the sixth engine serves ("steady") are not delayed, nor are those that a failing one serves, too ("shared").
func TestHourOfFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 5 s of processor time, and 30 s with the race detector")
	}
	inBubble(t, func(t *testing.T) {
		h := newHour(t, map[string]enginetest.Profile{
			"vllm": serving(enginetest.VLLM(), "vllm"), "llama": serving(enginetest.LlamaServer(), "llama"), "zai": serving(enginetest.ZAI(), "zai"),
			"gateway": serving(enginetest.LiteLLM(enginetest.OpenAI()), "gateway"), "spare": serving(enginetest.OpenAI(), "shared"), "steady": serving(enginetest.SGLang(), "steady", "shared"),
		}, "a", "b", "c")
		h.boot("a", "vllm", "zai")
		b := h.boot("b", "llama", "gateway", "spare", "steady")
		h.boot("c")
		h.begin("a", "b", "c")

		for i := range 6 { // each ten minutes: requests under way end with a part of the answer or none, and the model is loaded again
			at := time.Duration(i) * 10 * time.Minute
			h.is("vllm", at+time.Minute+engineTakes/2, at+6*time.Minute, enginetest.State{Is: enginetest.Restarting, Finish: []string{"abort", ""}[i%2]})
			h.is("llama", at+2*time.Minute+engineTakes/2, at+3*time.Minute, enginetest.State{Is: enginetest.Restarting})
			h.is("llama", at+3*time.Minute, at+8*time.Minute, enginetest.State{Is: enginetest.Starting})
		}
		h.is("zai", 2*time.Minute, 20*time.Minute, enginetest.State{Is: enginetest.QuotaSpent})
		h.is("zai", 22*time.Minute, 40*time.Minute, enginetest.State{Is: enginetest.QuotaSpent, Code: "1310"})
		h.is("zai", 41*time.Minute, 55*time.Minute, enginetest.State{Is: enginetest.NoCredit})
		h.is("gateway", time.Minute, 30*time.Minute, enginetest.State{Is: enginetest.NoCredit})
		h.is("gateway", 32*time.Minute, 42*time.Minute, enginetest.State{Is: enginetest.Overloaded, Code: "cooldown"})
		h.is("gateway", 43*time.Minute, 53*time.Minute, enginetest.State{Is: enginetest.NoCredit, Status: 402})
		h.is("zai", 56*time.Minute, 57*time.Minute, enginetest.State{Is: enginetest.Interrupted})
		h.is("spare", 5*time.Minute, 50*time.Minute, enginetest.State{Is: enginetest.NoCredit})
		h.at(15*time.Minute, func() { h.crash("c", "b", 17*time.Minute) })
		h.at(35*time.Minute, func() { h.crash("a", "b", 36*time.Minute, "vllm", "zai") })

		for i := range 1800 { // an hour
			if i%30 == 0 && i < 1500 { // of 50 minutes each
				for _, model := range []string{"vllm", "llama", "zai", "gateway"} {
					h.give(b, model, 38)
				}
			}
			h.give(b, "steady", 1)
			if i%3 == 0 {
				h.give(b, "shared", 1)
			}
			time.Sleep(othersEvery)
		}
		// An engine without credit is tried with one task each half a minute or minute. That task waits a second, and longer where it is the one for the next try, too.
		h.check(b, map[string]notice{"steady": moved, "shared": moved})
		for _, engine := range []string{"vllm", "zai"} {
			_, _, parts := h.asked(engine)
			require.Positive(t, parts, "%s never broke off an answer", engine)
		}
	})
}
