package actors_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// What one tenant does, and others must not feel.

// tarpit answers what is in no tarpit at once, and all else when nobody waits any more.
type tarpit struct{ began, ended chan string }

func (p tarpit) fetch(ctx context.Context, url string) (fetch.Data, error) {
	if !strings.Contains(url, "tarpit") {
		return fetch.Data{Text: "data"}, nil
	}
	p.began <- url
	<-ctx.Done()
	p.ended <- url
	return fetch.Data{}, fault.New(fault.Timeout, "source.fetch", "", "no answer")
}

func newTarpit() tarpit { return tarpit{make(chan string, 1000), make(chan string, 1000)} }

// TestDataThatHangsTakesNoSlot: a tenant whose data_urls never answer keeps the engine from nobody, whether others have data or not.
func TestDataThatHangsTakesNoSlot(t *testing.T) {
	pit := newTarpit()
	sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) { o.Runner.Fetch = pit.fetch },
		actors.Engine{Engine: engine.NewEcho(engine.EchoOptions{}), Concurrency: 4, Prefetch: 4})
	for i := range 100 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/evil/", i), Prompt: "p", DataURL: "http://tarpit/x"})
	}
	for range 8 {
		took(t, pit.began, "http://tarpit/x")
	}
	for i := range 60 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/good/", i), Prompt: "p"})
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/fine/", i), Prompt: "p", DataURL: "http://quick/x"})
	}
	for i := range 60 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/good/", i)).State)
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/fine/", i)).State)
	}
	require.Empty(t, pit.ended, "nobody waited for that")
	require.Empty(t, pit.began, "it has claimed as much as the engine has room for, and no more")
}

// TestDataOfManyTenantsThatHangs: the host that has it is down. The engine has nothing to do, and others' prompts are answered as they come.
func TestDataOfManyTenantsThatHangs(t *testing.T) {
	pit, began := newTarpit(), time.Now()
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) {
		o.Runner.Fetch = pit.fetch
		o.Now = func() time.Time { return began.Add(20 * time.Since(began)) } // it waits a second to see whose data comes at once
	}, actors.Engine{Engine: engine.NewEcho(engine.EchoOptions{}), Concurrency: 16, Prefetch: 16})
	for i := range 60 {
		for j := range 20 {
			submit(t, sys, &task.Spec{ID: fmt.Sprintf("/hangs%d/%d", i, j), Prompt: "p", DataURL: "http://tarpit/x"})
		}
	}
	until(t, "it has as many as it takes easily", func() bool { return sys.Engines()[0].Ahead >= 256 })
	for i := range 50 {
		id := fmt.Sprint("/good/", i)
		submit(t, sys, &task.Spec{ID: id, Prompt: "p"})
		require.Equal(t, task.Completed, await(t, sys, id).State)
	}
	require.Less(t, sys.Engines()[0].Ahead, 512, "each of the others has a few there, and no more")
}

// TestACancelReachesAFetch: nobody waits for data that nobody wants.
func TestACancelReachesAFetch(t *testing.T) {
	pit := newTarpit()
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) { o.Runner.Fetch = pit.fetch }, actors.Engine{Engine: engine.NewEcho(engine.EchoOptions{}), Concurrency: 1})
	submit(t, sys, &task.Spec{ID: "t", Prompt: "p", DataURL: "http://tarpit/t"})
	took(t, pit.began, "http://tarpit/t")
	_, err := sys.Router.Ask(t.Context(), taskactor.Key("t"), &task.Cancel{})
	require.NoError(t, err)
	took(t, pit.ended, "http://tarpit/t")
	until(t, "everything is let go", func() bool { return sys.Busy() == 0 })
	require.EqualValues(t, 3, await(t, sys, "t").Version, "submitted, claimed, cancelled")
}

