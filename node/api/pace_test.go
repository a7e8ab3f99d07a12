package api_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// pipes is a listener whose connections hold nothing that was not read, in a synctest bubble.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { close(p.closed); return nil }
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }

// piped serves svc within a bubble; call makes a request on a connection of its own, whose answer is read by the caller.
func piped(t *testing.T, svc api.Service, opts ...api.Option) (call func(request string) (net.Conn, *bufio.Reader)) {
	s, err := api.New(svc, append([]api.Option{api.WithLogger(slog.New(slog.DiscardHandler))}, opts...)...)
	require.NoError(t, err)
	l := &pipes{make(chan net.Conn), make(chan struct{})}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(func() {
		cancel()
		_ = s.Shutdown(ctx)
		if err := <-served; err != nil && !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
		time.Sleep(time.Second) // net/http lingers after it closed a connection
	})
	return func(request string) (net.Conn, *bufio.Reader) {
		ours, theirs := net.Pipe()
		l.conns <- theirs
		t.Cleanup(func() { _ = ours.Close() })
		if request != "" {
			go func() { _, _ = io.WriteString(ours, request) }()
		}
		return ours, bufio.NewReader(ours)
	}
}

func get(path string, headers ...string) string {
	text := "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n"
	for _, h := range headers {
		text += h + "\r\n"
	}
	return text + "\r\n"
}

// statusOf is the status of the answer that comes next.
func statusOf(t *testing.T, r *bufio.Reader) int {
	t.Helper()
	res, err := http.ReadResponse(r, nil)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, res.Body)
	require.NoError(t, err)
	return res.StatusCode
}

// keysOf are the keys that a gate knows.
type keysOf map[string]apikey.Key

func (k keysOf) Get(_ context.Context, id string) (apikey.Key, error) {
	if key, ok := k[id]; ok {
		return key, nil
	}
	return apikey.Key{}, fault.New(fault.NotFound, "apikey", id, "no such key")
}

// keyed is an option that asks for keys, and the header with a key of each caller.
func keyed(t *testing.T, callers ...access.Caller) (opt api.Option, headers []string) {
	t.Helper()
	known := keysOf{}
	for _, c := range callers {
		text, root, err := apikey.NewRoot() // a key like any other
		require.NoError(t, err)
		known[root.ID] = apikey.Key{ID: root.ID, Hash: root.Hash, Name: c.Name, Tenant: c.Tenant, Role: c.Role}
		headers = append(headers, "Authorization: Bearer "+text)
	}
	return api.WithAccess(api.Access{Gate: access.New(false, apikey.Root{}, known, time.Now)}), headers
}

// TestAClientThatDoesNotReadLosesItsSlot, and one that does not send its body, whether its handler reads that or not.
func TestAClientThatDoesNotReadLosesItsSlot(t *testing.T) {
	for name, request := range map[string]string{
		"a document":         get("/openapi.json"),
		"a small answer":     get("/v1/status"),
		"a body for nothing": "DELETE /v1/tasks/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n",
		"a body":             "POST /v1/tasks/x/cancel HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n",
		"a stream":           "POST /v1/tasks HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-ndjson\r\nContent-Length: 9\r\n\r\n{}\n",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lim := api.DefaultLimits()
				lim.RequestsMax = 1
				call := piped(t, apitest.New(), api.WithLimits(lim))
				slow, _ := call(request)
				synctest.Wait()
				time.Sleep(max(lim.ReadTimeout, lim.StreamIdle) + lim.WriteTimeout + time.Second)
				_, in := call(get("/v1/status"))
				require.Equal(t, http.StatusOK, statusOf(t, in))
				_ = slow.SetReadDeadline(time.Now().Add(time.Minute))
				_, err := io.Copy(io.Discard, slow)
				require.NoError(t, err, "the connection is closed")
			})
		})
	}
}

