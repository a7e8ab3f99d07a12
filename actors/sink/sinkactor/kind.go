package sinkactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of a sink; its id is its name, of its tenant.
const KindName = "sink"

// IndexAll has all sinks that are not deleted, of all tenants, by their ids.
const IndexAll = "sinks"

// Key is the journal of a sink.
func Key(name string) persistence.Key { return persistence.Key{Kind: KindName, ID: name} }

// What one may say to a sink. Each is answered with its State.
type (
	Create struct { // the same definition again is harmless
		Def    *sink.Definition `json:"def"`
		Life   string           `json:"life"`   // unique
		Cursor string           `json:"cursor"` // where it starts
	}
	Get struct{}
)

// Report is what a driver did. What is true already changes nothing; what does not fit any more is refused with a conflict.
type Report struct {
	Epoch uint64      `json:"epoch"` // of the owner that the driver was started by
	Life  string      `json:"life"`  // of the sink that it works for
	Facts []sink.Fact `json:"facts"`
}

type actorContext = entity.Context[sink.State, sink.Fact]

var spec = &resourceactor.Spec[sink.State, sink.Fact]{
	Name: KindName, Index: IndexAll, Max: SinksMax,
	Phase: func(s sink.State) resource.Phase { return s.Phase },
	Change: func(_ sink.State, to resource.Phase, now time.Time) sink.Fact {
		return sink.Fact{Event: eventTo[to], At: now}
	},
	Create: Create{}, Report: Report{},
	Other: map[string]resourceactor.Message[sink.State, sink.Fact]{"get": Get{}},
}

var eventTo = map[resource.Phase]sink.Event{sink.Paused: sink.PauseAsked, sink.Running: sink.ResumeAsked, sink.Deleted: sink.DeleteAsked}

// Event implements resourceactor.Creation.
func (m Create) Event(c *actorContext) (sink.Fact, error) {
	if m.Def == nil || m.Life == "" {
		return sink.Fact{}, fault.New(fault.Invalid, "sink.create", c.ID(), "there is no definition")
	}
	return sink.Fact{Event: sink.Created, At: c.Now(), Def: m.Def, Life: m.Life, Cursor: m.Cursor}, nil
}

// Same implements resourceactor.Creation.
func (m Create) Same(s sink.State) bool { return s.Def.Same(m.Def) }

// Handle replies with the state.
func (Get) Handle(c *actorContext) { c.Reply(c.State()) }

// Handle commits what a driver did, if the driver is the one of this owner and of this sink.
func (m Report) Handle(c *actorContext) {
	s := c.State()
	if m.Epoch != c.Epoch() || m.Life != s.Life {
		c.Refuse(fault.New(fault.Conflict, "sink.report", c.ID(), "it is of a driver that was replaced"))
		return
	}
	news, err := newsOf(s, m.Facts)
	switch {
	case err != nil:
		c.Refuse(fault.New(fault.Conflict, "sink.report", c.ID(), "it does not follow: %w", err))
	case len(news) == 0:
		c.Reply(s)
	default:
		for i := range news {
			news[i].At = c.Now()
		}
		resourceactor.Commit(c, news...)
	}
}

// newsOf returns those of a driver's facts that are not true yet: a report may come twice.
func newsOf(s sink.State, fs []sink.Fact) (news []sink.Fact, err error) {
	for _, f := range fs {
		if knows(&s, &f) {
			continue
		}
		if _, ok := sink.Next(s.Phase, f.Event); !ok && s.Phase == sink.Paused {
			break // what comes next is not wanted now
		}
		if s, err = s.Apply(f); err != nil {
			return nil, err
		}
		news = append(news, f)
	}
	return news, nil
}

func knows(s *sink.State, f *sink.Fact) bool {
	switch f.Event {
	case sink.Planned:
		return f.Plan != nil && (f.Plan.Seq <= s.Seq || s.Next != nil && s.Next.Seq == f.Plan.Seq && s.Next.UpTo == f.Plan.UpTo)
	case sink.Delivered:
		return f.Seq <= s.Seq
	case sink.SkippedOver:
		return f.Cursor == s.Cursor
	}
	return false
}
