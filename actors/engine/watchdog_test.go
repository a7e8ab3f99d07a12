package engine

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// countingEngine has counters that change until a given time.
type countingEngine struct {
	*Echo
	until time.Time
}

func (e countingEngine) Counters(context.Context) uint64 {
	if e.until.IsZero() {
		return 0
	}
	return uint64(min(time.Now().Unix(), e.until.Unix()))
}

func TestWatchdog(t *testing.T) {
	const minute = time.Minute
	for name, c := range map[string]struct {
		needs       time.Duration // for the request
		countsFor   time.Duration // The counters change for this time.
		othersTake  time.Duration // The engine answers other requests, one after the other.
		try         int
		unreachable bool // The task does not renew the lease.
		endsAfter   time.Duration
		kind        fault.Kind
		message     string
	}{
		"an engine without counters is slow": {needs: 170 * time.Second, endsAfter: 170 * time.Second},
		"an engine without counters hangs": {needs: 50 * minute, endsAfter: 3 * minute, kind: fault.Timeout,
			message: "no sign of progress"},
		"the third try waits longer": {needs: 11 * minute, try: 3, endsAfter: 11 * minute},
		"the counters change":        {needs: 50 * minute, countsFor: 50 * minute, endsAfter: 50 * minute},
		"the counters stop": {
			needs: 50 * minute, countsFor: 20 * minute, endsAfter: 23 * minute, kind: fault.Timeout, message: "no sign of progress"},
		"the counters never stop": {
			needs: 99 * minute, countsFor: 99 * minute, endsAfter: 60 * minute, kind: fault.Timeout, message: "task.timeout_max"},
		"a long answer beside short ones": {needs: 9 * minute, othersTake: time.Second, endsAfter: 9 * minute},
		"one request hangs beside short ones": {
			needs: 50 * minute, othersTake: time.Second, endsAfter: 10 * minute, kind: fault.Timeout, message: "answers other requests"},
		"the lease is not renewed": {
			needs: 50 * minute, countsFor: 50 * minute, unreachable: true, endsAfter: 90 * time.Second,
			kind: fault.Unavailable, message: "lease"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				engine := countingEngine{Echo: NewEcho(EchoOptions{})}
				if c.countsFor > 0 {
					engine.until = began.Add(c.countsFor)
				}
				d := watchdog{engine: engine, progress: &progressMonitor{}, renew: func(_ context.Context, x *task.Work) {
					if !c.unreachable {
						x.Extend(90 * time.Second)
					}
				}}
				go func() {
					for sent := time.Now(); c.othersTake > 0 && wait(t.Context(), c.othersTake) == nil; sent = time.Now() {
						d.progress.answered(sent)
					}
				}()
				x := &task.Work{ID: "a", Left: 90 * time.Second, Timeout: minute, Limit: time.Hour,
					Record: task.Record{Tries: max(c.try, 1)}}
				x.Arrive(nil, task.NewHeld(func() time.Duration { return time.Since(began) }))
				err := d.run(t.Context(), x, func(ctx context.Context) error { return wait(ctx, c.needs) })
				require.InDelta(t, c.endsAfter.Seconds(), time.Since(began).Seconds(), 15)
				if c.message == "" {
					require.NoError(t, err)
					require.Positive(t, x.Remaining(), "the lease is valid")
					return
				}
				require.ErrorContains(t, err, c.message)
				require.Equal(t, c.kind, fault.KindOf(err))
			})
		})
	}
}

// An engine such as Ollama answers its requests in turn, so the last one waits for all others.
func TestARequestMayWaitInTheQueueOfAnEngine(t *testing.T) {
	timing := requestTiming{age: 30 * time.Minute, sinceAnswer: 4 * time.Minute, sinceCounted: 30 * time.Minute,
		slowest: 26 * time.Minute, timeout: time.Minute, limit: time.Hour, try: 1}
	require.Nil(t, timing.overdue())
	timing.slowest = time.Second
	require.NotNil(t, timing.overdue())
}

func TestCounters(t *testing.T) {
	for name, c := range map[string]struct{ path, body string }{
		"vLLM":         {"/metrics", "process_cpu_seconds_total %[2]d\nvllm:generation_tokens_total{engine=\"0\"} %[1]d.0\n"},
		"glm-worker":   {"/metrics", "glm_worker_http_requests_total %[2]d\nglm_worker_decode_steps_total %[1]d\n"},
		"llama-server": {"/slots", `[{"id":0,"t":%[2]d,"next_token":[{"n_decoded":%[1]d}]}]`},
		"a service":    {"/other", "%d %d"},
	} {
		t.Run(name, func(t *testing.T) {
			var tokens, requests atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if n := requests.Add(1); r.URL.Path == c.path {
					fmt.Fprintf(w, c.body, tokens.Load(), n)
				} else {
					http.NotFound(w, r)
				}
			}))
			defer server.Close()
			h, err := NewHTTP(HTTPOptions{URL: server.URL})
			require.NoError(t, err)
			defer h.Close()
			e := WithAliases(h, []string{"fast"})
			idle := countersOf(t.Context(), e)
			require.Equal(t, idle, countersOf(t.Context(), e), "other values are no progress")
			tokens.Add(1)
			if c.path == "/other" {
				require.Zero(t, countersOf(t.Context(), e))
				require.EqualValues(t, len(counterSources), requests.Load(), "a missing path is requested once")
				return
			}
			require.NotEqual(t, idle, countersOf(t.Context(), e))
		})
	}
}
