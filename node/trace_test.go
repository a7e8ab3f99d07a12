package node

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/open-autoglm/autoglm/cluster/trace"
)

// ended is a SpanProcessor that gives each span to a test as it ends.
type ended chan sdk.ReadOnlySpan

func (c ended) OnStart(context.Context, sdk.ReadWriteSpan) {}
func (c ended) OnEnd(s sdk.ReadOnlySpan)                   { c <- s }
func (c ended) Shutdown(context.Context) error             { return nil }
func (c ended) ForceFlush(context.Context) error           { return nil }

// until collects spans until there are so many of each name.
func (c ended) until(t *testing.T, counts map[string]int) (all []sdk.ReadOnlySpan) {
	t.Helper()
	late := time.After(30 * time.Second)
	for {
		missing := 0
		for name, n := range counts {
			for _, s := range all {
				if s.Name() == name {
					n--
				}
			}
			missing += max(0, n)
		}
		if missing == 0 {
			return all
		}
		select {
		case s := <-c:
			all = append(all, s)
		case <-late:
			t.Fatalf("%d spans are missing:\n%s", missing, drawn(all))
		}
	}
}

// drawn shows traces as trees, without what differs between runs.
func drawn(all []sdk.ReadOnlySpan) string {
	slices.SortStableFunc(all, func(a, b sdk.ReadOnlySpan) int {
		if c := a.StartTime().Compare(b.StartTime()); c != 0 {
			return c
		}
		return strings.Compare(a.Name(), b.Name())
	})
	names := map[oteltrace.SpanID]string{}
	for _, s := range all {
		names[s.SpanContext().SpanID()] = s.Name()
	}
	var out strings.Builder
	var draw func(parent oteltrace.SpanID, indent string)
	draw = func(parent oteltrace.SpanID, indent string) {
		for _, s := range all {
			if s.Parent().SpanID() != parent && (indent != "" || names[s.Parent().SpanID()] != "") {
				continue
			}
			fmt.Fprintf(&out, "%s%s (%v)", indent, s.Name(), s.SpanKind())
			var attrs []string
			for _, a := range s.Attributes() {
				value := a.Value.String()
				switch a.Key {
				case "autoglm.node", "autoglm.request.id", "server.address":
					value = "…"
				}
				attrs = append(attrs, fmt.Sprintf(" %s=%s", a.Key, value))
			}
			slices.Sort(attrs)
			out.WriteString(strings.Join(attrs, ""))
			for _, l := range s.Links() {
				fmt.Fprintf(&out, " -> %s", names[l.SpanContext.SpanID()])
			}
			out.WriteString("\n")
			draw(s.SpanContext().SpanID(), indent+"  ")
		}
	}
	draw(oteltrace.SpanID{}, "")
	return out.String()
}

// TestSpans: the whole trace of a task that failed once and was called back is as testdata/trace.txt has it. Engine and receiver are told the span
// that asks them, so that what they record is under it.
func TestSpans(t *testing.T) {
	var calls atomic.Int32
	type asked struct{ parent, state, baggage string }
	heard := make(chan asked, 8)
	hear := func(r *http.Request) {
		heard <- asked{r.Header.Get(trace.Header), r.Header.Get(trace.StateHeader), r.Header.Get(trace.BaggageHeader)}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"data":[{"id":"m"}]}`) })
	mux.HandleFunc("POST /v1/chat/completions", func(w http.ResponseWriter, r *http.Request) {
		hear(r)
		if calls.Add(1) == 1 {
			http.Error(w, "secret words of an engine", http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, `{"model":"m-1","choices":[{"finish_reason":"stop","message":{"content":"a secret answer"}}],"usage":{"prompt_tokens":7,"completion_tokens":3}}`)
	})
	mux.HandleFunc("POST /callback", func(_ http.ResponseWriter, r *http.Request) { hear(r) })
	far := httptest.NewServer(mux)
	t.Cleanup(far.Close)

	spans := make(ended, 100)
	c := testConfig(t)
	c.Engines = []EngineConfig{{URL: far.URL, Name: "far"}}
	n := boot(t, c, WithTracer(trace.NewTracer(spans)))
	const id, client = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	submit := func(name, flags string) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.HTTPAddr()+"/v1/tasks?secret=1",
			strings.NewReader(fmt.Sprintf(`{"task_id":%q,"prompt":"a secret prompt","model":"m","callback_url":"%s/callback"}`, name, far.URL)))
		require.NoError(t, err)
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set(trace.Header, "00-"+id+"-"+client+"-"+flags)
		req.Header.Set(trace.StateHeader, "vendor=1")
		req.Header.Set(trace.BaggageHeader, "user=7")
		res, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		res.Body.Close()
		require.Equal(t, http.StatusCreated, res.StatusCode)
	}
	submit("a", "01")
	all := spans.until(t, map[string]int{"POST /v1/tasks": 1, "task": 1, "callback": 1, "chat m": 2, "batch": 2})
	got := drawn(all)
	require.NotContains(t, got, "secret")
	if *rewrite {
		require.NoError(t, os.WriteFile("testdata/trace.txt", []byte(got), 0o644))
	}
	want, err := os.ReadFile("testdata/trace.txt")
	require.NoError(t, err)
	require.Equal(t, string(want), got)

	for _, s := range all {
		if s.Name() == "POST /v1/tasks" {
			require.Equal(t, client, s.Parent().SpanID().String())
		}
		if s.Name() == "batch" {
			require.NotEqual(t, id, s.SpanContext().TraceID().String(), "it serves many traces")
			continue
		}
		require.Equal(t, id, s.SpanContext().TraceID().String())
		if s.Name() == "chat m" || s.Name() == "callback" {
			x := asked{parent: "00-" + id + "-" + s.SpanContext().SpanID().String() + "-01"}
			if s.Name() == "chat m" {
				x.state, x.baggage = "vendor=1", "user=7"
				require.Equal(t, "vendor=1", s.SpanContext().TraceState().String())
			}
			require.Equal(t, x, <-heard)
		}
	}

	// The client decided against a trace: it is passed on as it came.
	submit("b", "00")
	parent := "00-" + id + "-" + client + "-00"
	require.Equal(t, asked{parent, "vendor=1", "user=7"}, <-heard)
	require.Equal(t, asked{parent: parent}, <-heard)
	require.Empty(t, spans)
}

// TestSpanOfATool checks the kinds that OpenTelemetry's conventions for generative AI specify.
func TestSpanOfATool(t *testing.T) {
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	t.Cleanup(shop.Close)
	spans := make(ended, 100)
	c := testConfig(t)
	c.Engines, c.Tools.AllowedNets = []EngineConfig{{URL: EngineEcho, Models: []string{"m"}}}, []string{"127.0.0.1"}
	n := boot(t, c, WithTracer(trace.NewTracer(spans)))
	spec := map[string]any{"prompt": "x", "model": "m", "steps": []any{map[string]any{"http": map[string]any{"url": shop.URL}}}}
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", spec, nil).StatusCode)
	got := drawn(spans.until(t, map[string]int{"task": 1, "chat m": 1, "execute_tool http": 1}))
	require.Contains(t, got, "chat m (client)")
	require.Contains(t, got, "execute_tool http (internal)")
}
