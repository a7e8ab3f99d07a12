package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
)

func post(path, body string, headers ...string) string {
	return "POST " + path + " HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(headers, "\r\n") + fmt.Sprintf("\r\nContent-Length: %d\r\n\r\n", len(body)) + body
}

// TestBodiesWaitForRoom: of one tenant as many are decoded at once as there is room for, and the others wait, without holding up another tenant.
func TestBodiesWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lim := api.DefaultLimits()
		lim.BodyMax, lim.LineMax, lim.BodiesMax = 1<<20, 1<<20, 1<<10
		f := apitest.New()
		var within atomic.Int64
		leave := make(chan bool)
		f.BeforeSubmit = func([]*task.Spec) error { within.Add(1); <-leave; return nil }
		opt, keys := keyed(t, access.Caller{Tenant: "acme", Role: apikey.Submit}, access.Caller{Tenant: "lab", Role: apikey.Submit})
		call := piped(t, f, api.WithLimits(lim), opt)
		body := `{"prompt":"` + strings.Repeat("p", 800_000) + `"}`
		_, first := call(post("/v1/tasks", body, asJSON, keys[0]))
		_, second := call(post("/v1/tasks", body, asJSON, keys[0]))
		synctest.Wait()
		require.EqualValues(t, 1, within.Load(), "the second one waits")
		_, other := call(post("/v1/tasks", body[:len(body)-300_000]+`"}`, asJSON, keys[1]))
		synctest.Wait()
		require.EqualValues(t, 2, within.Load(), "another tenant's does not")
		leave <- true
		leave <- true
		leave <- true
		require.Equal(t, http.StatusCreated, statusOf(t, first))
		require.Equal(t, http.StatusCreated, statusOf(t, second))
		require.Equal(t, http.StatusCreated, statusOf(t, other))

		_, first = call(post("/v1/tasks", body, asJSON, keys[0]))
		synctest.Wait()
		_, second = call(post("/v1/tasks", body, asJSON, keys[0]))
		time.Sleep(lim.ReadTimeout + time.Second)
		require.Equal(t, http.StatusTooManyRequests, statusOf(t, second))
		leave <- true
		require.Equal(t, http.StatusCreated, statusOf(t, first))
	})
}

// TestAStreamIsReadAsThereIsRoom: it may be longer than all that a node holds at once, and no more is read of it than that.
func TestAStreamIsReadAsThereIsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lim := api.DefaultLimits()
		lim.BodyMax, lim.LineMax, lim.BodiesMax = 1<<20, 1<<20, 1<<10
		const room, lines = 2*(1<<20+256<<10) + 1<<20, 100 // bytes: what BodiesMax is at least, and what pipes and buffers have
		f := apitest.New()
		leave := make(chan bool)
		f.BeforeSubmit = func([]*task.Spec) error { <-leave; return nil }
		call := piped(t, f, api.WithLimits(lim))
		line := `{"prompt":"` + strings.Repeat("p", 500_000) + `"}` + "\n"
		conn, in := call("")
		var sent atomic.Int64
		go func() {
			_, _ = fmt.Fprintf(conn, "POST /v1/tasks HTTP/1.1\r\nHost: localhost\r\n%s\r\nContent-Length: %d\r\n\r\n", asNDJSON, lines*len(line))
			for range lines {
				n, err := conn.Write([]byte(line))
				if sent.Add(int64(n)); err != nil {
					return
				}
			}
		}()
		time.Sleep(time.Second)
		synctest.Wait()
		require.Less(t, sent.Load(), int64(room))
		close(leave)
		require.Equal(t, http.StatusOK, statusOf(t, in))
		require.Equal(t, lines, f.Len())
	})
}
