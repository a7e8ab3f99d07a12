package brokertest

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/cluster/testenv"
)

// startWithin is how long a server may take until it answers.
const startWithin = time.Minute

// Redis is a server that keeps each entry on disk before it answers.
type Redis struct {
	process
	t    testing.TB
	dir  string
	path string
	port int
	tls  []string // options; nil: without TLS
	DB   *redis.Client
}

// NewRedis starts a server.
func NewRedis(t testing.TB) *Redis { return newRedis(t, nil, nil) }

// NewRedisTLS starts a server that speaks only TLS, with files of its certificate, key and authority. Clients need a certificate of the same authority.
func NewRedisTLS(t testing.TB, client *tls.Config, cert, key, ca string) *Redis {
	return newRedis(t, client, []string{"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca})
}

func newRedis(t testing.TB, client *tls.Config, args []string) *Redis {
	s := &Redis{t: t, path: testenv.Installed(t, "redis-server", "redis-server"), dir: t.TempDir(), port: reserve(t), tls: args}
	s.DB = redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", s.port), Password: Password, Protocol: 2, ReadTimeout: startWithin, DisableIdentity: true, TLSConfig: client})
	t.Cleanup(func() {
		_ = s.DB.Close()
		s.Kill()
	})
	s.Start()
	return s
}

// URL is that of a stream.
func (s *Redis) URL(stream string) string {
	scheme := "redis"
	if s.tls != nil {
		scheme = "rediss"
	}
	return fmt.Sprintf("%s://127.0.0.1:%d/%s", scheme, s.port, stream)
}

// Start returns when the server answers.
func (s *Redis) Start() {
	port := []string{"--port", strconv.Itoa(s.port)}
	if s.tls != nil {
		port = append([]string{"--port", "0", "--tls-port", strconv.Itoa(s.port)}, s.tls...)
	}
	s.start(s.t, s.dir, s.path, append(port, "--bind", "127.0.0.1", "--requirepass", Password, "--dir", s.dir, "--appendonly", "yes", "--appendfsync", "always", "--save", "")...)
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	for s.DB.Ping(ctx).Err() != nil {
		if ctx.Err() != nil {
			require.Fail(s.t, "redis-server does not answer", "%s", s.log.String())
		}
	}
}

// Kill ends the server as a crash does.
func (s *Redis) Kill() { s.kill() }

// Create does nothing: the first entry creates a stream.
func (s *Redis) Create(string) {}

// Send adds entries in pipelines.
func (s *Redis) Send(stream string, all ...broker.Record) {
	ctx := context.Background()
	for part := range slices.Chunk(all, PlainBatch) {
		p := s.DB.Pipeline()
		for _, r := range part {
			values := []any{"body", r.Body}
			for _, h := range r.HeadersWithKey() {
				values = append(values, h.Name, h.Value)
			}
			p.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: values})
		}
		_, err := p.Exec(ctx)
		require.NoError(s.t, err)
	}
}

// Read returns all entries.
func (s *Redis) Read(stream string) (all []broker.Message) {
	entries, err := s.DB.XRange(context.Background(), stream, "-", "+").Result()
	require.NoError(s.t, err)
	for _, e := range entries {
		body, _ := e.Values["body"].(string)
		delete(e.Values, "body")
		all = append(all, messageOf([]byte(body), e.Values))
	}
	return all
}

// Drain reads with XREADGROUP and XACK.
func (s *Redis) Drain(stream string, n int) {
	ctx := context.Background()
	require.NoError(s.t, s.DB.XGroupCreate(ctx, stream, "plain", "0").Err())
	for n > 0 {
		got, err := s.DB.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "plain", Consumer: "plain", Streams: []string{stream, ">"}, Count: PlainBatch, Block: startWithin}).Result()
		require.NoError(s.t, err)
		var ids []string
		for _, e := range got[0].Messages {
			ids = append(ids, e.ID)
		}
		require.NoError(s.t, s.DB.XAck(ctx, stream, "plain", ids...).Err())
		n -= len(ids)
	}
}
