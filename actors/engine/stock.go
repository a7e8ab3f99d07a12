package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Limits of a stock.
const (
	makingMax  = 256 // requests of one engine that are made at once; more wait for that. See placesOf
	makingPart = 4   // one tenant's may be one in so many of them
	heldRooms  = 8   // times what an engine has room for, slots and prefetch, or makingMax if that is more, may be unmade; beyond: credit in small parts
	heldParts  = 8   // the free slots come in so many then: each tenant whose data hangs may take one, and gets no more
	heldStop   = 4   // times what makes that begin; beyond: no more credit

	madeBytes = 256 << 20 // of data that was fetched and waits for a slot; beyond: no more is fetched. What is being fetched may be as much again

	soonMade = time.Second // what is unmade for less may be ready in a moment
)

const unbounded = math.MaxInt32 // slots that one tenant may have

// run is a work at an inference actor.
type run struct {
	*task.Work
	tenant string
	came   time.Time
	apart  bool          // its request is made before it gets a slot, as that may take long
	stop   func()        // ends that, while it lasts
	took   time.Duration // it took so long
	q      *Request      // nil: not made
	a      task.Answer   // what is known of the answer before the engine is asked
	batch  *batch        // from its start on; nil: no trace of its batch is recorded

	input *embeddingInput // nil: it needs a request of its own
	group *embeddingGroup // of a run with an input, while it waits for a slot
}

// stock is the works that an inference actor has: those that no engine runs yet, and how many run. It is a value without a clock or a lock.
//
//	Batch ──► unmade: data is fetched, templates are filled in, without a slot ──► ready: for the next free slot ──► an engine
//	     └──────────────────── a plain prompt ──────────────────────────────────────►
//
// What waits for something of its own tenant's takes room of nobody else: see held.
type stock struct {
	places int // requests that are made at once
	ready  []*run
	shares map[string]*share // by tenant; only of those that have something here
	makes  int               // requests being made
	unmade int

	textsMax   int       // of an embeddingGroup; at most groupTextsMax
	gatherEnds time.Time // A group may start at this time without any further event.
}

// share is what one tenant has of a stock.
type share struct {
	waits   []*run            // for their request to be made
	making  map[*run]struct{} // it is being made
	makes   int               // len(making), and those that were dropped meanwhile
	running int               // have a slot
}

func newStock(places int) stock {
	return stock{places: places, shares: map[string]*share{}, textsMax: groupTextsMax}
}

// placesOf is how many requests of an engine are made at once, where each may have so many bytes of data: fewer where that is much, but as many as its slots.
func placesOf(slots int, dataMax int64) int {
	return min(makingMax, max(slots, int(madeBytes/dataMax)))
}

// data is how many bytes were fetched for works that wait for a slot.
func (s *stock) data() (n int64) {
	for _, r := range s.ready {
		n += r.a.DataBytes
	}
	return n
}

func (s *stock) of(tenant string) *share {
	h := s.shares[tenant]
	if h == nil {
		h = &share{}
		s.shares[tenant] = h
	}
	return h
}

// tidy forgets a share of nothing.
func (s *stock) tidy(tenant string) {
	if h := s.shares[tenant]; len(h.waits)+h.makes+h.running == 0 {
		delete(s.shares, tenant)
	}
}

// add takes works in, in order.
func (s *stock) add(works []*task.Work, now time.Time) {
	for _, x := range works {
		r := &run{Work: x, tenant: tenant.Of(x.ID), came: now, apart: x.Record.Spec.DataURL != "" || x.Record.Spec.NewForm()}
		if r.apart {
			h := s.of(r.tenant)
			h.waits = append(h.waits, r)
			s.unmade++
		} else if r.input = inputOf(r); r.input != nil {
			s.join(r)
		} else {
			s.ready = append(s.ready, r)
		}
	}
}

// toMake takes the run whose request is to be made next: of the tenant that has fewest under way. nil: there is none, or no place.
func (s *stock) toMake() *run {
	if s.unmade == 0 || s.makes >= s.places || s.data() >= madeBytes {
		return nil
	}
	var least *share
	for _, h := range s.shares {
		if len(h.waits) > 0 && h.makes < max(1, s.places/makingPart) && (least == nil || h.makes < least.makes) {
			least = h
		}
	}
	if least == nil {
		return nil
	}
	r := least.waits[0]
	least.waits = least.waits[1:]
	if least.making == nil {
		least.making = map[*run]struct{}{}
	}
	least.making[r] = struct{}{}
	least.makes++
	s.makes++
	return r
}

