package feed

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Phase is the stage of a source in its lifecycle: running, paused or deleted.
type Phase = resource.Phase

// The phases.
const (
	None    = resource.None
	Running = resource.Running
	Paused  = resource.Paused
	Deleted = resource.Deleted
)

// Event is what can happen to a source. Each is journaled as one Fact.
type Event string

// The events.
const (
	Created     Event = "created"
	Progressed  Event = "progressed" // messages were read and acknowledged
	Failed      Event = "failed"     // the broker cannot be used, or the cluster takes no tasks
	Stopped     Event = "stopped"    // at an invalid message, as the definition says
	Requested   Event = "requested"  // messages need a reply
	Replied     Event = "replied"    // the broker has taken replies
	PauseAsked  Event = "paused"
	ResumeAsked Event = "resumed"
	DeleteAsked Event = "deleted"
)

// lifecycle is the whole life of a source; doc.go draws it. What is missing is refused.
var lifecycle = map[Phase]map[Event]Phase{
	None:    {Created: Running},
	Running: {Progressed: Running, Requested: Running, Replied: Running, Failed: Running, Stopped: Paused, PauseAsked: Paused, DeleteAsked: Deleted},
	Paused:  {Progressed: Paused, Requested: Paused, Replied: Paused, ResumeAsked: Running, DeleteAsked: Deleted}, // messages that were in progress
	Deleted: {Created: Running},
}

// State is what a source's journaled facts add up to. It has no messages.
type State struct {
	Phase     Phase             `json:"phase"`
	Def       *SourceDefinition `json:"def,omitempty"`
	Life      string            `json:"life,omitempty"` // of this creation
	CreatedAt time.Time         `json:"created_at"`

	Progress
	At time.Time `json:"at,omitzero"` // of Progress

	Requests []Request `json:"requests,omitempty"` // without a reply; fewer than RequestsMax + BatchMax

	Error *task.Failure `json:"error,omitempty"` // why no messages are read now
	Since time.Time     `json:"since,omitzero"`  // of Error, or of errors before it without progress in between
	Tries int           `json:"tries,omitempty"` // failed since
}

// Progress is the totals of a source since its creation.
type Progress struct {
	Joined  bool    `json:"joined,omitempty"`  // the consumer group was created
	Tasks   uint64  `json:"tasks,omitempty"`   // messages that became tasks
	Invalid uint64  `json:"invalid,omitempty"` // messages that did not
	Lost    uint64  `json:"lost,omitempty"`    // messages that the broker deleted before they were acknowledged
	Behind  int64   `json:"behind,omitempty"`  // messages that are not acknowledged; -1: unknown
	Rate    float64 `json:"rate,omitempty"`    // messages per second
}

// Messages is how many messages were acknowledged.
func (p *Progress) Messages() uint64 { return p.Tasks + p.Invalid + p.Lost }

// Fact is one thing that happened to a source, as journaled. Which fields are set depends on Event.
type Fact struct {
	Event    Event             `json:"event"`
	At       time.Time         `json:"at"`
	Def      *SourceDefinition `json:"def,omitempty"`      // Created
	Life     string            `json:"life,omitempty"`     // Created
	Progress *Progress         `json:"progress,omitempty"` // Progressed; optional with Failed and Stopped
	Requests []Request         `json:"requests,omitempty"` // Requested
	Answered []string          `json:"answered,omitempty"` // Replied: ids of requests
	Error    *task.Failure     `json:"error,omitempty"`    // Failed, Stopped
	Tries    int               `json:"tries,omitempty"`    // Failed: with those before
}

// Next returns the phase after e in p; ok is false when e cannot happen in p.
func Next(p Phase, e Event) (next Phase, ok bool) {
	next, ok = lifecycle[p][e]
	return next, ok
}

// Exists tells whether the source was created and not deleted.
func (s *State) Exists() bool { return s.Phase.Exists() }

// Apply folds one fact into s. It is pure: recovery folds with the same Apply as the live actor.
func (s State) Apply(f Fact) (State, error) {
	next, ok := Next(s.Phase, f.Event)
	if !ok {
		return s, fault.New(fault.Conflict, "source.apply", "", "%v cannot happen to a source that is %v", f.Event, s.Phase)
	}
	corrupt := func(what string) (State, error) {
		return s, fault.New(fault.Corrupt, "source.apply", "", "%s without its content", what)
	}
	switch f.Event {
	case Created:
		if f.Def == nil || f.Life == "" {
			return corrupt("created")
		}
		s = State{Def: f.Def, Life: f.Life, CreatedAt: f.At}
	case Progressed:
		if f.Progress == nil {
			return corrupt("progressed")
		}
		s.Progress, s.At = *f.Progress, f.At
		if s.Phase == Running { // else the error tells why it was stopped
			s.Error, s.Since, s.Tries = nil, time.Time{}, 0
		}
	case Requested:
		s.Requests = slices.Concat(s.Requests, f.Requests)
	case Replied:
		s.Requests = without(s.Requests, f.Answered)
	case Failed, Stopped:
		if f.Error == nil {
			return corrupt(string(f.Event))
		}
		s.Error, s.Tries = f.Error, f.Tries
		if f.Progress != nil {
			s.Progress, s.At = *f.Progress, f.At
		}
		if s.Since.IsZero() || f.Event == Stopped {
			s.Since = f.At
		}
	case PauseAsked, ResumeAsked, DeleteAsked:
		s.Error, s.Since, s.Tries = nil, time.Time{}, 0
	}
	if next == Deleted {
		s.Requests = nil
	}
	s.Phase = next
	return s, nil
}

// Wake repeats itself while there is something to do, on whichever node owns the source.
func (s State) Wake() (at time.Time) {
	if s.Phase == Running {
		at = s.CreatedAt
	}
	return at
}
