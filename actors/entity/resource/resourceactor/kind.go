package resourceactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const snapshotEvery = 32 // Only the newest state is needed, so older rows are deleted.

// Spec describes one kind of resource, with the state S and the events E.
type Spec[S State[S, E], E any] struct {
	Name  string // Name is part of every journal key, and the noun in errors.
	Index string // Index names the index of the resources that are not deleted.
	Max   int    // Max is the highest number of resources in one index.

	// PerTenant gives each tenant its own index. Otherwise the operator manages the resources of
	// all tenants in one index.
	PerTenant bool
	// Periodic starts the driver only when State.Wake is due, and lets the actor sleep in between.
	// Otherwise the driver is notified of every change, including a pause and a deletion.
	Periodic bool
	// Replaces lets a Creation replace a resource that has another definition.
	Replaces bool

	Phase func(S) resource.Phase
	// Change returns the event that moves an existing resource to another phase.
	Change func(s S, to resource.Phase, now time.Time) E

	// These zero values register the messages of the kind, so that nodes can exchange them.
	Create Creation[S, E]
	Report Message[S, E]            // Report is the message from the driver; nil without one.
	Other  map[string]Message[S, E] // The keys are the names of the messages.
}

// State is the state of a resource. Its methods serve as entity.Kind.Apply and entity.Kind.Timer.
type State[S, E any] interface {
	Apply(E) (S, error)
	Wake() time.Time
}

// Creation is the message that creates a resource.
type Creation[S, E any] interface {
	// Event returns the first event of the resource, or an error if the message is incomplete.
	Event(c *entity.Context[S, E]) (E, error)
	// Same reports whether an existing resource has the definition of the message.
	Same(S) bool
}

// Message is a message that only one kind has. Handle is called only for an existing resource.
type Message[S, E any] interface {
	Handle(c *entity.Context[S, E])
}

// Every resource accepts these messages, and replies with its state.
type (
	Pause  struct{}
	Resume struct{}
	Delete struct{}
)

// Commit journals events and replies with the state after them.
func Commit[S, E any](c *entity.Context[S, E], events ...E) {
	c.Commit(events...)
	c.ReplyWith(func(s S) any { return s })
}

// NotFound returns the error for a resource that does not exist.
func (k *Spec[S, E]) NotFound(name string) error {
	if k.PerTenant {
		return fault.New(fault.NotFound, k.Name, name, "no such %s", k.Name)
	}
	return fault.New(fault.NotFound, k.Name, name, "no such %s: %.80q", k.Name, name).
		WithRemedy("run autoglm %s list for the %[1]ss of all tenants; set the tenant with --tenant (in the API: ?tenant=)", k.Name)
}

// TooMany returns the error for a new resource that would exceed Max.
func (k *Spec[S, E]) TooMany(name string) error {
	return fault.New(fault.Overloaded, k.Name+".create", name, "there are %d %ss, which is the maximum (%[2]ss_max)", k.Max, k.Name).
		WithRemedy("delete one: autoglm %s list", k.Name)
}

// newKind returns the entity kind that implements the Spec.
func (m *Manager[S, E]) newKind() *entity.Kind[S, E] {
	var state S
	types := cluster.NewTypes().Add("create", m.spec.Create).Add("state", state).
		Add("pause", Pause{}).Add("resume", Resume{}).Add("delete", Delete{})
	if m.spec.Report != nil {
		types.Add("report", m.spec.Report)
	}
	for name, msg := range m.spec.Other {
		types.Add(name, msg)
	}
	return &entity.Kind[S, E]{
		Name:          m.spec.Name,
		Apply:         S.Apply,
		Behave:        func(S) entity.Behavior[S, E] { return m.serve },
		Enter:         m.drive,
		Index:         m.spec.indexRows,
		Timer:         S.Wake,
		Nap:           m.spec.Periodic,
		SnapshotEvery: snapshotEvery,
		Truncate:      true,
		Types:         types,
	}
}

func (m *Manager[S, E]) serve(c *entity.Context[S, E]) {
	switch msg := c.Message().(type) {
	case Creation[S, E]:
		m.spec.create(c, msg)
	case entity.Wake: // A timer can also wake a deleted resource.
		m.drive(c)
	default:
		m.spec.handle(c)
	}
}

func (k *Spec[S, E]) create(c *entity.Context[S, E], msg Creation[S, E]) {
	switch event, err := msg.Event(c); {
	case err != nil:
		c.Refuse(err)
	case !k.Phase(c.State()).Exists():
		Commit(c, event)
	case msg.Same(c.State()):
		c.Reply(c.State())
	case k.Replaces:
		Commit(c, event)
	default:
		c.Refuse(fault.New(fault.Conflict, k.Name+".create", c.ID(), "a %s with this name but other settings already exists", k.Name).
			WithRemedy("delete it first, or use another name"))
	}
}

// handle serves the messages that need an existing resource.
func (k *Spec[S, E]) handle(c *entity.Context[S, E]) {
	if !k.Phase(c.State()).Exists() {
		name := c.ID()
		if k.PerTenant {
			name = tenant.Bare(name)
		}
		c.Refuse(k.NotFound(name))
		return
	}
	switch msg := c.Message().(type) {
	case Pause:
		k.moveTo(c, resource.Paused)
	case Resume:
		k.moveTo(c, resource.Running)
	case Delete:
		k.moveTo(c, resource.Deleted)
	case Message[S, E]:
		msg.Handle(c)
	}
}

func (k *Spec[S, E]) moveTo(c *entity.Context[S, E], phase resource.Phase) {
	if k.Phase(c.State()) == phase {
		c.Reply(c.State())
		return
	}
	Commit(c, k.Change(c.State(), phase, c.Now()))
}

// drive starts or notifies the driver. It runs after each commit, after recovery and for the timer.
func (m *Manager[S, E]) drive(c *entity.Context[S, E]) {
	if m.kind.Types.Name(c.Message()) == "report" && !c.Recovered() { // The driver made this change.
		return
	}
	needed := m.spec.Phase(c.State()) != resource.None
	if m.spec.Periodic {
		at := c.State().Wake()
		needed = !at.IsZero() && !at.After(c.Now())
	}
	if needed {
		m.Ensure(c.ID(), c.Owner())
	}
}

func (k *Spec[S, E]) indexRows(id string, before, after S) []persistence.Index {
	existed := k.Phase(before).Exists()
	if existed == k.Phase(after).Exists() {
		return nil
	}
	return []persistence.Index{{Name: k.indexOf(tenant.Of(id)), Key: []byte(id), Delete: existed}}
}

// indexOf returns the name of the index that contains the resources of a tenant.
func (k *Spec[S, E]) indexOf(tenantName string) string {
	if k.PerTenant {
		return tenant.Index(k.Index, tenantName)
	}
	return k.Index
}
