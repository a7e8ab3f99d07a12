package feedactor

import (
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of a source; its id is its name, of its tenant.
const KindName = "source"

// IndexAll has all sources that are not deleted, of all tenants, by their ids.
const IndexAll = "sources"

const snapshotEvery = 32 // rows: only the newest state counts

// Key is the journal of a source.
func Key(id string) persistence.Key { return persistence.Key{Kind: KindName, ID: id} }

// What one may say to a source. Each is answered with its State.
type (
	Create struct { // the same definition again is harmless
		Def  *feed.SourceDefinition `json:"def"`
		Life string                 `json:"life"` // unique
	}
	Pause  struct{}
	Resume struct{}
	Delete struct{}
)

// Report is what a driver did. It is refused with a conflict when the driver was replaced.
type Report struct {
	Epoch uint64    `json:"epoch"` // of the owner that the driver was started by
	Life  string    `json:"life"`  // of the source that it works for
	Fact  feed.Fact `json:"fact"`
}

// actorContext is what a message to a source comes with.
type actorContext = entity.Context[feed.State, feed.Fact]

// newKind describes the kind. drivers hear from it when a source has work, at least once every few seconds.
func newKind(drivers *driver.Pool) *entity.Kind[feed.State, feed.Fact] {
	b := behavior{drivers}
	return &entity.Kind[feed.State, feed.Fact]{
		Name:          KindName,
		Apply:         feed.State.Apply,
		Behave:        func(feed.State) entity.Behavior[feed.State, feed.Fact] { return b.serve },
		Enter:         b.drive,
		Index:         index,
		Timer:         feed.State.Wake,
		SnapshotEvery: snapshotEvery,
		Truncate:      true,
		Types: cluster.NewTypes().Add("create", Create{}).Add("pause", Pause{}).Add("resume", Resume{}).
			Add("delete", Delete{}).Add("report", Report{}).Add("state", feed.State{}),
	}
}

func index(id string, before, after feed.State) []persistence.Index {
	if before.Exists() == after.Exists() {
		return nil
	}
	return []persistence.Index{{Name: IndexAll, Key: []byte(id), Delete: before.Exists()}}
}

type behavior struct{ drivers *driver.Pool }

func (b behavior) serve(c *actorContext) {
	s := c.State()
	switch m := c.Message().(type) {
	case Create:
		create(c, m)
	case entity.Wake:
		b.drive(c)
	default:
		if !s.Exists() {
			c.Refuse(noSuch(c.ID()))
			return
		}
		ask(c, m)
	}
}

func create(c *actorContext, m Create) {
	s := c.State()
	switch {
	case m.Def == nil || m.Life == "":
		c.Refuse(fault.New(fault.Invalid, "source.create", c.ID(), "there is no definition"))
	case !s.Exists():
		commit(c, feed.Fact{Event: feed.Created, Def: m.Def, Life: m.Life})
	case s.Def.Same(m.Def):
		c.Reply(s)
	default:
		c.Refuse(fault.New(fault.Conflict, "source.create", c.ID(), "a source with this name but other settings already exists").
			WithRemedy("delete it first, or use another name"))
	}
}

func ask(c *actorContext, msg any) {
	s := c.State()
	switch m := msg.(type) {
	case Pause:
		if s.Phase == feed.Paused {
			c.Reply(s)
			return
		}
		commit(c, feed.Fact{Event: feed.PauseAsked})
	case Resume:
		if s.Phase == feed.Running {
			c.Reply(s)
			return
		}
		commit(c, feed.Fact{Event: feed.ResumeAsked})
	case Delete:
		commit(c, feed.Fact{Event: feed.DeleteAsked})
	case Report:
		if _, fits := feed.Next(s.Phase, m.Fact.Event); !fits || m.Epoch != c.Epoch() || m.Life != s.Life {
			c.Refuse(fault.New(fault.Conflict, "source.report", c.ID(), "the driver was replaced, or the source has changed"))
			return
		}
		commit(c, m.Fact)
	}
}

func commit(c *actorContext, f feed.Fact) {
	f.At = c.Now()
	c.Commit(f)
	c.ReplyWith(func(s feed.State) any { return s })
}

func noSuch(name string) *fault.Error {
	return fault.New(fault.NotFound, "source", name, "no such source: %.80q", name).WithRemedy("run autoglm source list for the sources of all tenants; set the tenant with --tenant (in the API: ?tenant=)")
}

// drive sees to it that a driver works: after each commit, after waking up, and again while the source runs.
func (b behavior) drive(c *actorContext) {
	if _, driven := c.Message().(Report); driven && !c.Recovered() { // a driver knows what it said
		return
	}
	if s := c.State(); s.Phase != feed.None {
		b.drivers.Ensure(c.ID(), c.Owner()) // also when there is nothing more to do, so that the driver ends
	}
}
