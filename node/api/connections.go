package api

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/cluster/connlimit"
)

const (
	// connectionsCeiling bounds the memory of connections if the descriptor limit is very high.
	// Twice http.requests_max replaces it if that is more.
	connectionsCeiling = 16_384

	// connectionsLimit names the limit of busy connections in refusals.
	connectionsLimit = "the share of ulimit -n for requests"
)

// connectionsMax returns how many connections the port keeps.
func (f *Front) connectionsMax() int { return min(connlimit.APIMax(), int(f.ceiling.Load())) }

// busyMax returns how many connections may have a request in progress. The others remain for new
// clients, which get status 429, and for probes and the operator.
func (f *Front) busyMax() int64 { return int64(f.connectionsMax()) * 3 / 4 }

type connectionKey struct{}

// withConnection puts the connection into the context of its requests.
func withConnection(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

// useConnection keeps the connection of an authenticated request open until done is called.
func useConnection(ctx context.Context) (done func()) {
	if c, ok := ctx.Value(connectionKey{}).(*connlimit.Conn); ok {
		return c.Use()
	}
	return func() {} // The request came through Server.Handler.
}

// registerLimits registers the metrics of connections and of the memory of lists.
func (s *Server) registerLimits() error {
	if s.reg == nil {
		return nil
	}
	gauge := func(name, help string, value func() int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	for _, c := range []prometheus.Collector{
		gauge("autoglm_http_connections", "Open connections of the API.",
			func() int64 { open, _ := s.front.table.Stats(); return int64(open) }),
		gauge("autoglm_http_connections_max", "Limit of connections of the API.", func() int64 { return int64(s.front.connectionsMax()) }),
		prometheus.NewCounterFunc(
			prometheus.CounterOpts{Name: "autoglm_http_connections_dropped_total", Help: "Connections closed because of the limit."},
			func() float64 { _, dropped := s.front.table.Stats(); return float64(dropped) }),
		gauge("autoglm_http_lists_bytes", "Part of http.lists_max that is in use.",
			func() int64 { used, _ := s.reads.Stats(); return used }),
		gauge("autoglm_http_lists_waiting", "Requests that wait for room in http.lists_max.",
			func() int64 { _, waiting := s.reads.Stats(); return int64(waiting) }),
	} {
		if err := s.reg.Register(c); err != nil {
			return fmt.Errorf("register the metrics of limits: %w", err)
		}
	}
	return nil
}
