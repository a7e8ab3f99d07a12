package resourceactor

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ListReaders is the number of resources that a list reads in parallel. Each read waits for a
// quorum and for a processor, and on a busy cluster these waits must not add up.
const ListReaders = 16

// Manager gives access to all resources of one kind in the cluster, and runs the drivers of those
// whose shards this node owns. Methods that take a name use the tenant of their context. A Manager
// is safe for concurrent use.
type Manager[S State[S, E], E any] struct {
	*driver.Pool
	spec   *Spec[S, E]
	kind   *entity.Kind[S, E]
	router *cluster.Router
	now    entity.Clock
}

// Entry is a resource in a list.
type Entry[S any] struct {
	Tenant, Name string
	State        S
}

// New returns the Manager of a kind. Its drivers work from Start to Stop.
func New[S State[S, E], E any](spec *Spec[S, E], router *cluster.Router, now entity.Clock, drivers driver.Options) *Manager[S, E] {
	drivers.Kind = spec.Name
	m := &Manager[S, E]{Pool: driver.New(drivers), spec: spec, router: router, now: now}
	m.kind = m.newKind()
	return m
}

// Kind returns the kind to register with the cluster.
func (m *Manager[S, E]) Kind() cluster.Kind { return m.kind.Register() }

// Add creates a resource whose definition the caller has validated. If the resource exists, Add
// returns its state for the same definition, and a Conflict for another one.
func (m *Manager[S, E]) Add(ctx context.Context, name string, msg Creation[S, E]) (S, error) {
	s, w, err := m.kind.First(tenant.Own(ctx, name), msg, m.now)
	if err != nil {
		return s, err
	}
	err = m.router.Create(ctx, []persistence.Write{w})[0]
	if fault.KindOf(err) == fault.Conflict { // The name has a journal, perhaps of a deleted resource.
		return m.Say(ctx, name, msg)
	}
	return s, err
}

// Say sends a message to a resource, for example Pause, and returns the resulting state.
func (m *Manager[S, E]) Say(ctx context.Context, name string, msg any) (s S, err error) {
	if !resource.IsName(name) {
		return s, m.spec.NotFound(name)
	}
	return entity.Answer[S](m.router.Ask(ctx, persistence.Key{Kind: m.spec.Name, ID: tenant.Own(ctx, name)}, msg))
}

// Get reads the state of a resource from its journal, without waking the actor.
func (m *Manager[S, E]) Get(ctx context.Context, name string) (s S, err error) {
	if !resource.IsName(name) {
		return s, m.spec.NotFound(name)
	}
	return m.GetByID(ctx, tenant.Own(ctx, name))
}

// GetByID is Get for a qualified id.
func (m *Manager[S, E]) GetByID(ctx context.Context, id string) (S, error) {
	s, _, err := m.Load(ctx, id)
	if err == nil && !m.spec.Phase(s).Exists() {
		err = m.spec.NotFound(tenant.Bare(id))
	}
	return s, err
}

// Load returns the state and version for a qualified id, even if the resource does not exist.
func (m *Manager[S, E]) Load(ctx context.Context, id string) (s S, version uint64, err error) {
	return m.kind.Load(cluster.Reader{Context: ctx, Router: m.router}, id)
}

// List returns the resources of a tenant, sorted by tenant and name. Unless the kind is PerTenant,
// an empty tenantName selects all tenants.
func (m *Manager[S, E]) List(ctx context.Context, tenantName string) (all []Entry[S], err error) {
	rows, err := m.router.Newest(ctx, m.spec.indexOf(tenantName), nil, m.spec.Max+1, nil)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(ListReaders)
	for _, row := range rows {
		owner, name := tenant.Split(string(row.Key))
		if tenantName != "" && owner != tenantName {
			continue
		}
		group.Go(func() error {
			switch s, err := m.GetByID(reading, string(row.Key)); {
			case fault.KindOf(err) == fault.NotFound: // The resource was deleted after the index was read.
			case err != nil:
				return err
			default:
				mu.Lock()
				defer mu.Unlock()
				all = append(all, Entry[S]{owner, name, s})
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b Entry[S]) int {
		return cmp.Or(strings.Compare(a.Tenant, b.Tenant), strings.Compare(a.Name, b.Name))
	})
	return all, nil
}

// EachReadable calls f for the resources of one shard until ctx ends. It skips what cannot be read,
// and does not support PerTenant kinds.
func (m *Manager[S, E]) EachReadable(ctx context.Context, shard *cluster.Owner, f func(id string, s *S)) {
	_ = shard.Scan(m.spec.Index, nil, nil, func(key, _ []byte) bool {
		if s, err := m.GetByID(ctx, string(key)); err == nil {
			f(string(key), &s)
		}
		return ctx.Err() == nil
	})
}
