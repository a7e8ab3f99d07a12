package members

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	seekFirst     = 200 * time.Millisecond // after a try that met nobody; doubled up to seekMax, with jitter
	seekMax       = 5 * time.Second
	rejoinEvery   = 30 * time.Second       // between two looks for seeds and lost members that are not seen
	contestEvery  = 500 * time.Millisecond // between two tries while others still take an earlier boot for this node
	contestPings  = 3                      // to a process that seems to have this node's name; each waits Detect.Timeout
	contestAsked  = 16                     // members told directly of this boot at each try; gossip does the rest
	seekPatience  = time.Second            // waits up to this are ordinary while nodes start together; then it is said why nobody is met
	seekSaidEvery = 30 * time.Second       // that the same seed fails in the same way
	lookupTimeout = 5 * time.Second
	lookupMax     = 64 // addresses of one seed that are tried
)

// conflict is another address that somebody knows this node's name at.
type conflict struct {
	address string
	boot    string // "" when unknown
}

// seeker asks seeds: without pause while it sees nobody, now and then otherwise.
type seeker struct {
	l     *List
	wait  time.Duration // of the next try while alone
	alone bool          // no other member was seen at the last try
	said  map[string]failure

	aloneSince time.Time // the start, or the moment at which the last other member went
}

// failure is how a seed failed when it was last said.
type failure struct {
	text string
	at   time.Time
}

func newSeeker(l *List) *seeker {
	return &seeker{l: l, wait: seekFirst, said: map[string]failure{}, aloneSince: time.Now()}
}

// failed says why a seed cannot be joined: to a person once this node has been alone for a while.
func (s *seeker) failed(seed, address string, err error) {
	text := err.Error()
	s.l.log.Debug("seed not reachable", "seed", seed, "address", address, "err", text)
	if n, _, _ := s.l.table.others(); n > 0 || s.wait <= seekPatience {
		return
	}
	means, now := meaning(text), time.Now()
	if absent(text) && now.Sub(s.aloneSince) < s.l.opt.Patience {
		return
	}
	last, again := s.said[seed]
	if again && now.Sub(last.at) < seekSaidEvery && (last.text == text || means != "" && meaning(last.text) == means) {
		return
	}
	s.said[seed] = failure{text, now}
	s.l.log.Warn("not connected to any other node yet: a seed cannot be reached", "seed", seed, "address", address, "err", text, "means", means)
}

func (s *seeker) run() {
	changed, end := s.l.table.watch()
	defer end()
	timer := time.NewTimer(0)
	defer timer.Stop()
	conflicts := s.l.conflicts
	for {
		select {
		case <-s.l.ctx.Done():
			return
		case c := <-conflicts:
			if s.contest(c) {
				return
			}
			conflicts = nil // until the timer: each look brings the next conflict while others do not know better
			timer.Reset(jitter(contestEvery))
		case <-changed:
			n, _, _ := s.l.table.others()
			if n > 0 || !s.alone {
				s.aloneSince = time.Now()
			}
			if n > 0 {
				s.alone = false // also if the other node has found this one
			} else if !s.alone {
				s.alone, s.wait = true, seekFirst // the last one is gone: hurry
				timer.Reset(jitter(s.wait))
			}
		case <-timer.C:
			conflicts = s.l.conflicts
			timer.Reset(s.seek())
		}
	}
}

// seek tries everybody who is not seen, and returns when to do so again.
func (s *seeker) seek() time.Duration {
	if !s.alone {
		s.aloneSince = time.Now()
	}
	_, here, lost := s.l.table.others()
	seeds := append(append([]string(nil), s.l.opt.Join...), lost...)
	if s.l.opt.Discover != nil {
		found := s.l.opt.Discover(s.l.ctx)
		seeds = append(seeds, found[:min(len(found), seedsMax)]...)
	}
	for _, seed := range seeds {
		for _, addr := range s.resolve(seed) {
			if s.l.ctx.Err() != nil {
				return seekMax
			}
			if here[addr] {
				continue
			}
			if _, err := s.l.gossip.Join([]string{addr}); err != nil {
				s.failed(seed, addr, err)
				continue
			}
			_, here, _ = s.l.table.others()
		}
	}
	n, _, _ := s.l.table.others()
	if s.alone = n == 0; !s.alone {
		s.wait = seekFirst
		return jitter(s.l.opt.Rejoin)
	}
	d := jitter(s.wait)
	s.wait = min(2*s.wait, seekMax)
	return d
}

// resolve returns the addresses of a seed, at most lookupMax, in the form that Member.Gossip has.
func (s *seeker) resolve(seed string) (all []string) {
	host, port, err := hostPort(seed)
	if err != nil {
		return nil
	}
	ips := make([]netip.Addr, 0, 1)
	if ip, err := netip.ParseAddr(host); err == nil {
		ips = append(ips, ip)
	} else {
		ctx, cancel := context.WithTimeout(s.l.ctx, lookupTimeout)
		defer cancel()
		if ips, err = s.l.opt.Lookup(ctx, host); err != nil {
			s.failed(seed, "", err)
			return nil
		}
		if len(ips) == 0 {
			s.failed(seed, "", fault.New(fault.NotFound, "members.address", host, "the name has no address"))
		}
	}
	for _, ip := range ips[:min(len(ips), lookupMax)] {
		all = append(all, net.JoinHostPort(ip.Unmap().String(), strconv.Itoa(port)))
	}
	return all
}

// contest finds out whether a living process has this node's name. Others may also remember an earlier boot of
// this node at another address: then they find it dead in a moment, and asking again meanwhile makes them
// take this one. It returns true when the name belongs to somebody else.
func (s *seeker) contest(c conflict) bool {
	self := s.l.Self()
	if c.address == self.Gossip {
		return false
	}
	if addr, err := net.ResolveUDPAddr("udp", c.address); err == nil {
		for range contestPings {
			if _, err := s.l.gossip.Ping(self.Name, addr); err == nil && s.l.ctx.Err() == nil {
				return s.meet(c, self)
			}
		}
	}
	asked := 0
	for _, m := range s.l.table.members() {
		if m.Name == self.Name || s.l.ctx.Err() != nil || asked >= contestAsked {
			continue
		}
		asked++
		if _, err := s.l.gossip.Join([]string{m.Gossip}); err != nil {
			s.l.log.Debug("node was not notified of this start", "member", m.Name, "err", err)
		}
	}
	return false
}

// meet decides between two living processes of one name: the later boot is the newcomer.
func (s *seeker) meet(c conflict, self Member) bool {
	if c.boot > self.Boot {
		s.l.log.Warn("another process is starting with this node's name", "name", self.Name, "address", c.address, "boot", c.boot)
		return false
	}
	err := fault.New(fault.Conflict, "members.join", self.Name, "another running node, at %s, already has this name", c.address).
		WithRemedy("use a different name for each node, or stop the other one")
	s.l.taken.Store(true)
	s.l.told.Do(func() {
		s.l.log.Error("this node's name is already in use", "err", err)
		if s.l.opt.OnConflict != nil {
			go s.l.opt.OnConflict(err) // it may call Stop, which waits for this goroutine
		}
	})
	return true
}
