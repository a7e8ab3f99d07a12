package actors_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

var refusals = map[string]func(http.ResponseWriter, *http.Request){
	"its key has expired":  text(401, `{"error":{"message":"invalid api key"}}`),
	"its model is gone":    text(404, `{"error":{"message":"the model m does not exist"}}`),
	"its context is short": text(400, `{"error":{"message":"maximum context length is 8192 tokens","code":"context_length_exceeded"}}`),
}

// TestAnEngineThatRefusesAll answers fastest, and so would get most of the work: the tasks are the other engine's.
func TestAnEngineThatRefusesAll(t *testing.T) {
	for name, refusal := range refusals {
		t.Run(name, func(t *testing.T) {
			refuses, bad := newLiar(t, "refuses")
			refuses.lie.Store(&refusal)
			good := engine.NewEcho(engine.EchoOptions{Name: "good", Latency: 5 * time.Millisecond})
			sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) { o.Policy.Attempts = 10 }, bad, actors.Engine{Engine: good, Concurrency: 8, Prefetch: 8})
			until(t, "both are well", func() bool { return sys.Engines()[0].Healthy && sys.Engines()[1].Healthy })
			for i := range 200 {
				submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
			}
			for i := range 200 {
				require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("t", i)).State)
			}
			require.NotZero(t, refuses.asked.Load())
			require.LessOrEqual(t, refuses.asked.Load(), int64(200), "none twice, and where it is the engine's trouble only a few")
		})
	}
}

// TestTheOnlyEngineRefusesAll: its key expired overnight. The tasks wait for a new one, as they would for an engine that is down; who says how often to try is taken
// at their word.
func TestTheOnlyEngineRefusesAll(t *testing.T) {
	const few = engine.BreakerRun - 2 // else its circuit opens, and they wait for seconds
	refuses, e := newLiar(t, "refuses")
	refusal := refusals["its key has expired"]
	refuses.lie.Store(&refusal)
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) { o.Policy.Attempts = 1 }, e)
	for i := range few {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
	}
	submit(t, sys, &task.Spec{ID: "twice", Prompt: "p", Retry: &task.Retry{Attempts: 2}})
	r := await(t, sys, "twice")
	require.Equal(t, task.Failed, r.State)
	require.EqualValues(t, 2, r.Attempt)
	until(t, "they are tried again and again", func() bool { return refuses.asked.Load() > 5*few })
	refuses.lie.Store(nil)
	for i := range few {
		r := await(t, sys, fmt.Sprint("t", i))
		require.Equal(t, task.Completed, r.State, "%+v", r.Error)
	}
}

// TestTooLongForTheOnlyEngine fails at once: nobody else could do better.
func TestTooLongForTheOnlyEngine(t *testing.T) {
	refuses, e := newLiar(t, "refuses")
	refusal := refusals["its context is short"]
	refuses.lie.Store(&refusal)
	sys := start(t, persisttest.NewStore(1), e, named("other", "x"))
	submit(t, sys, &task.Spec{ID: "t", Prompt: "p"})
	r := await(t, sys, "t")
	require.Equal(t, task.Failed, r.State)
	require.EqualValues(t, 1, r.Attempt)
	require.Equal(t, "too_large", r.Error.Kind)
}

