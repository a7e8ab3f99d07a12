package collectionactor

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	kindName  = "collection"
	listIndex = "collections" // one for each tenant

	writeWithin = 10 * time.Minute // After this time, a write that has not ended is aborted.
	retryAfter  = time.Minute      // after a problem with embeddings
)

// The messages of the actor. A repeated message changes nothing.
type (
	begin  struct{ Write write }
	commit struct{ Write string }
	abort  struct{ Write string }
	swept  struct{ Blobs []string }
	remove struct{}

	// choose sets the embedding model. With Default, it keeps a model that was chosen before.
	choose struct {
		Model   string
		Default bool
	}
	// stall reports why the vectors of a space cannot be made at present.
	stall struct{ Space, Problem string }

	// done is the reply to each message.
	done struct{}
)

type actorContext = entity.Context[State, event]

func (s *Store) newKind() *entity.Kind[State, event] {
	return &entity.Kind[State, event]{
		Name:   kindName,
		Apply:  State.apply,
		Behave: func(State) entity.Behavior[State, event] { return s.serve },
		Enter:  s.drive,
		Index: func(id string, before, after State) []persistence.Index {
			if before.Exists() == after.Exists() {
				return nil
			}
			return []persistence.Index{{Name: tenant.Index(listIndex, tenant.Of(id)), Key: []byte(id), Delete: before.Exists()}}
		},
		Count: func(id string, before, after State) []persistence.Count {
			if growth := after.charged() - before.charged(); growth != 0 {
				return []persistence.Count{entity.CountBytes(tenant.Of(id), growth)}
			}
			return nil
		},
		Timer:         State.wake,
		SnapshotEvery: 16,
		Truncate:      true,
		Dedupe:        16,
		Types: cluster.NewTypes().Add("begin", begin{}).Add("commit", commit{}).Add("abort", abort{}).Add("swept", swept{}).
			Add("remove", remove{}).Add("choose", choose{}).Add("stall", stall{}).Add("done", done{}),
	}
}

func (s *Store) serve(c *actorContext) {
	events, err := decide(c.State(), c.Message(), c.ID(), c.Now().UTC())
	if err != nil {
		c.Refuse(err)
		return
	}
	if len(events) > 0 {
		c.Commit(events...)
	}
	if _, timer := c.Message().(entity.Wake); timer {
		s.drive(c)
	} else {
		c.Reply(done{})
	}
}

// drive starts or notifies the driver if work is due.
func (s *Store) drive(c *actorContext) {
	if at := c.State().wake(); !at.IsZero() && !at.After(c.Now()) {
		s.Ensure(c.ID(), c.Owner())
	}
}

// decide returns the events that a message causes.
func decide(s State, message any, id string, now time.Time) (events []event, err error) {
	switch m := message.(type) {
	case begin:
		if !s.fits(m.Write) {
			return nil, changed(id)
		}
		if m.Write.Expires = now.Add(writeWithin); s.pending(m.Write.ID) < 0 {
			events = []event{{Begun: &m.Write}}
		}
	case commit:
		if at := s.pending(m.Write); at < 0 || !s.fits(s.Writes[at]) {
			return nil, changed(id)
		}
		events = []event{{Committed: m.Write, At: now}}
	case abort:
		if s.pending(m.Write) >= 0 {
			events = []event{{Aborted: m.Write}}
		}
	case entity.Wake:
		for _, w := range s.Writes {
			if !w.Expires.After(now) {
				events = append(events, event{Aborted: w.ID})
			}
		}
	case swept:
		events = []event{{Swept: m.Blobs}}
	case remove:
		if !s.Exists() {
			return nil, notFound(id)
		}
		events = []event{{Deleted: true}}
	case choose:
		if !s.Exists() || s.Embedding.Model == m.Model || m.Default && s.Embedding.Model != "" {
			break
		}
		next := Embedding{Model: m.Model}
		if m.Model != collection.NoEmbeddings {
			next.Space = now.Format(time.RFC3339Nano) + " " + m.Model
		}
		events = []event{{Embedding: &next}}
	case stall:
		if next := s.Embedding; next.Space == m.Space {
			next.Problem, next.RetryAt = m.Problem, now.Add(retryAfter)
			events = []event{{Embedding: &next}}
		}
	}
	return events, nil
}

func changed(id string) error {
	return fault.New(fault.Conflict, "collection.write", tenant.Bare(id), "other requests changed the collection at the same time").
		WithRemedy("try again")
}

func notFound(id string) error {
	return fault.New(fault.NotFound, kindName, collection.Cut(tenant.Bare(id), 80), "no such collection").
		WithRemedy("see the names with autoglm collection list")
}