// TestACancelledRunIsCharged: an engine worked for it.
func TestACancelledRunIsCharged(t *testing.T) {
	e := newStubborn()
	sys := start(t, persisttest.NewStore(1), actors.Engine{Engine: e, Concurrency: 1})
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{TokensPerMinute: 1_000_000}}))
	until(t, "it knows", func() bool { return knows(sys, "acme") && sys.Quota.Room("acme", 5, 1) > 0 })
	for i := range 2 {
		id := fmt.Sprint("/acme/", i)
		submit(t, sys, &task.Spec{ID: id, Prompt: strings.Repeat("long ", 400)}) // 500 tokens of prompt, 128 of an answer
		took(t, e.began, id+"/1")
		_, err := sys.Router.Ask(t.Context(), taskactor.Key(id), &task.Cancel{})
		require.NoError(t, err)
		took(t, e.ended, id+"/1")
	}
	until(t, "it is told", func() bool {
		spent, err := sys.Quota.Spent(t.Context())
		return err == nil && spent["acme"].Tokens > 1000
	})
}

// submitTo is submit for a model's queue.
func submitTo(t *testing.T, sys *actors.System, model string, spec *task.Spec) {
	t.Helper()
	spec.Model = model
	_, w, err := sys.Tasks.First(spec.ID, &task.Submit{Spec: spec, Model: model}, time.Now)
	require.NoError(t, err)
	require.NoError(t, sys.Router.Create(t.Context(), []persistence.Write{w})[0])
}

// doors is an engine that answers a prompt once its door is open.
type doors struct {
	*engine.Echo
	by map[string]chan struct{}
}

func (e doors) Do(ctx context.Context, r *engine.Request) (*engine.Response, error) {
	select {
	case <-e.by[r.Messages[0].Content]:
		return e.Echo.Do(ctx, r)
	case <-ctx.Done():
		return nil, fault.New(fault.Unavailable, "doors", "", "%w", ctx.Err())
	}
}

// TestAnEndedTaskFreesItsQuota at once, also where others' tasks wait for the slot that it had.
func TestAnEndedTaskFreesItsQuota(t *testing.T) {
	full := doors{engine.NewEcho(engine.EchoOptions{Name: "full", Models: []string{"m"}}), map[string]chan struct{}{"mine": make(chan struct{}), "others'": make(chan struct{})}}
	sys := start(t, persisttest.NewStore(2), actors.Engine{Engine: full, Concurrency: 2, Prefetch: 8}, named("idle", "x"))
	defer close(full.by["others'"])
	require.NoError(t, quotaactor.New(sys.Router).Set(t.Context(), quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 1}}))
	until(t, "it knows", func() bool { return sys.Quota.Room("acme", 5, 9) == 1 })
	runs := func(id string) {
		until(t, id+" is claimed", func() bool {
			r, _, err := sys.Tasks.Load(cluster.Reader{Context: t.Context(), Router: sys.Router}, id)
			return err == nil && r.State == task.Running
		})
	}
	submitTo(t, sys, "m", &task.Spec{ID: "/acme/one", Prompt: "mine"})
	runs("/acme/one")
	for i := range 9 {
		submitTo(t, sys, "m", &task.Spec{ID: fmt.Sprint("other", i), Prompt: "others'"})
	}
	for i := range 9 {
		runs(fmt.Sprint("other", i)) // one has the other slot, and eight wait there
	}
	close(full.by["mine"])
	require.Equal(t, task.Completed, await(t, sys, "/acme/one").State)
	submitTo(t, sys, "x", &task.Spec{ID: "/acme/two", Prompt: "p"})
	require.Equal(t, task.Completed, await(t, sys, "/acme/two").State)
}

// TestCallsThatHangLeaveSlots: of the slots of what runs tools some are left to others.
func TestCallsThatHangLeaveSlots(t *testing.T) {
	hangs, well := newWorkshop(t, 0), newWorkshop(t, 1<<30)
	e := tools(t, 8)
	e.Spare = 1
	sys := start(t, persisttest.NewStore(2), e)
	call := func(id, url string) {
		submit(t, sys, &task.Spec{ID: id, Steps: task.Steps{{HTTP: &task.HTTPTool{URL: url, Body: json.RawMessage(`{}`)}}}})
	}
	for i := range 30 {
		call(fmt.Sprint("/evil/", i), hangs.url)
	}
	until(t, "it has what it may", func() bool { return sys.Engines()[0].InFlight == 7 })
	for i := range 30 {
		call(fmt.Sprint("/good/", i), well.url)
	}
	for i := range 30 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("/good/", i)).State)
	}
	until(t, "nothing else runs", func() bool { return sys.Engines()[0].InFlight == 7 })
}