// TestTooLongForTheEngineOfOneNode: another node has one with more room.
func TestTooLongForTheEngineOfOneNode(t *testing.T) {
	w := newWorld(t, 2, "a", "b")
	refuses, short := newLiar(t, "short")
	refusal := refusals["its context is short"]
	refuses.lie.Store(&refusal)
	a := w.start("a", nil, short)
	w.spread("a")
	w.start("b", nil, echo(4))
	for i := range 20 {
		submit(t, a.System, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
	}
	for i := range 20 {
		r := await(t, a.System, fmt.Sprint("t", i))
		require.Equal(t, task.Completed, r.State, "%+v", r.Error)
		require.Equal(t, "b", r.Attempts[len(r.Attempts)-1].Node)
	}
}

// TestTooLongForOneOfTwoEnginesFarFromTheShard: what another node's shard keeps from the one engine is there for the other one, at once.
func TestTooLongForOneOfTwoEnginesFarFromTheShard(t *testing.T) {
	w := newWorld(t, 1, "a", "b")
	refuses, short := newLiar(t, "short")
	refusal := refusals["its context is short"]
	refuses.lie.Store(&refusal)
	a := w.start("a", nil)
	b := w.start("b", nil, short)
	w.spread("a")
	until(t, "the short one is well", func() bool { return len(b.Engines()) == 1 && b.Engines()[0].Healthy })
	long := newGated()
	require.NoError(t, b.AddEngine(actors.Engine{Engine: long, Concurrency: 4, Prefetch: 4}))
	until(t, "both are well", func() bool { return len(b.Engines()) == 2 && b.Engines()[1].Healthy })
	const n = 20 // more than the long one takes at once
	for i := range n {
		submit(t, a.System, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
	}
	until(t, "the short one is asked", func() bool { return refuses.asked.Load() > 0 })
	close(long.gate)
	for i := range n {
		r := await(t, a.System, fmt.Sprint("t", i))
		require.Equal(t, task.Completed, r.State, "%+v", r.Error)
		require.LessOrEqual(t, r.Attempt, uint32(2), "once too long, and then the other one's")
	}
}

// hung answers probes, and nothing else.
type hung struct{ *engine.Echo }

func (hung) Do(ctx context.Context, _ *engine.Request) (*engine.Response, error) {
	<-ctx.Done()
	return nil, fault.New(fault.Timeout, "infer.http", "hung", "%w", ctx.Err())
}

// TestAnEngineThatHangs says that it is well, as one does whose loop is stuck behind its API. It is found out, and then costs one task a try at a time.
func TestAnEngineThatHangs(t *testing.T) {
	sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) { o.Policy.Timeout = 20 * time.Millisecond },
		actors.Engine{Engine: hung{engine.NewEcho(engine.EchoOptions{})}, Concurrency: 8, Prefetch: 8})
	for i := range 100 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
	}
	until(t, "it is found out", func() bool { return sys.Engines()[0].Circuit == engine.Open })
	tries := 0
	for i := range 100 {
		r, _, err := sys.Tasks.Load(cluster.Reader{Context: t.Context(), Router: sys.Router}, fmt.Sprint("t", i))
		require.NoError(t, err)
		require.NotEqual(t, task.Failed, r.State)
		tries += r.Tries
	}
	require.Less(t, tries, 40)
}

// TestATenantCannotOpenTheCircuit: a request can ask for answers of any length. They say nothing against the engine.
func TestATenantCannotOpenTheCircuit(t *testing.T) {
	long := bytes.Repeat([]byte("x"), 300<<10)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte("logprobs")) {
			_, _ = w.Write(long)
			return
		}
		_, _ = io.WriteString(w, `{"choices":[{"message":{"content":"a"},"finish_reason":"stop"}]}`)
	}))
	t.Cleanup(s.Close)
	h, err := engine.NewHTTP(engine.HTTPOptions{Name: "e", URL: s.URL, Models: []string{"m"}, MaxBody: 256 << 10})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	sys := start(t, persisttest.NewStore(2), actors.Engine{Engine: h, Concurrency: 4, Prefetch: 4})
	for i := range 30 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("/evil/", i), Request: []byte(`{"messages":[{"role":"user","content":"p"}],"n":64,"logprobs":true}`)})
	}
	for i := range 30 {
		r := await(t, sys, fmt.Sprint("/evil/", i))
		require.Equal(t, task.Failed, r.State)
		require.EqualValues(t, 1, r.Attempt, "no engine would do better")
		require.Equal(t, engine.Closed, sys.Engines()[0].Circuit)
	}
	submit(t, sys, &task.Spec{ID: "/good/t", Prompt: "p"})
	require.Equal(t, task.Completed, await(t, sys, "/good/t").State)
}
