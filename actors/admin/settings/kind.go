package settings

import (
	"errors"
	"maps"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of the settings. One entity has them all.
const KindName = "settings"

// Key is where it is.
var Key = persistence.Key{Kind: KindName, ID: "settings"}

const (
	snapshotEvery = 32 // rows
	dedupe        = 32 // requests that are remembered: a repeat must not undo what came after it
)

// Change is what makes a revision.
type Change struct {
	After   uint64            `json:"after"` // the revision in force that the values were made for
	Values  map[string]string `json:"values"`
	By      string            `json:"by,omitempty"`
	Note    string            `json:"note,omitempty"`
	Source  string            `json:"source,omitempty"`
	Version string            `json:"version,omitempty"`
	Epoch   uint64            `json:"epoch,omitempty"` // of the owner that the driver of Source was started by
	URLs    []string          `json:"urls,omitempty"`  // who is to hear of it
}

// Told is how a try of a webhook ended.
type Told struct {
	Revision uint64        `json:"revision"`
	URL      string        `json:"url"`
	Try      int           `json:"try"`
	Wait     time.Duration `json:"wait,omitempty"` // until the next try; 0: there is none
}

// Done answers both, with the revision in force.
type Done struct {
	Revision uint64 `json:"revision"`
}

// newKind describes the kind. hooks hears when a webhook is due.
func newKind(hooks *driver.Pool) *entity.Kind[State, event] {
	b := behavior{hooks}
	return &entity.Kind[State, event]{
		Name:          KindName,
		Apply:         State.apply,
		Behave:        func(State) entity.Behavior[State, event] { return b.serve },
		Enter:         b.drive,
		Timer:         State.due,
		SnapshotEvery: snapshotEvery,
		Truncate:      true,
		Dedupe:        dedupe,
		Nap:           true,
		Types:         cluster.NewTypes().Add("change", Change{}).Add("told", Told{}).Add("done", Done{}),
	}
}

type behavior struct{ hooks *driver.Pool }

type turn = entity.Context[State, event]

func (b behavior) serve(c *turn) {
	switch m := c.Message().(type) {
	case Change:
		change(c, m)
	case Told:
		tell(c, m)
	case entity.Wake:
		b.drive(c)
	}
}

func change(c *turn, m Change) {
	s := c.State()
	now := s.Current()
	r := Revision{Number: now.Number + 1, At: c.Now().UTC(), By: m.By, Note: m.Note, Source: m.Source, Version: m.Version, Values: m.Values, Changed: changedKeys(now.Values, m.Values)}
	switch {
	case m.Epoch != 0 && m.Epoch != c.Epoch():
		c.Refuse(fault.New(fault.Conflict, "settings.change", m.Source, "the change comes from a driver that was replaced"))
	case m.After != now.Number:
		c.Refuse(outdated(m.After, now.Number))
	case r.bytes() > valuesBytes:
		c.Refuse(fault.New(fault.TooLarge, "settings.change", "", "all changed settings together have %d bytes; the maximum is %d", r.bytes(), valuesBytes).
			WithRemedy("put large values into the configuration files of the nodes"))
	case len(m.Note) > noteMax:
		c.Refuse(fault.New(fault.Invalid, "settings.change", "note", "has %d bytes: use at most %d", len(m.Note), noteMax))
	case maps.Equal(now.Values, m.Values):
		c.Reply(Done{now.Number})
	default:
		c.Commit(event{What: changed, Revision: &r, URLs: m.URLs})
		c.Reply(Done{r.Number})
	}
}

var errOutdated = errors.New("the settings were changed meanwhile")

// Outdated tells whether a change was refused because another revision is in force than the one that it was for.
func Outdated(err error) bool { return errors.Is(err, errOutdated) }

func outdated(before, now uint64) error {
	return fault.New(fault.Conflict, "settings.change", "", "%w: the revision is %d, not %d", errOutdated, now, before).
		WithRemedy("look at the changes with autoglm config history, then repeat yours")
}

func tell(c *turn, m Told) {
	s := c.State()
	for _, h := range s.Hooks {
		if h.is(m.Revision, m.URL) && h.Tries < m.Try {
			h.Tries, h.Next = m.Try, time.Time{}
			if m.Wait > 0 {
				h.Next = c.Now().Add(m.Wait)
			}
			c.Commit(event{What: told, Hook: &h})
			break
		}
	}
	c.Reply(Done{s.Current().Number})
}

// drive sees to it that webhooks are sent when they are due: after each commit but those of the driver, after waking up, and when the timer rings.
func (b behavior) drive(c *turn) {
	if _, driven := c.Message().(Told); driven && !c.Recovered() {
		return
	}
	s := c.State()
	if at := s.due(); !at.IsZero() && !at.After(c.Now()) {
		b.hooks.Ensure(c.ID(), c.Owner())
	}
}