// made says that nobody makes the request of a run any more, and tells whether the run is still here.
func (s *stock) made(r *run) bool {
	h := s.shares[r.tenant]
	_, here := h.making[r]
	if here {
		delete(h.making, r)
		s.unmade--
	}
	h.makes--
	s.makes--
	s.tidy(r.tenant)
	return here
}

// queue puts a run whose request is made before those that needed no such thing: most of them came later.
func (s *stock) queue(r *run) {
	i := slices.IndexFunc(s.ready, func(x *run) bool { return !x.apart })
	if i < 0 {
		i = len(s.ready)
	}
	s.ready = slices.Insert(s.ready, i, r)
}

// start takes the next run for a slot, where a tenant may have at most so many; nil: there is none.
func (s *stock) start(now time.Time, each int) *run {
	i := slices.IndexFunc(s.ready, func(r *run) bool { return s.runningOf(r.tenant) < each && !s.gathers(r, now) })
	if i < 0 {
		return nil
	}
	r := s.ready[i]
	if i == 0 {
		s.ready[0] = nil
		s.ready = s.ready[1:]
	} else {
		s.ready = slices.Delete(s.ready, i, i+1)
	}
	if len(s.ready) == 0 {
		s.ready = nil
	}
	s.of(r.tenant).running++
	return r
}

// ended frees the slot of a run.
func (s *stock) ended(r *run) {
	s.shares[r.tenant].running--
	s.tidy(r.tenant)
}

func (s *stock) runningOf(tenant string) int {
	if h := s.shares[tenant]; h != nil {
		return h.running
	}
	return 0
}

// held is how much of an engine's room is not for a tenant, because of what it has here: works that are not made, or as many slots as it may have. Those
// not in it may have all. waits is how many works wait for a slot that anybody might have.
func (s *stock) held(now time.Time, free, each int) (held map[string]int, waits int) {
	if s.unmade == 0 && each == unbounded {
		return nil, len(s.ready)
	}
	held = map[string]int{}
	for _, r := range s.ready {
		if each < unbounded && s.runningOf(r.tenant) >= each {
			held[r.tenant]++
		} else {
			waits++
		}
	}
	most := s.mostUnmade()
	for t, h := range s.shares {
		soon := 0
		if t != most {
			soon = h.soon(now)
		}
		waits += soon
		if n := held[t] + h.unmade() - soon + max(0, free-(each-h.running)); n > 0 {
			held[t] = n
		}
	}
	return held, waits
}

// mostUnmade is the tenant with most works that are not made. Of the others', those that may be ready in a moment do count as works that wait for a slot: else
// many tenants together would have far more claimed than the engine gets to before the leases end.
func (s *stock) mostUnmade() (most string) {
	n := 0
	for t, h := range s.shares {
		if u := h.unmade(); u > n || u == n && u > 0 && t < most {
			most, n = t, u
		}
	}
	return most
}

func (h *share) unmade() int { return len(h.waits) + len(h.making) }

// soon is how many works that are not made came a moment ago.
func (h *share) soon(now time.Time) (n int) {
	for _, r := range h.waits {
		if now.Sub(r.came) < soonMade {
			n++
		}
	}
	for r := range h.making {
		if now.Sub(r.came) < soonMade {
			n++
		}
	}
	return n
}

// drop takes out and returns the runs of which out says so: of those that wait for a slot, and with unmade also of the others, the making of whose
// requests it ends.
func (s *stock) drop(unmade bool, out func(*run) bool) (all []*run) {
	f := func(r *run) bool {
		if !out(r) {
			return false
		}
		all = append(all, r)
		return true
	}
	kept := s.ready[:0]
	for _, r := range s.ready {
		if r = r.without(f); r != nil {
			kept = append(kept, r)
		}
	}
	clear(s.ready[len(kept):])
	s.ready = kept
	if !unmade || s.unmade == 0 {
		return all
	}
	ready := len(all)
	for t, h := range s.shares {
		h.waits = slices.DeleteFunc(h.waits, f)
		maps.DeleteFunc(h.making, func(r *run, _ struct{}) bool {
			if !f(r) {
				return false
			}
			r.stop()
			return true
		})
		s.tidy(t)
	}
	s.unmade -= len(all) - ready
	return all
}
