package callback

// A delivery that gets no slot waits. The tenant with the fewest slots is served first when one is free.
const (
	waitingMax   = 4096     // deliveries that wait; the timers of those beyond repeat them
	waitingBytes = 32 << 20 // of what they hold in memory
)

// Request asks for a slot.
type Request struct {
	Key    string // one at a time has a slot or waits
	Tenant string
	Host   string // of the receiver
	Size   int    // bytes that it holds in memory while it waits
	Start  func() // for the owner of the Slots, which calls it once there is a slot
}

// to is whose deliveries go where.
type to struct{ tenant, host string }

func (r *Request) to() to { return to{r.Tenant, r.Host} }

// Slots decides which deliveries run and which wait. It has no clock and no lock: its owner has.
type Slots struct {
	most int             // deliveries at once
	each int             // of them: those of one tenant to one host
	keys map[string]bool // those that run or wait

	busy    int            // deliveries that run; <= most, unless that was reduced
	tenants map[string]int // how many of them each has
	hosts   map[to]int

	waiting map[to][]waits // first come first; no list is empty
	came    uint64
	count   held // of all that wait; <= waitingMax and waitingBytes
	helds   map[string]held
}

// waits is a delivery that waits.
type waits struct {
	Request
	came uint64
}

// held is what waits.
type held struct{ count, bytes int }

// NewSlots returns so many slots, of which one tenant's deliveries to one host have at most each.
func NewSlots(most, each int) *Slots {
	return &Slots{most: most, each: max(each, 1), keys: map[string]bool{}, tenants: map[string]int{}, hosts: map[to]int{}, waiting: map[to][]waits{}, helds: map[string]held{}}
}

// mayTake tells whether a tenant that has some may take n more of what is free. One that is alone gets three quarters of all; each that comes later finds a
// part free.
func mayTake(has, free, n int) bool {
	return n <= free && (has == 0 || (has+n)/3 <= free-n)
}

// Ask tells whether a delivery has a slot now. Else it waits, or is dropped: the same one is under way, or too many wait.
func (s *Slots) Ask(r Request) bool {
	if s.keys[r.Key] {
		return false
	}
	if s.free(r.to()) {
		s.keys[r.Key] = true
		s.take(r.to())
		return true
	}
	h := s.helds[r.Tenant]
	if mayTake(h.count, waitingMax-s.count.count, 1) && mayTake(h.bytes, waitingBytes-s.count.bytes, r.Size) {
		s.keys[r.Key] = true
		s.came++
		s.waiting[r.to()] = append(s.waiting[r.to()], waits{r, s.came})
		s.hold(r, 1)
	}
	return false
}

// Done frees the slot of a delivery, and returns those that have one now.
func (s *Slots) Done(r Request) (next []Request) {
	delete(s.keys, r.Key)
	s.busy--
	decrease(s.tenants, r.Tenant)
	decrease(s.hosts, r.to())
	return s.next()
}

// Resize replaces the numbers of NewSlots, and returns the deliveries that have a slot now. Those that run go on.
func (s *Slots) Resize(most, each int) (next []Request) {
	s.most, s.each = most, max(each, 1)
	return s.next()
}

// next gives free slots to deliveries that wait.
func (s *Slots) next() (next []Request) {
	for {
		var best to
		var first *waits
		for at, list := range s.waiting {
			if s.free(at) && (first == nil || s.before(&list[0], first)) {
				best, first = at, &list[0]
			}
		}
		if first == nil {
			return next
		}
		next = append(next, first.Request)
		s.hold(first.Request, -1)
		s.take(best)
		if s.waiting[best] = s.waiting[best][1:]; len(s.waiting[best]) == 0 {
			delete(s.waiting, best)
		}
	}
}

// Drop forgets all that wait.
func (s *Slots) Drop() {
	for _, list := range s.waiting {
		for _, w := range list {
			delete(s.keys, w.Key)
		}
	}
	clear(s.waiting)
	clear(s.helds)
	s.count = held{}
}

// free tells whether there is a slot for a delivery.
func (s *Slots) free(at to) bool {
	return s.hosts[at] < s.each && mayTake(s.tenants[at.tenant], s.most-s.busy, 1)
}

func (s *Slots) take(at to) {
	s.busy++
	s.tenants[at.tenant]++
	s.hosts[at]++
}

// before tells which of two that wait is first.
func (s *Slots) before(a, b *waits) bool {
	if has, other := s.tenants[a.Tenant], s.tenants[b.Tenant]; has != other {
		return has < other
	}
	return a.came < b.came
}

// hold counts a delivery that waits now (1), or no more (-1).
func (s *Slots) hold(r Request, by int) {
	h := s.helds[r.Tenant]
	s.helds[r.Tenant] = held{h.count + by, h.bytes + by*r.Size}
	s.count = held{s.count.count + by, s.count.bytes + by*r.Size}
	if h.count+by == 0 {
		delete(s.helds, r.Tenant)
	}
}

// decrease drops what is zero: clients name hosts, so a map must not keep them.
func decrease[K comparable](m map[K]int, k K) {
	if m[k]--; m[k] == 0 {
		delete(m, k)
	}
}
