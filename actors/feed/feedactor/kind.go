package feedactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of a source; its id is its name, of its tenant.
const KindName = "source"

// IndexAll has all sources that are not deleted, of all tenants, by their ids.
const IndexAll = "sources"

// Key is the journal of a source.
func Key(id string) persistence.Key { return persistence.Key{Kind: KindName, ID: id} }

// Create creates a source, and is answered with its State. It can be repeated.
type Create struct {
	Def  *feed.SourceDefinition `json:"def"`
	Life string                 `json:"life"` // unique
}

// Report is what a driver did. It is refused with a conflict when the driver was replaced.
type Report struct {
	Epoch uint64    `json:"epoch"` // of the owner that the driver was started by
	Life  string    `json:"life"`  // of the source that it works for
	Fact  feed.Fact `json:"fact"`
}

// actorContext is what a message to a source comes with.
type actorContext = entity.Context[feed.State, feed.Fact]

var spec = &resourceactor.Spec[feed.State, feed.Fact]{
	Name: KindName, Index: IndexAll, Max: SourcesMax,
	Phase: func(s feed.State) resource.Phase { return s.Phase },
	Change: func(_ feed.State, to resource.Phase, now time.Time) feed.Fact {
		return feed.Fact{Event: eventTo[to], At: now}
	},
	Create: Create{}, Report: Report{},
}

var eventTo = map[resource.Phase]feed.Event{feed.Paused: feed.PauseAsked, feed.Running: feed.ResumeAsked, feed.Deleted: feed.DeleteAsked}

// Event implements resourceactor.Creation.
func (m Create) Event(c *actorContext) (feed.Fact, error) {
	if m.Def == nil || m.Life == "" {
		return feed.Fact{}, fault.New(fault.Invalid, "source.create", c.ID(), "there is no definition")
	}
	return feed.Fact{Event: feed.Created, At: c.Now(), Def: m.Def, Life: m.Life}, nil
}

// Same implements resourceactor.Creation.
func (m Create) Same(s feed.State) bool { return s.Def.Same(m.Def) }

// Handle commits the event, if it comes from the current driver and fits the phase.
func (m Report) Handle(c *actorContext) {
	s := c.State()
	if _, fits := feed.Next(s.Phase, m.Fact.Event); !fits || m.Epoch != c.Epoch() || m.Life != s.Life {
		c.Refuse(fault.New(fault.Conflict, "source.report", c.ID(), "the driver was replaced, or the source has changed"))
		return
	}
	m.Fact.At = c.Now()
	resourceactor.Commit(c, m.Fact)
}
