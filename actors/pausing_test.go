package actors_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/enginetest"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// TestAnEngineThatAcceptsNothing for a while: its tasks wait, and it costs them no try, also where they have only one.
func TestAnEngineThatAcceptsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		refusal func(http.ResponseWriter, *http.Request)
		reason  string
	}{
		"429":                  {text(429, `{"error":{"message":"slow down"}}`), "slow down"},
		"503":                  {text(503, `<html>restarting</html>`), "restarting"},
		"a quota of hours":     {text(429, `{"error":{"code":"1308","message":"Usage limit reached for 5 hour"}}`), "Usage limit reached"},
		"402":                  {text(402, ``), "account has no credit"},
		"insufficient_quota":   {text(429, `{"error":{"code":"insufficient_quota","message":"You exceeded your current quota"}}`), "account has no credit"},
		"no balance at Z.ai":   {text(429, `{"error":{"code":"1113","message":"余额不足"}}`), "account has no credit"},
		"status 200, code 429": {text(200, `{"error":{"code":429,"message":"slow down"}}`), "slow down"},
	} {
		t.Run(name, func(t *testing.T) {
			refuses, e := newLiar(t, "e")
			refuses.lie.Store(&c.refusal)
			sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) { o.Policy.BackoffMin = time.Millisecond }, e)
			const n = 40
			for i := range n {
				submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: fmt.Sprint("say ", i), Retry: &task.Retry{Attempts: 1}})
			}
			until(t, "it is found out", func() bool { return sys.Engines()[0].Refuses })
			st := sys.Engines()[0]
			require.False(t, st.Healthy)
			require.Contains(t, st.Reason, c.reason)
			require.False(t, st.Paused.IsZero())
			asked := refuses.asked.Load()
			until(t, "it is tried again", func() bool { return refuses.asked.Load() >= asked+2 })
			require.Less(t, refuses.asked.Load(), int64(30), "one at a time, with growing pauses")
			refuses.lie.Store(nil)
			for i := range n {
				r := await(t, sys, fmt.Sprint("t", i))
				require.Equal(t, task.Completed, r.State, "%+v", r.Error)
				require.Equal(t, fmt.Sprint("say ", i), r.Text())
			}
			require.False(t, sys.Engines()[0].Refuses)
			require.True(t, sys.Engines()[0].Healthy)
		})
	}
}

// TestAnAccountThatRunsOutOfCredit while its engine is paused for a rate limit is in the log: somebody must act.
func TestAnAccountThatRunsOutOfCredit(t *testing.T) {
	refuses, e := newLiar(t, "e")
	limit, spent := text(429, `{"error":{"message":"slow down"}}`), text(402, ``)
	refuses.lie.Store(&limit)
	var log lockedLog
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) }, e)
	submit(t, sys, &task.Spec{ID: "t", Prompt: "say it"})
	until(t, "it is paused", func() bool { return sys.Engines()[0].Refuses })
	refuses.lie.Store(&spent)
	until(t, "the log says it", func() bool { return strings.Contains(log.String(), "account has no credit") })
	asked := refuses.asked.Load()
	until(t, "it is tried again", func() bool { return refuses.asked.Load() > asked })
	refuses.lie.Store(nil)
	require.Equal(t, task.Completed, await(t, sys, "t").State)
	require.Equal(t, 2, strings.Count(log.String(), "engine refuses requests"), "once for each: %s", log.String())
}

