package task

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
)

// Ref names one attempt of one task: no two claims of a task share the number.
type Ref struct {
	ID      string `json:"id"`
	Attempt uint32 `json:"attempt"`
}

// Held is the works that a node has in its hands, from their arrival until their outcome is recorded or
// they are given back. Owners ask for it: what is journaled as running here and is not held was
// lost on the way. An entry ends with its lease at the latest. It is safe for many goroutines.
type Held struct {
	mono func() time.Duration

	mu    sync.Mutex
	works map[Ref]*grip // as many as there was credit for
}

// grip is what is held of one attempt: by one run, or by two of which the first answer counts.
type grip struct {
	until  atomic.Int64 // end of the lease by mono; it is read without the lock
	over   bool         // nobody waits for it any more
	won    *Work        // the run whose answer counts; nil: none has one yet
	runs   []*Work      // those that have not failed, 2 at most
	hands  int          // works not released: len(runs) <= hands <= 2, but for one that won
	begun  bool         // a run has, or had, a slot of its engine
	second bool         // there is a second run, or was: one for each attempt
	err    error        // of a run that failed, of both the first one's: where the other one is has nothing to do with the task
}

func (g *grip) left(now time.Duration) time.Duration { return time.Duration(g.until.Load()) - now }

// NewHeld returns an empty set. mono is a clock that nobody sets.
func NewHeld(mono func() time.Duration) *Held {
	return &Held{mono: mono, works: map[Ref]*grip{}}
}

// Missing returns those that are not held.
func (h *Held) Missing(asked []Ref) (missing []Ref) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.mono()
	for _, r := range asked {
		if g := h.works[r]; g == nil || g.left(now) <= 0 {
			missing = append(missing, r)
		}
	}
	return missing
}

// Ahead tells whether an attempt was claimed ahead: it is held, and waits for a slot of its engine.
func (h *Held) Ahead(r Ref) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	g := h.works[r]
	return g != nil && !g.begun
}

// Prune forgets those whose lease is over: their owners took them back.
func (h *Held) Prune() {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.mono()
	for r, g := range h.works {
		if g.left(now) <= 0 {
			delete(h.works, r)
		}
	}
}

// Running returns the attempts of which a run here has neither answered nor failed, one run of each. Visits are of the node that sent them.
func (h *Held) Running() (all []*Work) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, g := range h.works {
		if len(g.runs) > 0 && g.won == nil && !g.over && !g.runs[0].Visits() {
			all = append(all, g.runs[0])
		}
	}
	return all
}

// Abort says that nobody waits for these any more: their tasks have ended. What runs is stopped, what waits for a slot never begins.
func (h *Held) Abort(refs []Ref) {
	for _, r := range refs {
		h.mu.Lock()
		g := h.works[r]
		var stops []func()
		if g != nil {
			g.over, stops = true, g.stops(nil)
		}
		h.mu.Unlock()
		for _, stop := range stops {
			stop()
		}
	}
}

// stops returns what ends all runs but one.
func (g *grip) stops(but *Work) (all []func()) {
	for _, w := range g.runs {
		if w != but && w.stop != nil {
			all = append(all, w.stop)
		}
	}
	return all
}

// Len returns how many are held.
func (h *Held) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.works)
}

// Work is one claimed task on its way to an engine.
type Work struct {
	ID      string        `json:"id"`
	Attempt uint32        `json:"attempt"`
	Epoch   uint64        `json:"epoch"`
	Lease   time.Time     `json:"lease"` // its end by the owner's wall clock, as journaled
	Left    time.Duration `json:"left"`  // of the lease when it was claimed, when it comes from afar as it came; what counts
	Timeout time.Duration `json:"timeout"`
	Limit   time.Duration `json:"limit,omitempty"` // of the attempt, if it may outlast Timeout by Renew; 0: it may not
	Record  Record        `json:"record"`          // as claimed
	Cost    int           `json:"-"`               // tokens that its tenant is charged while it runs; the dispatcher's
	Begins  uint32        `json:"-"`               // the first of its affinity's marks, where works are grouped by them; the dispatcher's

	back   func(id string, msg any) // tells its task, to give it back; nil: it can only run into its lease
	held   *Held                    // nil until it arrived
	grip   *grip                    // shared by both runs of an attempt; it and what follows belong to held.mu
	stop   func()                   // ends what an engine does for it; nil while none does
	second bool                     // see Second
	free   bool                     // released
	visit  func(Answer, error)      // see Visit; nil: the outcome is its task's. It belongs to nobody, as it never changes
}

