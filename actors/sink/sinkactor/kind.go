package sinkactor

import (
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of a sink; its id is its name, of its tenant.
const KindName = "sink"

// IndexAll has all sinks that are not deleted, of all tenants, by their ids.
const IndexAll = "sinks"

const snapshotEvery = 32 // rows: only the newest state counts

// Key is the journal of a sink.
func Key(name string) persistence.Key { return persistence.Key{Kind: KindName, ID: name} }

// What one may say to a sink. Each is answered with its State.
type (
	Create struct { // the same definition again is harmless
		Def    *sink.Definition `json:"def"`
		Life   string           `json:"life"`   // unique
		Cursor string           `json:"cursor"` // where it starts
	}
	Get    struct{}
	Pause  struct{}
	Resume struct{}
	Delete struct{}
)

// Report is what a driver did. What is true already changes nothing; what does not fit any more is refused with a conflict.
type Report struct {
	Epoch uint64      `json:"epoch"` // of the owner that the driver was started by
	Life  string      `json:"life"`  // of the sink that it works for
	Facts []sink.Fact `json:"facts"`
}

// newKind describes the kind. drivers hear from it when a sink has work, at least once every few seconds.
func newKind(drivers *driver.Pool) *entity.Kind[sink.State, sink.Fact] {
	b := behavior{drivers}
	return &entity.Kind[sink.State, sink.Fact]{
		Name:          KindName,
		Apply:         sink.State.Apply,
		Behave:        func(sink.State) entity.Behavior[sink.State, sink.Fact] { return b.serve },
		Enter:         b.drive,
		Index:         index,
		Timer:         sink.State.Wake,
		SnapshotEvery: snapshotEvery,
		Truncate:      true,
		Types: cluster.NewTypes().Add("create", Create{}).Add("get", Get{}).Add("pause", Pause{}).Add("resume", Resume{}).
			Add("delete", Delete{}).Add("report", Report{}).Add("state", sink.State{}),
	}
}

func index(id string, before, after sink.State) []persistence.Index {
	was, is := existing(&before), existing(&after)
	if was == is {
		return nil
	}
	return []persistence.Index{{Name: IndexAll, Key: []byte(id), Delete: was}}
}

func existing(s *sink.State) bool { return s.Phase == sink.Running || s.Phase == sink.Paused }

type behavior struct{ drivers *driver.Pool }

func (b behavior) serve(c *entity.Context[sink.State, sink.Fact]) {
	s := c.State()
	switch m := c.Message().(type) {
	case Create:
		create(c, m)
	case entity.Wake: // for a deleted one: a timer row that outlived what it was for
		b.drive(c)
	default:
		if !existing(&s) {
			c.Refuse(noSuch(c.ID()))
			return
		}
		ask(c, m)
	}
}

func create(c *entity.Context[sink.State, sink.Fact], m Create) {
	s := c.State()
	switch {
	case m.Def == nil || m.Life == "":
		c.Refuse(fault.New(fault.Invalid, "sink.create", c.ID(), "there is no definition"))
	case !existing(&s):
		commit(c, sink.Fact{Event: sink.Created, Def: m.Def, Life: m.Life, Cursor: m.Cursor})
	case s.Def.Same(m.Def):
		c.Reply(s)
	default:
		c.Refuse(fault.New(fault.Conflict, "sink.create", c.ID(), "a sink with this name but other settings already exists").
			WithRemedy("delete it first, or use another name"))
	}
}

func ask(c *entity.Context[sink.State, sink.Fact], msg any) {
	s := c.State()
	switch m := msg.(type) {
	case Get:
		c.Reply(s)
	case Pause:
		once(c, s.Phase == sink.Paused, sink.Fact{Event: sink.PauseAsked})
	case Resume:
		once(c, s.Phase == sink.Running, sink.Fact{Event: sink.ResumeAsked})
	case Delete:
		commit(c, sink.Fact{Event: sink.DeleteAsked})
	case Report:
		report(c, m)
	}
}

// once commits f unless what it asks for is so already.
func once(c *entity.Context[sink.State, sink.Fact], already bool, f sink.Fact) {
	if already {
		c.Reply(c.State())
		return
	}
	commit(c, f)
}

func commit(c *entity.Context[sink.State, sink.Fact], fs ...sink.Fact) {
	for _, f := range fs {
		f.At = c.Now()
		c.Commit(f)
	}
	c.ReplyWith(func(s sink.State) any { return s })
}

func noSuch(name string) *fault.Error {
	return fault.New(fault.NotFound, "sink", name, "no such sink: %.80q", name).WithRemedy("run autoglm sink list for the sinks of all tenants; set the tenant with --tenant (in the API: ?tenant=)")
}

// report commits what a driver did, if the driver is the one of this owner and of this sink.
func report(c *entity.Context[sink.State, sink.Fact], m Report) {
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
		commit(c, news...)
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

// drive sees to it that a driver works: after each commit, after waking up, and again while the sink runs.
func (b behavior) drive(c *entity.Context[sink.State, sink.Fact]) {
	if _, driven := c.Message().(Report); driven && !c.Recovered() { // a driver knows what it said
		return
	}
	if s := c.State(); s.Phase != sink.None {
		b.drivers.Ensure(c.ID(), c.Owner()) // also when there is nothing to do any more: the driver is to hear of it
	}
}