// TestAClientThatReadsSlowlyGetsTheWholeAnswer, however long that takes, and one that follows a stream sees it go on.
func TestAClientThatReadsSlowlyGetsTheWholeAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lim := api.DefaultLimits()
		f := apitest.New()
		f.Submit(t.Context(), []*task.Spec{{ID: "long", Prompt: strings.Repeat("p", 1<<20)}})
		call := piped(t, f, api.WithLimits(lim))
		conn, _ := call(get("/v1/tasks/long", "Connection: close"))
		size, piece := 0, make([]byte, 8<<10)
		for err := error(nil); !errors.Is(err, io.EOF); {
			time.Sleep(lim.WriteTimeout / 20)
			var n int
			n, err = io.ReadFull(conn, piece)
			size += n
			require.True(t, err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF), "%v after %d bytes", err, size)
			if errors.Is(err, io.ErrUnexpectedEOF) {
				break
			}
		}
		require.Greater(t, size, 1<<20)

		_, in := call(get("/v1/results?follow=true"))
		res, err := http.ReadResponse(in, nil)
		require.NoError(t, err)
		begun := time.Now()
		for lines := bufio.NewReader(res.Body); time.Since(begun) < 3*max(lim.ReadTimeout, lim.WriteTimeout); {
			_, err := lines.ReadString('\n')
			require.NoError(t, err)
		}
	})
}

// TestHTTP2HasTheSameTimes: a stream that is read goes on, and a client that reads nothing loses its slot.
func TestHTTP2HasTheSameTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lim := api.DefaultLimits()
		lim.RequestsMax = 2
		f := apitest.New()
		f.Submit(t.Context(), []*task.Spec{{ID: "long", Prompt: strings.Repeat("p", 1<<20)}})
		call := piped(t, f, api.WithLimits(lim))
		client := http.Client{Transport: &http.Transport{Protocols: new(http.Protocols), DisableCompression: true,
			HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				c, _ := call("")
				return c, nil
			}}}
		client.Transport.(*http.Transport).Protocols.SetUnencryptedHTTP2(true)
		defer client.CloseIdleConnections()
		res, err := client.Get("http://localhost/v1/results?follow=true")
		require.NoError(t, err)
		require.Equal(t, 2, res.ProtoMajor)
		slow, err := client.Get("http://localhost/v1/tasks/long")
		require.NoError(t, err)
		begun := time.Now()
		for lines := bufio.NewReader(res.Body); time.Since(begun) < 3*max(lim.ReadTimeout, lim.WriteTimeout); {
			_, err := lines.ReadString('\n')
			require.NoError(t, err)
		}
		again, err := client.Get("http://localhost/v1/tasks/long")
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, again.StatusCode, "there is room")
		_, err = io.Copy(io.Discard, again.Body)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, slow.Body)
		require.Error(t, err)
		require.NoError(t, res.Body.Close())
	})
}

// TestAKeyIsAskedForBeforeASlot: who shows none occupies few slots, and who shows a bad one none.
func TestAKeyIsAskedForBeforeASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lim := api.DefaultLimits()
		lim.RequestsMax = 16
		opt, keys := keyed(t, access.Caller{Tenant: "acme", Role: apikey.Submit}, access.Caller{Tenant: "lab", Role: apikey.Submit}, access.Caller{Tenant: tenant.Default, Role: apikey.Admin})
		call := piped(t, apitest.New(), api.WithLimits(lim), opt)
		for range 2 * lim.RequestsMax {
			call(get("/openapi.json")) // and is not read
			call(get("/v1/tasks", "Authorization: Bearer nothing"))
		}
		for range 2 * lim.RequestsMax {
			call(get("/openapi.json", keys[0]))
			call(get("/v1/tasks", keys[0]))
		}
		synctest.Wait()
		for _, key := range keys[1:] {
			_, in := call(get("/v1/status", key))
			require.Equal(t, http.StatusOK, statusOf(t, in))
		}
		_, in := call(get("/v1/status"))
		require.Equal(t, http.StatusUnauthorized, statusOf(t, in))
	})
}
