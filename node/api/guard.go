package api

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// guard keeps web pages out of a node that trusts everybody on its machine: a page from
// elsewhere may make a browser send requests to 127.0.0.1, directly or by pointing its own
// name there (DNS rebinding). So on loopback the Host must be a local name where no key is
// asked for, and a request that a browser says is cross-site is refused.
func (s *Server) guard(next http.Handler) http.Handler {
	cross := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.open() && onLoopback(r) && !s.localHost(r.Host) {
			p := wire.NewProblem(http.StatusMisdirectedRequest, fault.Refused, "Host",
				fmt.Sprintf("Host %q is not a name of this machine", r.Host))
			s.refuse(w, r, p.With("", "use localhost or 127.0.0.1, or add a proxy's host name to http.allowed_hosts"))
			return
		}
		if err := cross.Check(r); err != nil {
			p := wire.NewProblem(http.StatusForbidden, fault.Refused, "Origin", "requests from other websites are refused")
			s.refuse(w, r, p)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// limit bounds the requests served at once, of callers that are known by now. Probes and metrics always pass: an operator must see an overload.
func (s *Server) limit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := access.From(r.Context())
		known := who.Tenant != "" || s.open()
		if known {
			defer useConnection(r.Context())()
		}
		switch r.URL.Path {
		case "/healthz", "/readyz", "/metrics", prometheusRoute:
			next.ServeHTTP(w, r)
			return
		}
		needed := []*slots{s.requests}
		switch {
		case managesConfig(r):
			needed = []*slots{s.configs}
		case known && r.ProtoMajor == 1: // The request keeps its connection from being closed.
			s.connections.resize(s.front.busyMax())
			needed = append(needed, s.connections)
		}
		for _, limit := range needed {
			release, p := limit.take(who, 1)
			if p != nil {
				s.refuse(w, r, p)
				return
			}
			defer release()
		}
		next.ServeHTTP(w, r)
	})
}

func onLoopback(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && isLoopback(addr.String())
}

// fromLoopback tells whether the client itself is on this machine: not one behind a proxy.
func fromLoopback(r *http.Request) bool { return isLoopback(r.RemoteAddr) && !forwarded(r) }

// forwarded tells whether a proxy says that it sends the request for somebody else.
func forwarded(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}, func(name string) bool { return len(r.Header[name]) > 0 })
}

func isLoopback(hostport string) bool {
	ap, err := netip.ParseAddrPort(hostport)
	return err == nil && ap.Addr().Unmap().IsLoopback()
}

// hostName is the name or address in a Host header.
func hostName(hostport string) string {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// listedHost tells whether a Host header names one of http.allowed_hosts.
func (s *Server) listedHost(hostport string) bool {
	host := hostName(hostport)
	return slices.ContainsFunc(s.hosts, func(h string) bool { return strings.EqualFold(h, host) })
}

func (s *Server) localHost(hostport string) bool {
	host := hostName(hostport)
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback()
	}
	return s.listedHost(hostport)
}