// Ref names the attempt.
func (w *Work) Ref() Ref { return Ref{ID: w.ID, Attempt: w.Attempt} }

// Claimed says how its task is told that it is given back.
func (w *Work) Claimed(back func(id string, msg any)) { w.back = back }

// Arrive puts the work into the hands of this node: h has it until Release or GiveBack, which tells its task by back.
func (w *Work) Arrive(back func(id string, msg any), h *Held) {
	w.back, w.held = back, h
	w.grip, w.stop, w.free = &grip{runs: []*Work{w}, hands: 1}, nil, false
	w.Extend(w.Left)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.works[w.Ref()] = w.grip
}

// Begin says that the work has a slot of its engine.
func (w *Work) Begin() {
	if w.held == nil {
		return
	}
	w.held.mu.Lock()
	defer w.held.mu.Unlock()
	w.grip.begun = true
}

// Remaining returns what is left of the lease, by a clock that nobody sets. Nothing may be.
func (w *Work) Remaining() time.Duration {
	if w.held == nil {
		return w.Left
	}
	return w.grip.left(w.held.mono())
}

// Extend records that the task has renewed the lease, and that the given time is left of it.
func (w *Work) Extend(left time.Duration) {
	if w.held != nil {
		w.grip.until.Store(int64(w.held.mono() + left))
	}
}

// Release says that the outcome is recorded, or that nobody here works on it any more: its owner learns the
// latter when it asks. It is safe to call twice.
func (w *Work) Release() {
	if w.held == nil {
		return
	}
	w.release()
	w.Tell(Answer{}, errGone)
}

func (w *Work) release() {
	w.held.mu.Lock()
	defer w.held.mu.Unlock()
	if w.free {
		return
	}
	w.free = true
	w.grip.leave(w)
	if w.grip.hands--; w.grip.hands == 0 && w.held.works[w.Ref()] == w.grip {
		delete(w.held.works, w.Ref())
	}
}

// Over tells that nobody waits for this run of the attempt any more.
func (w *Work) Over() bool {
	if w.held == nil {
		return false
	}
	w.held.mu.Lock()
	defer w.held.mu.Unlock()
	return w.grip.overFor(w)
}

func (g *grip) overFor(w *Work) bool { return g.over || g.won != nil && g.won != w }

// OnAbort has stop called when nobody waits for this run any more; at once where that is so already.
func (w *Work) OnAbort(stop func()) {
	if w.held == nil {
		return
	}
	w.held.mu.Lock()
	w.stop = stop
	over := w.grip.overFor(w)
	w.held.mu.Unlock()
	if over {
		stop()
	}
}

// GiveBack hands the attempt back unsent: the task waits again, at no cost of a try, unless it runs elsewhere too, or did and failed. The
// message may be lost on its way to another node; its owner then learns it when it asks what is held.
func (w *Work) GiveBack(reason string) {
	failed, last := w.returned()
	w.Tell(Answer{}, ErrNotRun)
	w.Release()
	switch {
	case !last || w.back == nil:
	case failed != nil:
		w.back(w.ID, &Lost{Attempt: w.Attempt, Epoch: w.Epoch, Err: failed, RetryAfter: backoff.AskedBy(failed)})
	default:
		w.back(w.ID, &Return{Attempt: w.Attempt, Epoch: w.Epoch, Reason: reason, Free: true})
	}
}
