package engine

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestAnEngineIsJudgedByItsAnswers: what its /health says, or its list of models, does not matter while somebody is there.
func TestAnEngineIsJudgedByItsAnswers(t *testing.T) {
	const list = `{"data":[{"id":"m"}]}`
	for _, c := range []struct {
		name           string
		configured     []string
		health, models int
		body           string
		want           []string // nil: it cannot be used
	}{
		{"billed", nil, 402, 200, list, []string{"m"}},
		{"wants another key", nil, 401, 200, list, []string{"m"}},
		{"only POST", nil, 405, 200, list, []string{"m"}},
		{"fails", nil, 500, 200, list, []string{"m"}},
		{"neither exists", []string{"glm"}, 404, 404, `{}`, []string{"glm"}},
		{"neither exists, and no models are configured", nil, 404, 404, `{}`, nil},
		{"the list wants another key", []string{"glm"}, 404, 401, `{}`, []string{"glm"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var asked atomic.Int32
			h := newHTTP(t, HTTPOptions{Models: c.configured}, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/health" {
					asked.Add(1)
					w.WriteHeader(c.health)
					return
				}
				w.WriteHeader(c.models)
				_, _ = io.WriteString(w, c.body)
			})
			err := well(t.Context(), h)
			var models []string
			if err == nil {
				models, err = h.Models(t.Context())
			}
			require.Equal(t, c.want, models)
			require.Equal(t, c.want == nil, err != nil)
			require.Zero(t, asked.Load(), "/health may be slow or billed")
		})
	}
	h, err := NewHTTP(HTTPOptions{Name: "e", URL: "http://e", Models: []string{"glm"}, Dial: func(context.Context) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}})
	require.NoError(t, err)
	require.Equal(t, fault.Unavailable, fault.KindOf(well(t.Context(), h)), "nobody is there")
	_, err = h.Do(t.Context(), ask("x"))
	_, free := errors.AsType[*task.Refusing](err)
	require.True(t, free, "nobody was asked: %v", err)
}

// TestAListThatIsNotRepeated: an engine that serves tasks may refuse to list its models again, or be too busy.
func TestAListThatIsNotRepeated(t *testing.T) {
	var status atomic.Int32
	status.Store(200)
	h := newHTTP(t, HTTPOptions{}, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/v1/models":
			_, _ = io.WriteString(w, okBody)
		case status.Load() == 0: // too busy
			<-r.Context().Done()
		default:
			w.WriteHeader(int(status.Load()))
			_, _ = io.WriteString(w, `{"data":[{"id":"m"}]}`)
		}
	})
	list := func() ([]string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		return h.Models(ctx)
	}
	for _, s := range []int32{200, 429, 500, 503, 404} {
		status.Store(s)
		models, err := h.Models(t.Context())
		require.NoError(t, err, "%d", s)
		require.Equal(t, []string{"m"}, models)
	}
	status.Store(0)
	_, err := list()
	require.Equal(t, fault.Timeout, fault.KindOf(err), "it answers nothing at all")
	_, err = h.Do(t.Context(), ask("x"))
	require.NoError(t, err)
	models, err := list()
	require.NoError(t, err, "it answers tasks")
	require.Equal(t, []string{"m"}, models)
}
