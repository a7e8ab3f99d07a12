package engine

import (
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// EngineState is what the node shows of one engine.
type EngineState struct {
	Name      string
	Models    []string // with aliases; empty: the engine has not answered yet, and its models are not configured
	Aliases   []string // as configured
	Endpoints []string // of OpenAI's API: "/v1/chat/completions", …
	Named     bool     // it takes no tasks that name no model
	Healthy   bool
	Reason    string // of the newest trouble
	Limit     int
	InFlight  int
	Ahead     int       // tasks that were claimed for it and wait for a slot
	Paused    time.Time // it is asked nothing before then, as it wished or as it refuses all; zero: it never did

	Pace     Pace    // of the tokens that it answered
	Draining bool    // it takes no more work: what it has ends, and then it goes
	Circuit  Circuit // whether it is trusted
	Refuses  bool    // it accepts no requests: it is overloaded, a quota is used up, or its account has no credit

	Answered uint64        // since it was added
	Failed   uint64        // of what it was asked: errors of its own
	Took     time.Duration // all Answered together

	Unrecorded int // answers on their way to their tasks

	Identity Identity
	Price    Price
	OnDemand bool // Its model is loaded only for its turns. It is Healthy while it is not loaded.
}

// Status carries an EngineState from its inference actor to readers.
type Status struct {
	mu sync.Mutex
	s  EngineState
}

// NewStatus is of an engine that has not answered yet. Without endpoints it serves chat. models are those that are known already: while it comes
// up, none stands for any. named: it takes no tasks that name none.
func NewStatus(name string, endpoints, models []string, named bool, aliases ...string) *Status {
	if len(endpoints) == 0 {
		endpoints = []string{task.EndpointChat}
	}
	return &Status{s: EngineState{Name: name, Models: models, Aliases: aliases, Endpoints: endpoints, Named: named, Reason: "not asked yet"}}
}

// Get returns a copy.
func (s *Status) Get() EngineState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.s
}

func (s *Status) set(f func(*EngineState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.s)
}

// Describe adds what never changes about the engine.
func (s *Status) Describe(id Identity, price Price, onDemand bool) {
	s.set(func(e *EngineState) { e.Identity, e.Price, e.OnDemand = id, price, onDemand })
}
