package api_test

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
)

var (
	acmeReader = access.Caller{Tenant: "acme", Role: apikey.Read}
	labReader  = access.Caller{Tenant: "lab", Role: apikey.Read}
)

// capture returns an option that stores the server.
func capture(server **api.Server) api.Option { return func(s *api.Server) { *server = s } }

func isClosed(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

func TestIdleConnectionsGiveWayToClientsWithKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 8
		var s *api.Server
		keys, header := keyed(t, acmeReader)
		call := piped(t, apitest.New(), keys, capture(&s))
		s.SetConnectionsMax(limit)
		known, knownIn := call(get("/v1/status", header[0]))
		require.Equal(t, http.StatusOK, statusOf(t, knownIn))

		var strangers []net.Conn
		for i := range 5 * limit { // They send nothing, half a request, or a request without a key.
			request := []string{"", "GET /v1/sta", get("/v1/status"), get("/healthz")}[i%4]
			c, in := call(request)
			if i%4 >= 2 {
				statusOf(t, in)
			}
			strangers = append(strangers, c)
			synctest.Wait()
		}
		for i, c := range strangers {
			require.Equal(t, i < len(strangers)-(limit-1), isClosed(c), "connection %d", i)
		}

		go func() { _, _ = io.WriteString(known, get("/v1/status", header[0])) }()
		require.Equal(t, http.StatusOK, statusOf(t, knownIn), "the connection that had a key is still open")
		_, in := call(get("/v1/status", header[0]))
		require.Equal(t, http.StatusOK, statusOf(t, in), "a new client with a key gets through")
	})
}

func TestATenantCannotKeepAllConnectionsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *api.Server
		keys, header := keyed(t, acmeReader, labReader)
		call := piped(t, apitest.New(), keys, capture(&s))
		s.SetConnectionsMax(8)
		statuses := map[int]int{}
		var stream *bufio.Reader
		for range 20 {
			_, in := call(get("/v1/results?follow=true", header[0]))
			res, err := http.ReadResponse(in, nil)
			require.NoError(t, err)
			if statuses[res.StatusCode]++; stream == nil {
				stream = bufio.NewReader(res.Body)
			}
			synctest.Wait()
		}
		require.Equal(t, map[int]int{http.StatusOK: 3, http.StatusTooManyRequests: 17}, statuses)
		_, in := call(get("/v1/status", header[1]))
		require.Equal(t, http.StatusOK, statusOf(t, in))
		_, err := stream.ReadString('\n')
		require.NoError(t, err, "the oldest stream continues with a sign of life")
	})
}
