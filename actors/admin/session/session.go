package session

import (
	"context"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// KindName is the kind of the actors. It is not "session", which a custom kind may be called.
const KindName = "apikey-sessions"

const (
	// PerKeyMax is the number of sessions that one API key can have.
	PerKeyMax = 50

	snapshotEvery = 16 // rows; a snapshot deletes the rows before it
)

// Session is one sign-in of a browser.
type Session struct {
	ID         string    `json:"id"`
	KeyHash    string    `json:"key_hash"` // of the key's secret, so that a rotation ends the session
	CookieHash string    `json:"cookie_hash"`
	ProofHash  string    `json:"proof_hash"`
	ExpiresAt  time.Time `json:"expires_at"`
}

// state has the sessions of one key, oldest first.
type state struct {
	Sessions []Session `json:"sessions,omitempty"`
}

// change is the only message of the actor. It adds or removes one session, and may be repeated.
type change struct {
	Add    *Session `json:"add,omitempty"`
	Remove string   `json:"remove,omitempty"` // id of a session
}

type done struct{}

type event struct {
	Change change    `json:"change"`
	At     time.Time `json:"at"`
}

var kind = &entity.Kind[state, event]{
	Name:          KindName,
	Apply:         state.apply,
	Behave:        func(state) entity.Behavior[state, event] { return behave },
	SnapshotEvery: snapshotEvery,
	Truncate:      true,
	Nap:           true,
	Types:         cluster.NewTypes().Add("change", change{}).Add("done", done{}),
}

// Kind returns the kind for the nodes to run.
func Kind() cluster.Kind { return kind.Register() }

// Router is what Store needs of the cluster; *cluster.Router implements it.
type Router interface {
	Ask(ctx context.Context, key persistence.Key, msg any) (any, error)
	Read(ctx context.Context, key persistence.Key, after uint64) (persistence.Log, error)
}

// Store reaches the sessions of the cluster from any node.
type Store struct {
	router    Router
	supported func() error
}

// New returns the sessions behind a router. Add fails while supported returns an error.
func New(router Router, supported func() error) *Store { return &Store{router, supported} }

// Add stores a session of a key. It also removes the key's expired and surplus sessions.
func (s *Store) Add(ctx context.Context, keyID string, added Session) error {
	if err := s.supported(); err != nil {
		return err
	}
	_, err := s.router.Ask(ctx, persistence.Key{Kind: KindName, ID: keyID}, change{Add: &added})
	return err
}

// Remove ends a session. It is no error if the session does not exist.
func (s *Store) Remove(ctx context.Context, keyID, id string) error {
	_, err := s.router.Ask(ctx, persistence.Key{Kind: KindName, ID: keyID}, change{Remove: id})
	return err
}

// Get returns a session, which may have expired, or a NotFound fault.
func (s *Store) Get(ctx context.Context, keyID, id string) (Session, error) {
	st, _, err := kind.Load(cluster.Reader{Context: ctx, Router: s.router}, keyID)
	if err != nil {
		return Session{}, err
	}
	if i := st.index(id); i >= 0 {
		return st.Sessions[i], nil
	}
	return Session{}, fault.New(fault.NotFound, "session.get", "", "no such session")
}

func behave(c *entity.Context[state, event]) {
	m, ok := c.Message().(change)
	if !ok {
		return
	}
	if st := c.State(); m.Add != nil && st.index(m.Add.ID) < 0 || st.index(m.Remove) >= 0 {
		c.Commit(event{Change: m, At: c.Now()})
	}
	c.Reply(done{})
}

func (s state) apply(e event) (state, error) {
	kept := slices.DeleteFunc(slices.Clone(s.Sessions), func(x Session) bool {
		return x.ID == e.Change.Remove || !e.At.Before(x.ExpiresAt)
	})
	if e.Change.Add != nil {
		kept = append(kept, *e.Change.Add)
	}
	return state{Sessions: kept[max(0, len(kept)-PerKeyMax):]}, nil
}

func (s state) index(id string) int {
	return slices.IndexFunc(s.Sessions, func(x Session) bool { return x.ID == id })
}
