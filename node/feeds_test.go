package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// sourceIs waits until a source is as ok wants.
func sourceIs(t *testing.T, n *Node, name string, ok func(*wire.Source) bool) wire.Source {
	t.Helper()
	changed, stop := n.sys.Router.Watch(feedactor.Key(name))
	defer stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		var s wire.Source
		call(t, n, "GET", "/v1/sources/"+name, nil, &s)
		if ok(&s) {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
			require.Fail(t, "the source does not come so far", "%+v", s)
		}
	}
}

// TestSourceOfARedisStream: messages become tasks of a real node, with their traces, and a restart continues behind them.
func TestSourceOfARedisStream(t *testing.T) {
	t.Setenv("BROKER_REDIS", brokertest.Password)
	broker, c := brokertest.NewRedis(t), testConfig(t)
	c.Broker.Allow = []string{"127.0.0.1"}
	n := boot(t, c)
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	require.NoError(t, broker.DB.XAdd(t.Context(), &redis.XAddArgs{Stream: "in", Values: []string{"text", "one", "autoglm-task-id", "one", "traceparent", parent}}).Err())
	var s wire.Source
	def := map[string]any{"name": "orders", "url": broker.URL("in"), "password_env": "BROKER_REDIS", "task": map[string]any{"prompt": "say {text}"}}
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/sources", def, &s).StatusCode)
	require.Equal(t, "running", s.Status)
	require.Equal(t, "default", s.Tenant)
	sourceIs(t, n, "orders", func(s *wire.Source) bool { return s.Tasks == 1 && s.Behind != nil && *s.Behind == 0 })
	var done wire.Task
	call(t, n, "GET", "/v1/tasks/one?wait=20s", nil, &done)
	require.Equal(t, "say one", done.Answer)
	require.Equal(t, "0af7651916cd43dd8448eb211c80319c", done.TraceID)

	halt(t, n)
	broker.Send("in", brokertest.Texts(`{"text":"two"}`)...)
	n = boot(t, c)
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/sources", def, nil).StatusCode, "the same again is harmless")
	sourceIs(t, n, "orders", func(s *wire.Source) bool { return s.Tasks == 2 })
	def["group"] = "other"
	require.Equal(t, http.StatusConflict, call(t, n, "POST", "/v1/sources", def, nil).StatusCode)

	var all wire.Sources
	call(t, n, "GET", "/v1/sources", nil, &all)
	require.Len(t, all.Sources, 1)
	for verb, status := range map[string]string{"pause": "paused", "resume": "running"} {
		call(t, n, "POST", "/v1/sources/orders/"+verb, nil, &s)
		require.Equal(t, status, s.Status)
	}
	require.Equal(t, http.StatusNoContent, call(t, n, "DELETE", "/v1/sources/orders", nil, nil).StatusCode)
	require.Equal(t, http.StatusNotFound, call(t, n, "GET", "/v1/sources/orders", nil, nil).StatusCode)
	require.Equal(t, http.StatusNotFound, call(t, n, "POST", "/v1/sources/orders/pause", nil, nil).StatusCode)
}

// TestSourceWaitsForItsQuota: messages stay at the broker while the tenant has no room for tasks.
func TestSourceWaitsForItsQuota(t *testing.T) {
	t.Setenv("BROKER_REDIS", brokertest.Password)
	broker, c := brokertest.NewRedis(t), testConfig(t)
	c.Broker.Allow = []string{"127.0.0.1"}
	n := boot(t, c)
	require.Equal(t, http.StatusOK, call(t, n, "PUT", "/v1/quotas/default", map[string]any{"hard": map[string]any{"queued": 2}}, nil).StatusCode)
	require.Eventually(t, func() bool { return n.sys.Quota.Limited("default") }, 20*time.Second, 10*time.Millisecond)
	later := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	broker.Send("in", brokertest.Texts(`{"task_id":"a","prompt":"p","not_before":"`+later+`"}`, `{"task_id":"b","prompt":"p","not_before":"`+later+`"}`, `{"task_id":"c","prompt":"p"}`)...)
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/sources", map[string]any{"name": "s", "url": broker.URL("in"), "password_env": "BROKER_REDIS"}, nil).StatusCode)
	s := sourceIs(t, n, "s", func(s *wire.Source) bool { return s.Status == "waiting" })
	require.Equal(t, "overloaded", s.Error.Kind)
	require.Equal(t, http.StatusNotFound, call(t, n, "GET", "/v1/tasks/c", nil, nil).StatusCode)
	require.Equal(t, http.StatusOK, call(t, n, "POST", "/v1/tasks/a/cancel", nil, nil).StatusCode)
	s = sourceIs(t, n, "s", func(s *wire.Source) bool { return s.Tasks == 3 && s.Status == "running" })
	require.Zero(t, s.Refused)
}

func TestSourcesThatAreRefused(t *testing.T) {
	n := boot(t, testConfig(t)) // which allows nothing
	for url, kind := range map[string]string{"redis://db/orders": "refused", "redis://u:hunter2@db/orders": "invalid", "mqtt://db/orders": "invalid"} {
		var p wire.Problem
		call(t, n, "POST", "/v1/sources", map[string]any{"name": "x", "url": url}, &p)
		require.Equal(t, kind, p.Kind, "%s: %+v", url, p)
		require.NotEmpty(t, p.Remedy, url)
	}
	var p wire.Problem
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "POST", "/v1/sources", map[string]any{"name": "x", "url": "redis://h/x", "grup": "y"}, &p).StatusCode)
	require.Contains(t, p.Detail+p.Key, "grup")
}

// stalledEngines answer no task.
func stalledEngines(t testing.TB) []EngineConfig {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	t.Cleanup(s.Close)
	return []EngineConfig{{URL: s.URL}}
}

// TestRequestIsAnsweredAfterARestart: the reply and the message of a sink come from the journal of a real node.
func TestRequestIsAnsweredAfterARestart(t *testing.T) {
	t.Setenv("BROKER_NATS", brokertest.Password)
	t.Setenv("SINK_NATS", brokertest.Password)
	s, c := brokertest.NewNATS(t), testConfig(t)
	c.Broker.Allow, c.Sink.Allow = []string{"127.0.0.1"}, []string{"127.0.0.1"}
	idle := c
	idle.Engines = stalledEngines(t)
	n := boot(t, idle)
	s.Create("out")
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/sinks", map[string]any{"name": "s", "url": s.URL("out"), "password_env": "SINK_NATS", "format": "text", "every": "1ms"}, nil).StatusCode)
	require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/sources", map[string]any{"name": "s", "url": s.URL("ask?jetstream=false"), "password_env": "BROKER_NATS"}, nil).StatusCode)
	sourceIs(t, n, "s", func(s *wire.Source) bool { return s.Behind != nil })
	inbox, err := s.Conn.SubscribeSync(s.Conn.NewInbox())
	require.NoError(t, err)
	require.NoError(t, s.Conn.PublishRequest("ask", inbox.Subject, []byte(`{"prompt":"hello"}`)))
	sourceIs(t, n, "s", func(s *wire.Source) bool { return s.Requests == 1 })
	halt(t, n)
	boot(t, c)
	reply, err := inbox.NextMsg(time.Minute)
	require.NoError(t, err)
	require.Contains(t, string(reply.Data), `"answer":"hello"`)
	require.Eventually(t, func() bool { return len(s.Read("out")) == 1 }, time.Minute, 100*time.Millisecond)
	require.Equal(t, "hello", string(s.Read("out")[0].Body))
}
