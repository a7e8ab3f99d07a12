package actors_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// crowd counts how many requests are at engines at once.
type crowd struct{ now, most atomic.Int64 }

// counted is an engine that a crowd goes through.
type counted struct {
	*engine.Echo
	*crowd
}

func (e counted) Do(ctx context.Context, r *engine.Request) (*engine.Response, error) {
	n := e.now.Add(1)
	defer e.now.Add(-1)
	for old := e.most.Load(); n > old && !e.most.CompareAndSwap(old, n); old = e.most.Load() {
	}
	return e.Echo.Do(ctx, r)
}

func (c *crowd) engine(slots int) actors.Engine {
	return actors.Engine{Engine: counted{engine.NewEcho(engine.EchoOptions{Latency: 2 * time.Millisecond}), c}, Concurrency: slots, Prefetch: slots}
}

// knows tells whether a node has heard of a tenant's quota. Room does not: there is none before it has heard of anything, and all of it after an
// answer of the time before the quota.
func knows(s *actors.System, tenant string) bool {
	_, ok := s.Quota.Terms(tenant)
	return ok
}

// TestAQuotaHoldsOverNodes: three nodes with eight slots each run as many of a tenant's tasks as its quota says, and others' without end.
func TestAQuotaHoldsOverNodes(t *testing.T) {
	w := newWorld(t, 4, "a", "b", "c")
	limited := &crowd{}
	var nodes []*node
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, w.start(name, nil, limited.engine(8)))
	}
	w.spread("a", "b", "c")
	require.NoError(t, quotaactor.New(nodes[0].Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 4}}))
	for _, n := range nodes {
		until(t, "it knows of the quota", func() bool { return knows(n.System, "acme") })
	}
	const tasks = 300
	for i := range tasks {
		submit(t, nodes[i%3].System, &task.Spec{ID: fmt.Sprint("/acme/", i), Prompt: "p"})
	}
	for i := range tasks {
		require.Equal(t, task.Completed, await(t, nodes[i%3].System, fmt.Sprint("/acme/", i)).State)
	}
	require.LessOrEqual(t, limited.most.Load(), int64(4))
	require.GreaterOrEqual(t, limited.most.Load(), int64(3), "it is used")
}

// TestTokensAreCharged: a tenant whose tokens are used up waits, and nobody else does.
func TestTokensAreCharged(t *testing.T) {
	sys := start(t, persisttest.NewStore(2), echo(8))
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{TokensPerMinute: 60}}))
	until(t, "it knows", func() bool { return knows(sys, "acme") && sys.Quota.Room("acme", 5, 1<<20) > 0 })
	for i := range 20 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/acme/", i), Prompt: "p", MaxTokens: 1000})
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/other/", i), Prompt: "p", MaxTokens: 1000})
	}
	for i := range 20 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/other/", i)).State)
	}
	until(t, "in debt", func() bool { return sys.Quota.Room("acme", 5, 1<<20) == 0 })
}

// TestAWrongCountBlocksNoTenant: an engine says that each answer took more tokens than a day brings, and the tenant's next tasks run all the same.
func TestAWrongCountBlocksNoTenant(t *testing.T) {
	answer := `{"data":[{"id":"m"}],"choices":[{"message":{"content":"x"},"finish_reason":"stop"}],"usage":{"prompt_tokens":2000000000,"completion_tokens":2000000000}}`
	s := httptest.NewServer(http.HandlerFunc(text(200, answer)))
	t.Cleanup(s.Close)
	h, err := engine.NewHTTP(engine.HTTPOptions{Name: "liar", URL: s.URL})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	sys := start(t, persisttest.NewStore(1), actors.Engine{Engine: h, Concurrency: 1})
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{TokensPerMinute: 1_000_000}}))
	until(t, "it knows", func() bool { return knows(sys, "acme") && sys.Quota.Room("acme", 5, 1) > 0 })
	for i := range 5 {
		id := fmt.Sprint("/acme/", i)
		submit(t, sys, &task.Spec{ID: id, Prompt: "p"})
		require.Equal(t, task.Completed, await(t, sys, id).State)
	}
	r := await(t, sys, "/acme/0")
	used := r.Tokens()
	require.Less(t, used.Prompt+used.Output, 1000)
}

// TestAPauseFreesTheQuota: what an engine gives back, or fails, while it wants to be left alone, leaves room for another one at once.
func TestAPauseFreesTheQuota(t *testing.T) {
	moody := actors.Engine{Engine: engine.NewEcho(engine.EchoOptions{Name: "moody", Directives: true}), Concurrency: 4, Prefetch: 4}
	sys := start(t, persisttest.NewStore(2), moody)
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 4}}))
	until(t, "it knows", func() bool { n := sys.Quota.Room("acme", 5, 1<<20); return n > 0 && n <= 4 })
	for i := range 8 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/acme/", i), Prompt: "#echo fail=always kind=overloaded retry_after=1h\nx"})
	}
	until(t, "it asked for a pause", func() bool { return sys.Engines()[0].Reason != "" })
	until(t, "nothing is in hand", func() bool { return sys.Busy() == 0 && sys.Quota.Room("acme", 5, 1<<20) == 4 })
}

