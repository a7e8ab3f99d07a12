package scheduleactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of a schedule; its id is its name, of its tenant.
const KindName = "schedule"

// IndexAll has the schedules of a tenant that are not deleted, by their ids.
const IndexAll = "schedules"

// Key is the journal of a schedule.
func Key(id string) persistence.Key { return persistence.Key{Kind: KindName, ID: id} }

// What one may say to a schedule. Each is answered with its State.
type (
	Create struct { // the same plan again is harmless
		Plan *schedule.Plan `json:"plan"`
		Life string         `json:"life"` // unique
	}
	Fire struct { // now, whatever the plan says
		Request string `json:"request"` // a repeat of it changes nothing
	}
	Change struct { // the plan; the runs so far and a pause stay
		Plan *schedule.Plan `json:"plan"`
	}
)

// Report is what a driver decided or did on the state that it saw. Another state by now refuses it with a conflict.
type Report struct {
	Epoch     uint64             `json:"epoch"`   // of the owner that the driver was started by
	Version   uint64             `json:"version"` // of the state that it saw
	Decision  *schedule.Decision `json:"decision,omitempty"`
	Submitted []schedule.Run     `json:"submitted,omitempty"`
}

type turn = entity.Context[schedule.State, schedule.Fact]

var spec = &resourceactor.Spec[schedule.State, schedule.Fact]{
	Name: KindName, Index: IndexAll, Max: SchedulesMax, PerTenant: true, Periodic: true,
	Phase:  func(s schedule.State) resource.Phase { return phases[s.Phase] },
	Change: change,
	Create: Create{}, Report: Report{},
	Other: map[string]resourceactor.Message[schedule.State, schedule.Fact]{"fire": Fire{}, "change": Change{}},
}

// phases translates the names that schedules have for their phases in snapshots and in the API.
var phases = map[string]resource.Phase{
	schedule.Active: resource.Running, schedule.Paused: resource.Paused, schedule.Deleted: resource.Deleted,
}

func change(s schedule.State, to resource.Phase, now time.Time) schedule.Fact {
	switch to {
	case resource.Paused:
		return schedule.Fact{Event: schedule.EventPaused, At: now}
	case resource.Running: // Runs that were due during the pause are skipped.
		return schedule.Fact{Event: schedule.EventResumed, At: now, Next: s.Plan.Next(now)}
	default:
		return schedule.Fact{Event: schedule.EventDeleted, At: now}
	}
}

// Event implements resourceactor.Creation.
func (m Create) Event(c *turn) (schedule.Fact, error) {
	if m.Plan == nil || m.Life == "" {
		return schedule.Fact{}, fault.New(fault.Invalid, "schedule.create", c.ID(), "there is no plan")
	}
	event := schedule.EventCreated
	if m.Plan.Job != nil {
		event = schedule.EventCreatedJob
	}
	return schedule.Fact{Event: event, At: c.Now(), Plan: m.Plan, Life: m.Life, Next: m.Plan.Next(c.Now())}, nil
}

// Same implements resourceactor.Creation.
func (m Create) Same(s schedule.State) bool { return s.Plan.Same(m.Plan) }

// Handle replaces the plan. Times of the old plan that are due and have not fired are left out.
func (m Change) Handle(c *turn) {
	s := c.State()
	switch {
	case m.Plan == nil || (m.Plan.Job == nil) != (s.Plan.Job == nil):
		c.Refuse(fault.New(fault.Invalid, "schedule.change", "job", "cannot replace a task, or be replaced by one").
			WithRemedy("create another schedule"))
	case s.Plan.Same(m.Plan):
		c.Reply(s)
	default:
		f := schedule.Fact{Event: schedule.EventChanged, At: c.Now(), Plan: m.Plan}
		if s.Phase == schedule.Active {
			f.Next = m.Plan.Next(c.Now())
		}
		resourceactor.Commit(c, f)
	}
}

// Handle starts a manual run, unless the request has started one already.
func (m Fire) Handle(c *turn) {
	s := c.State()
	r := schedule.Run{Planned: c.Now().UTC().Truncate(time.Second), Task: s.Plan.Name + "-" + s.Life + "-run-" + m.Request, ByHand: true}
	switch {
	case len(s.Pending) >= pendingMax:
		c.Refuse(fault.New(fault.Overloaded, "schedule.run", s.Plan.Name, "%d runs are waiting to be submitted", len(s.Pending)).
			WithRemedy("try again later"))
	case knows(&s, r.Task):
		c.Reply(s)
	default:
		resourceactor.Commit(c, schedule.Fact{Event: schedule.EventRan, At: c.Now(), Run: &r})
	}
}

// pendingMax bounds the runs by hand that wait to become tasks.
const pendingMax = 100

// knows tells whether a task is among the newest.
func knows(s *schedule.State, id string) bool {
	for _, r := range append(s.Pending[:len(s.Pending):len(s.Pending)], s.Recent...) {
		if r.Task == id {
			return true
		}
	}
	return false
}

// Handle commits what the driver did, if the state has not changed since the driver read it.
func (m Report) Handle(c *turn) {
	switch {
	case m.Epoch != c.Epoch() || m.Version != c.Version():
		c.Refuse(fault.New(fault.Conflict, "schedule.report", c.ID(), "it is about another state than that of now"))
	case m.Decision != nil:
		resourceactor.Commit(c, schedule.Fact{Event: schedule.EventDecided, At: c.Now(), Decision: m.Decision})
	default:
		resourceactor.Commit(c, schedule.Fact{Event: schedule.EventSubmitted, At: c.Now(), Submitted: m.Submitted})
	}
}
