package mcptool

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func mustDo(t *testing.T, r *runner, name, arguments string) string {
	t.Helper()
	output, err := do(t.Context(), r, name, arguments)
	require.NoError(t, err)
	return output
}

func requireFault(t *testing.T, err error, kind fault.Kind, text string) {
	t.Helper()
	require.ErrorContains(t, err, text)
	require.Equal(t, kind, fault.KindOf(err), err)
	require.NotContains(t, err.Error(), testSecret)
}

func TestAServerOfTheOfficialSDK(t *testing.T) {
	for name, config := range map[string]tool.MCPServer{
		"stdio":          stdioConfig("server"),
		"http":           httpConfig(t, newHandler(nil)),
		"stateless http": httpConfig(t, newHandler(&mcp.StreamableHTTPOptions{Stateless: true, JSONResponse: true})),
	} {
		t.Run(name, func(t *testing.T) {
			config.Tools = []string{"pid", "offers", "leak", "key", "fail", "add", "missing"}
			r, _ := openRunner(t, config)
			var calls sync.WaitGroup
			for range 4 {
				calls.Go(func() {
					output, err := do(t.Context(), r, "add", `{"a": 2, "b": 3}`)
					assert.NoError(t, err)
					assert.Equal(t, `{"sum":5}`, output)
				})
			}
			calls.Wait()
			require.Equal(t, "key-1", mustDo(t, r, "key", ""))
			require.Equal(t, "token (hidden)", mustDo(t, r, "leak", ""))
			require.Equal(t, "false false false", mustDo(t, r, "offers", ""))

			var list Listing
			require.NoError(t, json.Unmarshal([]byte(mustDo(t, r, "", "")), &list))
			var names []string
			for _, info := range list.Tools {
				names = append(names, info.Name)
			}
			require.Equal(t, []string{"add", "fail", "key", "leak", "offers", "pid"}, names)
			require.Equal(t, "Adds two numbers.", list.Tools[0].Description)
			require.Contains(t, string(list.Tools[0].InputSchema), `"required":["a","b"]`)

			for _, c := range []struct{ tool, arguments, want string }{
				{"fail", "", "the tool fail failed: no order for (hidden)"},
				{"missing", "", "unknown tool"},
				{"add", `{"a": "two", "b": 3}`, "integer"},
				{"add", `[1]`, "not a JSON object"},
				{"add", `{"a": `, "not a JSON object"},
				{"crash", "", "use one of: pid, offers"},
			} {
				_, err := do(t.Context(), r, c.tool, c.arguments)
				requireFault(t, err, fault.Invalid, c.want)
			}
		})
	}
}

// The message is not from the SDK, which is slow with the race detector.
func TestAResponseAboveTheLimitKeepsTheSession(t *testing.T) {
	for _, mediaType := range []string{"application/json", "text/event-stream"} {
		handler := newHandler(nil)
		var huge atomic.Bool
		r, _ := openRunner(t, httpConfig(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if !huge.Swap(false) {
				handler.ServeHTTP(w, req)
				return
			}
			w.Header().Set("Content-Type", mediaType)
			_, _ = io.WriteString(w, "data: "+strings.Repeat("x", messageMax))
		})))
		mustDo(t, r, "pid", "")
		before := r.servers["test"].current
		huge.Store(true)
		_, err := do(t.Context(), r, "pid", "")
		requireFault(t, err, fault.TooLarge, "exceeds the limit")
		mustDo(t, r, "pid", "")
		require.Same(t, before, r.servers["test"].current)
	}
}

func TestHTTPStatusDecidesAboutARetry(t *testing.T) {
	for status, kind := range map[int]fault.Kind{401: fault.Refused, 403: fault.Refused, 404: fault.Invalid, 405: fault.Invalid,
		408: fault.Unavailable, 413: fault.TooLarge, 429: fault.Overloaded, 500: fault.Unavailable, 503: fault.Overloaded} {
		r, log := openRunner(t, httpConfig(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			http.Error(w, testSecret, status)
		})))
		_, err := do(t.Context(), r, "pid", "")
		requireFault(t, err, kind, http.StatusText(status))
		require.Equal(t, kind == fault.Overloaded, backoff.AskedBy(err) == 7*time.Second)
		r.Close()
		require.NotContains(t, log.String(), testSecret)
	}
}

func TestABrokenConnectionIsRetriedAndHidesTheURL(t *testing.T) {
	config := httpConfig(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	config.URL += "/private-path?k=abc"
	r, _ := openRunner(t, config)
	_, err := do(t.Context(), r, "pid", "")
	requireFault(t, err, fault.Unavailable, "the request to the MCP server failed")
	require.NotContains(t, err.Error(), "private-path")
}

func TestRedirectsStayAtTheHost(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the other host got a request") }))
	defer other.Close()
	r, _ := openRunner(t, httpConfig(t, http.RedirectHandler(other.URL, http.StatusTemporaryRedirect)))
	_, err := do(t.Context(), r, "pid", "")
	requireFault(t, err, fault.Refused, "redirects")

	mux := http.NewServeMux()
	mux.Handle("/mcp", http.RedirectHandler("/mcp/", http.StatusTemporaryRedirect))
	mux.Handle("/mcp/", newHandler(nil))
	r, _ = openRunner(t, httpConfig(t, mux))
	require.Equal(t, "key-1", mustDo(t, r, "key", ""))
}

func TestARestartedHTTPServerCostsNoAttempt(t *testing.T) {
	var handler atomic.Value
	r, _ := openRunner(t, httpConfig(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		handler.Load().(http.Handler).ServeHTTP(w, req)
	})))
	var sessions []*session
	for range 2 {
		handler.Store(newHandler(nil))
		require.Equal(t, "key-1", mustDo(t, r, "key", ""))
		sessions = append(sessions, r.servers["test"].current)
	}
	require.NotSame(t, sessions[0], sessions[1])
}

func TestAListOfToolsWithoutAnEnd(t *testing.T) {
	s := newTestServer()
	s.AddReceivingMiddleware(func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
			if method == "tools/list" {
				return &mcp.ListToolsResult{Tools: []*mcp.Tool{}, NextCursor: "again"}, nil
			}
			return next(ctx, method, req)
		}
	})
	clientSide, serverSide := mcp.NewInMemoryTransports()
	_, err := s.Connect(t.Context(), serverSide, nil)
	require.NoError(t, err)
	client, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, nil).Connect(t.Context(), clientSide, nil)
	require.NoError(t, err)
	defer client.Close()
	_, err = listTools(t.Context(), client)
	require.ErrorIs(t, err, errListTooLong)
}
