package status

import (
	"time"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

// EngineStatus is one inference engine as the node sees it.
type EngineStatus struct {
	Name      string
	Models    []string
	Endpoints []string // of OpenAI's API
	Named     bool     // it takes no tasks that name no model; a node of an older program does not say so, and gives them to all
	Healthy   bool
	Reason    string // of the newest trouble
	Limit     int    // requests at once
	InFlight  int
	Ahead     int       // tasks that were claimed for it and wait for a slot
	Paused    time.Time // it asked for nothing before then
	Restarts  int       // of a supervised child
	Answered  uint64    // since it was added
	Failed    uint64    // of what it was asked
	Mean      float64   // seconds of an answer
	Limits    string    // of it: which are in force, and which are not
	Circuit   string    // closed, open, half-open; "" from a node of an older program
	Refuses   bool      // it accepts no requests: Reason says why
	Aliases   []string  // as configured; a node of an older program does not say so
	Plan      string    // of an embedded engine: its workers, threads, slots, context and memory

	OnDemand *wire.OnDemand // nil: its model is always loaded
}

// EngineOf is an engine's state on the wire: empty lists are [] in JSON, not null.
func EngineOf(e EngineStatus) wire.Engine {
	out := wire.Engine(e)
	if e.Models == nil {
		out.Models = []string{}
	}
	if e.Endpoints == nil { // a node of an older program
		out.Endpoints = []string{}
	}
	return out
}