// lockedLog is written by many actors.
type lockedLog struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// TestAGatewayWithNobodyBehindIt says 502 while its server restarts. That costs the few tasks there are no try, too; it does where it lasts, as a task may be what
// ends the server.
func TestAGatewayWithNobodyBehindIt(t *testing.T) {
	gateway, e := newLiar(t, "e")
	refusal := text(502, `<html>bad gateway</html>`)
	gateway.lie.Store(&refusal)
	sys := startWith(t, persisttest.NewStore(1), func(o *actors.Options) { o.Policy.BackoffMin, o.Policy.BackoffMax = time.Millisecond, time.Millisecond }, e)
	submit(t, sys, &task.Spec{ID: "poison", Prompt: "p", Retry: &task.Retry{Attempts: 2}})
	r := await(t, sys, "poison")
	require.Equal(t, task.Failed, r.State)
	require.EqualValues(t, 12, r.Attempt)
	asked := gateway.asked.Load()
	submit(t, sys, &task.Spec{ID: "t", Prompt: "say it", Retry: &task.Retry{Attempts: 1}})
	until(t, "it was tried", func() bool { return gateway.asked.Load() >= asked+4 })
	gateway.lie.Store(nil)
	require.Equal(t, "say it", func() string { r := await(t, sys, "t"); return r.Text() }())
}

// TestAGatewayThatRefusesFirst: however often it accepted nothing, a task has its ten free tries when the gateway has nobody behind it.
func TestAGatewayThatRefusesFirst(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		h := newHour(t, map[string]enginetest.Profile{"vllm": serving(enginetest.VLLM(), "vllm")}, "a")
		a := h.boot("a", "vllm")
		h.begin("a")
		h.is("vllm", 0, 20*time.Minute, enginetest.State{Is: enginetest.Overloaded})
		h.is("vllm", 20*time.Minute, 23*time.Minute, enginetest.State{Is: enginetest.Overloaded, Status: 502})
		time.Sleep(time.Second)
		h.give(a, "vllm", 3)
		h.check(a, nil)
	})
}

// TestARequestThatIsAlwaysRefused, as it alone is over a rate limit, holds up no other task.
func TestARequestThatIsAlwaysRefused(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "large") {
			text(429, `{"error":{"message":"more tokens than a minute has"}}`)(w, r)
			return
		}
		_, _ = io.WriteString(w, `{"data":[{"id":"m"}],"choices":[{"message":{"content":"a"},"finish_reason":"stop"}]}`)
	}))
	t.Cleanup(s.Close)
	h, err := engine.NewHTTP(engine.HTTPOptions{Name: "e", URL: s.URL})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	sys := start(t, persisttest.NewStore(1), actors.Engine{Engine: h, Concurrency: 1})
	submit(t, sys, &task.Spec{ID: "large", Prompt: "large"})
	for i := range 50 {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"})
	}
	for i := range 50 {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("t", i)).State)
	}
}

// TestAnEngineWithLessRoomThanConfigured refuses what is too much at once: it stays busy, and few requests are refused.
func TestAnEngineWithLessRoomThanConfigured(t *testing.T) {
	const room, n = 3, 300
	var running, refused, most atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/chat/completions" {
			_, _ = io.WriteString(w, `{"data":[{"id":"m"}]}`)
			return
		}
		now := running.Add(1)
		if now > room {
			running.Add(-1)
			refused.Add(1)
			text(429, `{"error":{"message":"too many at once"}}`)(w, r)
			return
		}
		most.Store(max(most.Load(), now))
		select {
		case <-time.After(2 * time.Millisecond): // how long an answer takes
		case <-r.Context().Done():
		}
		running.Add(-1) // before the client can send the next one
		_, _ = io.WriteString(w, `{"choices":[{"message":{"content":"a"},"finish_reason":"stop"}]}`)
	}))
	t.Cleanup(s.Close)
	h, err := engine.NewHTTP(engine.HTTPOptions{Name: "e", URL: s.URL})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	sys := startWith(t, persisttest.NewStore(2), func(o *actors.Options) { o.Policy.BackoffMin = time.Millisecond }, actors.Engine{Engine: h, Concurrency: 32, Prefetch: 32})
	for i := range n {
		submit(t, sys, &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p", Retry: &task.Retry{Attempts: 1}})
	}
	for i := range n {
		require.Equal(t, task.Completed, await(t, sys, fmt.Sprint("t", i)).State)
	}
	require.EqualValues(t, room, most.Load())
	require.Less(t, refused.Load(), int64(n/2), "%d tasks", n)
}
