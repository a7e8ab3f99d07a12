package api

import (
	"fmt"
	"sync"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// slots bounds what a node does at once, and what one tenant takes of that.
type slots struct {
	limit string // name of the setting
	max   int64

	mu    sync.Mutex
	used  int64
	held  map[string]int64 // by tenant; "" is clients without a key
	freed chan struct{}    // closed when some are given back; nil: nobody waits
}

func newSlots(limit string, max int64) *slots {
	return &slots{limit: limit, max: max, held: map[string]int64{}}
}

// resize replaces the number of slots. Those that are taken stay so.
func (s *slots) resize(max int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.max = max
	s.wake()
}

// wake lets those who wait try again. Under mu.
func (s *slots) wake() {
	if s.freed != nil {
		close(s.freed)
		s.freed = nil
	}
}

// take takes n slots for a caller, or says why not. release gives them back; it may be called twice.
func (s *slots) take(who access.Caller, n int64) (release func(), p *wire.Problem) {
	if p, _ := s.add(who, n); p != nil {
		return nil, p
	}
	return sync.OnceFunc(func() { s.give(who, n) }), nil
}

// wait takes n slots as soon as there are so many, unless stop or closing comes first: then it says why there were none.
func (s *slots) wait(who access.Caller, n int64, stop, closing <-chan struct{}) *wire.Problem {
	for {
		p, freed := s.add(who, n)
		if p == nil {
			return nil
		}
		select {
		case <-freed:
		case <-stop:
			return p
		case <-closing:
			return p
		}
	}
}

// add takes n slots, or says why not; freed is closed when it is worth trying again.
func (s *slots) add(who access.Caller, n int64) (p *wire.Problem, freed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.held[who.Tenant]
	switch {
	case n > s.max-s.used:
		p = overloaded(s.limit, int(s.max))
	case held+n > mostOf(who, s.max, s.used-held):
		p = overloaded(s.limit, int(s.max))
		p.Detail = fmt.Sprintf("%s is %d, of which this tenant already uses %d; the rest is reserved for other tenants", s.limit, s.max, held)
	default:
		s.used, s.held[who.Tenant] = s.used+n, held+n
		return nil, nil
	}
	if s.freed == nil {
		s.freed = make(chan struct{})
	}
	return p, s.freed
}

// give gives back what add took.
func (s *slots) give(who access.Caller, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= n
	if s.held[who.Tenant] -= n; s.held[who.Tenant] == 0 {
		delete(s.held, who.Tenant)
	}
	s.wake()
}

// mostOf returns how many of max slots the tenant of a caller may hold while others hold some:
//
//	who runs the cluster, and everybody on an open node   all
//	the default tenant                                    15 of 16
//	another tenant                                        half of what others leave
//	all clients without a key together                    one of 8
func mostOf(who access.Caller, max, others int64) int64 {
	switch {
	case who.Open, who.Operator() && who.Role == apikey.Admin:
		return max
	case who.Tenant == tenant.Default:
		return max - max/16
	case who.Tenant == "":
		return (max-1)/8 + 1
	}
	return (max - others) - (max-others)/2
}
