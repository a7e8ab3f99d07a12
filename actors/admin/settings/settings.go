package settings

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// changeTries is how often an edit is made for the newest revision when others come in between.
const changeTries = 10

// Options of Settings. All are needed but Source, and URLs and Post, which go together.
type Options struct {
	Router *cluster.Router
	Check  func(values map[string]string) error                       // refuses a set that has something invalid, and names all of it
	Known  func(key string) error                                     // refuses what is no setting
	Rolled func() error                                               // refuses a change while a node is there that would not apply it
	Apply  func(ctx context.Context, values map[string]string) error  // has this node use the set, or changes nothing
	File   string                                                     // for the newest revision that this node has applied
	Saved  Revision                                                   // that this node has applied already, from File
	Source Source                                                     // nil: the cluster's own entity is changed with Edit
	URLs   func() []string                                            // who is to hear of a change
	Post   func(ctx context.Context, d callback.Delivery) error       // one try
	Next   func(try int, err error) (wait time.Duration, giveUp bool) // after a try that failed
	Audit  *audit.Log                                                 // records the changes of Source; nil: they are not recorded
	Now    func() time.Time
	Log    *slog.Logger
}

// Settings is how the settings of the cluster are changed and read, and what applies them on this node. It is safe for many goroutines.
type Settings struct {
	o       Options
	kind    *entity.Kind[State, event]
	hooks   *driver.Pool
	sources *driver.Pool

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	state   State // as this node has heard of it, and handled it
	applied Applied
	inForce Revision      // whose values this node uses
	tried   Revision      // the newest one that it tried
	triedAt time.Time     // then
	source  *SourceStatus // nil unless this node watches it

	offered   State                   // the newest one that this node has heard of
	fresh     chan struct{}           // holds one: offered is to be handled
	interrupt context.CancelCauseFunc // of what is under way for it; nil before the first
	news      chan struct{}           // closed when state or applied changes, and replaced
}

// New makes the settings of a node. Start begins to apply them.
func New(o Options) *Settings {
	s := &Settings{o: o, news: make(chan struct{}), fresh: make(chan struct{}, 1), inForce: o.Saved, applied: Applied{Revision: o.Saved.Number}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.hooks = driver.New(driver.Options{Kind: KindName, Work: s.tell, Log: o.Log})
	s.sources = driver.New(driver.Options{Kind: KindName, Work: s.watch, Log: o.Log})
	s.kind = newKind(s.hooks)
	return s
}

// Kind is to be registered with the cluster.
func (s *Settings) Kind() cluster.Kind { return s.kind.Register() }

// Start begins to apply what the cluster has. Call it once.
func (s *Settings) Start() {
	s.o.Router.HandleOwner(opNewer, s.serveNewer)
	s.o.Router.HandleNode(opApplied, s.serveApplied)
	s.hooks.Start()
	s.sources.Start()
	s.wg.Go(s.follow)
	s.wg.Go(s.apply)
}

// Stop ends it. It is safe to call twice.
func (s *Settings) Stop() {
	s.cancel()
	s.hooks.Stop()
	s.sources.Stop()
	s.wg.Wait()
}

// State returns all revisions that are stored.
func (s *Settings) State(ctx context.Context) (State, error) {
	st, _, err := s.load(ctx)
	return st, err
}

func (s *Settings) load(ctx context.Context) (State, uint64, error) {
	return s.kind.Load(cluster.Reader{Context: ctx, Router: s.o.Router}, Key.ID)
}

// Edit changes values, all or none, and returns the revision that is in force then. An edit that changes nothing makes no revision.
func (s *Settings) Edit(ctx context.Context, e Edit) (Revision, error) {
	return s.change(ctx, &e, func(st *State) (map[string]string, error) {
		now := st.Current().Values
		for _, key := range e.Unset {
			if _, has := e.Set[key]; has {
				return nil, fault.New(fault.Invalid, "settings.change", key, "is both set and unset")
			}
			if _, has := now[key]; !has { // a newer version may have removed one that is set
				if err := s.o.Known(key); err != nil {
					return nil, err
				}
			}
		}
		return e.values(now), nil
	})
}

// Revert makes a revision with the values of an older one; 0 stands for none. Of the edit, only Note, By and Before count.
func (s *Settings) Revert(ctx context.Context, number uint64, e Edit) (Revision, error) {
	return s.change(ctx, &e, func(st *State) (map[string]string, error) {
		r, err := st.Find(number)
		return r.Values, err
	})
}

// change makes a revision with the values that want returns for a state, and again for a newer one when somebody was faster.
func (s *Settings) change(ctx context.Context, e *Edit, want func(*State) (map[string]string, error)) (Revision, error) {
	if s.o.Source != nil {
		return Revision{}, fault.New(fault.Conflict, "settings.change", "", "the settings come from %s", s.o.Source).
			WithRemedy("change them there, or remove config.source from the configuration of all nodes")
	}
	if err := s.o.Rolled(); err != nil {
		return Revision{}, err
	}
	for try := 1; ; try++ {
		st, err := s.State(ctx)
		if err != nil {
			return Revision{}, err
		}
		now := st.Current()
		values, err := want(&st)
		switch {
		case err != nil:
			return Revision{}, err
		case len(changedKeys(now.Values, values)) == 0 && (e.Before == nil || now.Number <= *e.Before+1): // it may be a repeat
			return now, nil
		case e.Before != nil && *e.Before != now.Number:
			return Revision{}, outdated(*e.Before, now.Number)
		}
		if err := s.o.Check(values); err != nil {
			return Revision{}, err
		}
		m := Change{After: now.Number, Values: values, By: e.By, Note: e.Note, URLs: s.urls()}
		done, err := entity.Answer[Done](s.o.Router.Ask(ctx, Key, m))
		switch {
		case err == nil:
			if st, err = s.State(ctx); err != nil {
				return Revision{}, err
			}
			return st.Find(done.Revision)
		case fault.KindOf(err) != fault.Conflict || try == changeTries:
			return Revision{}, err
		}
	}
}

func (s *Settings) urls() []string {
	if s.o.Post == nil {
		return nil
	}
	return s.o.URLs()
}