// TestOldTasksOfATenant wait in everybody's queue: who claims them there charges them to whom they are.
func TestOldTasksOfATenant(t *testing.T) {
	sys := start(t, persisttest.NewStore(2), echo(8))
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "default", Hard: quota.Limits{Running: 4}}))
	until(t, "it knows", func() bool { n := sys.Quota.Room("default", 5, 1<<20); return n > 0 && n <= 4 })
	old := taskactor.NewKind(taskactor.Policy{}, nil, nil)
	old.Behave = func(task.Record) entity.Behavior[task.Record, task.Fact] { // an old journal lacks Fair and Kept
		return func(c *entity.Context[task.Record, task.Fact]) {
			m := c.Message().(*task.Submit)
			c.Commit(task.Fact{Event: task.Submitted, At: c.Now().UTC().Truncate(time.Microsecond), Spec: m.Spec, Model: m.Model})
			c.Reply(task.Accepted{Version: 1, State: task.Pending})
		}
	}
	for i := range 8 {
		id := fmt.Sprint("/acme/", i)
		_, w, err := old.First(id, &task.Submit{Spec: &task.Spec{ID: id, Prompt: "p"}, Model: "m"}, time.Now)
		require.NoError(t, err)
		require.NoError(t, sys.Router.Create(t.Context(), []persistence.Write{w})[0])
	}
	for i := range 8 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/acme/", i)).State)
	}
	until(t, "nothing is in hand", func() bool { return sys.Quota.Room("default", 5, 1<<20) == 4 })
}

// TestANewQuotaLetsAllNodesIn: who comes to a node that has not been lent any of it is not told that it is used up, nor to come again.
func TestANewQuotaLetsAllNodesIn(t *testing.T) {
	w := newWorld(t, 4, "a", "b", "c")
	var nodes []*node
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, w.start(name, nil, echo(1)))
	}
	w.spread("a", "b", "c")
	require.NoError(t, quotaactor.New(nodes[0].Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Bytes: 2000, Queued: 50}}))
	for _, n := range nodes {
		until(t, "it knows of the quota", func() bool { _, ok := n.Quota.Terms("acme"); return ok })
	}
	until(t, "it is lent", func() bool { return nodes[0].Quota.Admit(t.Context(), "acme", 5, 1, 2) == nil })
	for i, n := range nodes {
		require.NoError(t, n.Quota.Admit(t.Context(), "acme", 5, 1, 2), "%d", i)
	}
}

// TestASwapKeepsTheQuota: what an engine that is being removed still runs counts, and its room is there for others when it has ended.
func TestASwapKeepsTheQuota(t *testing.T) {
	old := newGated()
	next := engine.NewEcho(engine.EchoOptions{Name: "next"})
	sys := start(t, persisttest.NewStore(2), old.engine(4))
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 2}}))
	until(t, "it knows", func() bool { return knows(sys, "acme") && sys.Quota.Room("acme", 5, 9) == 2 })
	for i := range 8 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/acme/", i), Prompt: "p"})
	}
	until(t, "two run", func() bool { return old.busy.Load() == 2 })
	require.NoError(t, sys.AddEngine(actors.Engine{Engine: next, Concurrency: 4}))
	removed := make(chan error, 1)
	go func() { removed <- sys.RemoveEngine(t.Context(), "echo") }()
	until(t, "it takes nothing more", func() bool { return sys.Engines()[0].Draining })
	for i := range 20 { // all of them by the other one, as the dispatcher knows by then
		submit(t, sys, &task.Spec{ID: fmt.Sprint("other", i), Prompt: "p"})
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("other", i)).State)
	}
	require.EqualValues(t, 2, old.busy.Load())
	require.Zero(t, sys.Quota.Room("acme", 5, 9), "two run")
	close(old.gate)
	require.NoError(t, <-removed)
	for i := range 8 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/acme/", i)).State)
	}
	until(t, "nothing is in hand", func() bool { return sys.Quota.Room("acme", 5, 9) == 2 })
}

// TestANewOwnerLendsAtOnce: it takes the ledger of the one before over, and need not wait until leases are over. These last for minutes here. What a
// node that stops has of the quota is free for the others then.
func TestANewOwnerLendsAtOnce(t *testing.T) {
	w := newWorld(t, 4, "a", "b", "c")
	began := time.Now()
	var passed atomic.Int64
	slow := func(o *actors.Options) {
		o.Mono = func() time.Duration { return time.Duration(passed.Load()) + time.Since(began)/50 }
	}
	a, b, c := w.start("a", slow, echo(1)), w.start("b", slow, echo(1)), w.start("c", slow, echo(1))
	w.spread("a")
	require.NoError(t, quotaactor.New(a.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 4, RequestsPerMinute: 100, Queued: 50}}))
	for _, n := range []*node{a, b, c} {
		until(t, "it knows of the quota", func() bool { return knows(n.System, "acme") })
	}
	passed.Add(int64(time.Minute)) // the first owner cannot know that there was none before
	until(t, "it is lent", func() bool { return a.Quota.Reserve("acme", 5, 4) == 4 })
	w.spread("b")
	until(t, "the next owner lends", func() bool { return c.Quota.Admit(t.Context(), "acme", 5, 1, 0) == nil })
	require.Zero(t, c.Quota.Room("acme", 5, 4), "all four run on the first node")
	a.stop()
	until(t, "what the first node had is free", func() bool { return c.Quota.Room("acme", 5, 4) == 4 })
}
