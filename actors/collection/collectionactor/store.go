package collectionactor

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
)

const (
	driversMax  = 1024 // A driver waits for its embedding tasks most of the time.
	extractsMax = 4    // files that a node reads at once; one tenant leaves one to others
)

// Options are what a Store needs from its node. All are required.
type Options struct {
	Router *cluster.Router
	Tasks  Tasks
	Admit  file.Admit   // reserves bytes in a tenant's quota
	Gate   func() error // refuses a change while a node does not know collections
	Node   string       // the id of this node
	Dir    string       // for temporary files
	Now    entity.Clock
	Log    *slog.Logger

	// OnDemand reports whether an engine without a fault loads a model on demand. It may be nil.
	OnDemand func(ctx context.Context, model string) bool
}

// blobs is the part of blob.Store that a Store uses.
type blobs interface {
	Write(ctx context.Context, id string, r io.Reader, max int64, hashes ...io.Writer) (blob.Ref, error)
	Open(ctx context.Context, refs []blob.Ref, offset int64) io.ReadCloser
	Delete(ctx context.Context, ref blob.Ref) error
	Sweep(ctx context.Context, id string) error
}

// Store has the collections of all tenants. Its methods use the tenant of their context. It is safe
// for concurrent use. Its drivers work from Start to Stop.
type Store struct {
	*driver.Pool
	o         Options
	kind      *entity.Kind[State, event]
	blobs     blobs
	cache     cache
	loads     *semaphore.Weighted
	extracts  *semaphore.Weighted
	shares    sync.Map // of extracts: a *semaphore.Weighted for each tenant
	questions *questions
}

var _ collection.Searcher = (*Store)(nil)

// New returns the Store of a node.
func New(o Options) *Store {
	s := &Store{o: o, blobs: blob.New(o.Router), cache: cache{bytesMax: cacheMax}, questions: newQuestions(),
		loads: semaphore.NewWeighted(loadsMax), extracts: semaphore.NewWeighted(extractsMax)}
	s.Pool = driver.New(driver.Options{Kind: kindName, Work: s.work, Max: driversMax, Log: o.Log})
	s.kind = s.newKind()
	return s
}

// Kind returns the kind to register with the cluster.
func (s *Store) Kind() cluster.Kind { return s.kind.Register() }

// Entry is a collection in a list.
type Entry struct {
	Name string
	State
}

// Get returns the state of a collection.
func (s *Store) Get(ctx context.Context, name string) (State, error) {
	if !resource.IsName(name) {
		return State{}, notFound(name)
	}
	state, err := s.load(ctx, tenant.Own(ctx, name))
	if err == nil && !state.Exists() {
		err = notFound(name)
	}
	return state, err
}

// Version implements collection.Searcher.
func (s *Store) Version(ctx context.Context, name string) (string, error) {
	state, err := s.Get(ctx, name)
	if err != nil {
		return "", err
	}
	return state.Life + "." + strconv.FormatUint(state.Version, 10), nil
}

// List returns all collections, sorted by name.
func (s *Store) List(ctx context.Context) ([]Entry, error) {
	rows, err := s.rows(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]Entry, len(rows))
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(transferMax)
	for i, row := range rows {
		group.Go(func() (err error) {
			all[i].Name = tenant.Bare(string(row.Key))
			all[i].State, err = s.load(reading, string(row.Key))
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(e Entry) bool { return !e.Exists() }), nil
}

// Files returns at most limit files whose names follow after, in order, and whether there are more.
func (s *Store) Files(ctx context.Context, name, after string, limit int) (page []collection.File, more bool, err error) {
	v, err := s.existing(ctx, name)
	if err != nil {
		return nil, false, err
	}
	defer s.release(v)
	for _, source := range slices.Sorted(maps.Keys(v.files())) {
		if source <= after {
			continue
		}
		if len(page) == limit {
			return page, true, nil
		}
		page = append(page, *v.files()[source])
	}
	return page, false, nil
}

// Delete deletes a collection at once, and its bytes soon.
func (s *Store) Delete(ctx context.Context, name string) error {
	if _, err := s.Get(ctx, name); err != nil {
		return err
	}
	id := tenant.Own(ctx, name)
	defer s.cache.drop(id)
	return s.ask(ctx, id, remove{})
}

// existing returns the view of a collection, or a NotFound error.
func (s *Store) existing(ctx context.Context, name string) (*view, error) {
	if !resource.IsName(name) {
		return nil, notFound(name)
	}
	v, err := s.view(ctx, tenant.Own(ctx, name))
	if err == nil && !v.Exists() {
		err = notFound(name)
	}
	return v, err
}

func (s *Store) rows(ctx context.Context) ([]cluster.IndexRow, error) {
	// Concurrent requests can create a few collections more than CountMax.
	return s.o.Router.Newest(ctx, tenant.Index(listIndex, tenant.From(ctx)), nil, 2*collection.CountMax, nil)
}

func (s *Store) load(ctx context.Context, id string) (State, error) {
	state, _, err := s.kind.Load(cluster.Reader{Context: ctx, Router: s.o.Router}, id)
	return state, err
}

func (s *Store) ask(ctx context.Context, id string, message any) error {
	_, err := s.o.Router.Ask(ctx, persistence.Key{Kind: kindName, ID: id}, message)
	return err
}
