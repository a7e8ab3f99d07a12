package registry

import (
	"context"
	"net"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// srv has what SRV records name. Whoever keeps the records registers nodes; see CanRegister.
type srv struct {
	a        Address
	resolver interface {
		LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
	}
}

func openSRV(a Address) *srv { return &srv{a: a, resolver: net.DefaultResolver} }

// CanRegister tells whether nodes register in r by themselves.
func CanRegister(r Registry) bool {
	_, dns := r.(*srv)
	return !dns
}

// Put is not for DNS.
func (s *srv) Put(context.Context, Instance) error {
	return fault.New(fault.Invalid, "registry.put", s.String(), "nodes cannot register in DNS")
}

// Remove has nothing to remove.
func (s *srv) Remove(context.Context) error { return nil }

// Instances returns an instance for each record. The same records may name gossip ports, for --join, or ports of the API, for --server.
func (s *srv) Instances(ctx context.Context) ([]Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, records, err := s.resolver.LookupSRV(ctx, "", "", s.a.Hosts[0])
	if err != nil {
		return nil, unavailable("registry.instances", s.a, err)
	}
	scheme := "https://"
	if on, err := parse.Bool(s.a.option("tls")); err == nil && !on {
		scheme = "http://"
	}
	all := make([]Instance, 0, len(records))
	for _, r := range records[:min(len(records), instancesMax)] {
		addr := net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port)))
		all = append(all, Instance{Name: addr, Gossip: addr, API: scheme + addr, Health: Ready})
	}
	return all, nil
}

// Close has nothing to end.
func (s *srv) Close() {}

// String is the address.
func (s *srv) String() string { return s.a.String() }
