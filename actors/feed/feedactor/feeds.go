package feedactor

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// SourcesMax is how many sources a cluster has at most: each one that works holds up to bytesMax of messages.
const SourcesMax = 32

// Options of Feeds. All are needed.
type Options struct {
	Router *cluster.Router

	// Submit makes tasks durable, and returns an error for each that is not. whose is the tenant of those that name none. The same task again is harmless.
	Submit func(ctx context.Context, whose string, orders []feed.Order) []error
	Check  func(ctx context.Context, d *feed.SourceDefinition) error         // refuses what this node may not read, and a task that could only fail
	Open   func(ctx context.Context, s *feed.State) (broker.Consumer, error) // connects
	Ended  func(ctx context.Context, whose, id string) (*task.Record, error) // waits until a task is final

	Jitter func() float64 // in [0, 1)
	Now    func() time.Time
	Log    *slog.Logger
}

// Feeds drives the sources whose shards this node owns, and is how clients reach all of them. It is safe for many goroutines.
type Feeds struct {
	o    Options
	kind *entity.Kind[feed.State, feed.Fact]
	*driver.Pool
}

// New makes the sources of a node. Start begins to drive them.
func New(o Options) *Feeds {
	f := &Feeds{o: o}
	f.Pool = driver.New(driver.Options{Kind: KindName, Log: o.Log, Work: func(ctx context.Context, j *driver.Job) error {
		return (&intake{Options: &f.o, Job: j, load: f.Whole, size: sizeFirst}).run(ctx)
	}})
	f.kind = newKind(f.Pool)
	return f
}

// Kind is to be registered with the cluster.
func (f *Feeds) Kind() cluster.Kind { return f.kind.Register() }

// Create makes a source. The same definition again is harmless, another one under the same name a Conflict.
func (f *Feeds) Create(ctx context.Context, d feed.SourceDefinition) (feed.State, error) {
	if err := d.Validate(); err != nil {
		return feed.State{}, err
	}
	if err := f.o.Check(ctx, &d); err != nil {
		return feed.State{}, err
	}
	id := tenant.Own(ctx, d.Name)
	if err := f.admit(ctx, &d); err != nil {
		return feed.State{}, err
	}
	m := Create{Def: &d, Life: entity.NewLife()}
	st, w, err := f.kind.First(id, m, f.o.Now)
	if err != nil {
		return feed.State{}, err
	}
	err = f.o.Router.Create(ctx, []persistence.Write{w})[0]
	if fault.KindOf(err) == fault.Conflict { // there is one, or there was
		return entity.Answer[feed.State](f.o.Router.Ask(ctx, Key(id), m))
	}
	return st, err
}

// admit refuses one source too many, and one that would take messages of another: a message that is delivered to both would be two tasks.
func (f *Feeds) admit(ctx context.Context, d *feed.SourceDefinition) error {
	all, err := f.List(ctx, "")
	if err != nil || slices.ContainsFunc(all, func(o Owned) bool { return o.Tenant == tenant.From(ctx) && o.Def.Name == d.Name }) {
		return err
	}
	if len(all) >= SourcesMax {
		return fault.New(fault.Overloaded, "source.create", d.Name, "there are %d sources, which is the maximum (sources_max)", SourcesMax).WithRemedy("delete one: autoglm source list")
	}
	for _, o := range all {
		if d.Shares(o.Def) {
			return fault.New(fault.Conflict, "source.create", d.Name, "the source %s of the tenant %s reads the same messages, so each would get only a part of them", o.Def.Name, o.Tenant).
				WithRemedy("use another --group; in RabbitMQ, another queue")
		}
	}
	return nil
}

// Get folds the source's journal; it wakes nothing.
func (f *Feeds) Get(ctx context.Context, name string) (feed.State, error) {
	if !feed.IsName(name) {
		return feed.State{}, noSuch(name)
	}
	return f.Whole(ctx, tenant.Own(ctx, name))
}

// Whole is Get by a whole id.
func (f *Feeds) Whole(ctx context.Context, id string) (feed.State, error) {
	st, _, err := f.kind.Load(cluster.Reader{Context: ctx, Router: f.o.Router}, id)
	if err == nil && !st.Exists() {
		err = noSuch(tenant.Bare(id))
	}
	return st, err
}

// Owned is a source with the tenant whose tasks it creates.
type Owned struct {
	Tenant string
	feed.State
}

// List returns all sources of a tenant or (whose "") of all, by tenant and name.
func (f *Feeds) List(ctx context.Context, whose string) (all []Owned, err error) {
	rows, err := f.o.Router.Newest(ctx, IndexAll, nil, SourcesMax+1, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		owner := tenant.Of(string(r.Key))
		if whose != "" && owner != whose {
			continue
		}
		st, err := f.Whole(ctx, string(r.Key))
		if fault.KindOf(err) == fault.NotFound {
			continue // deleted meanwhile
		}
		if err != nil {
			return nil, err
		}
		all = append(all, Owned{owner, st})
	}
	slices.SortStableFunc(all, func(a, b Owned) int {
		return cmp.Or(strings.Compare(a.Tenant, b.Tenant), strings.Compare(a.Def.Name, b.Def.Name))
	})
	return all, nil
}

// In walks the sources of a shard, of all tenants, until f returns false. scan is that of the shard.
func In(scan taskactor.Scan, f func(id string) bool) error {
	return scan(IndexAll, nil, nil, func(key, _ []byte) bool { return f(string(key)) })
}

// Say sends a source Pause, Resume or Delete.
func (f *Feeds) Say(ctx context.Context, name string, msg any) (feed.State, error) {
	if !feed.IsName(name) {
		return feed.State{}, noSuch(name)
	}
	return entity.Answer[feed.State](f.o.Router.Ask(ctx, Key(tenant.Own(ctx, name)), msg))
}
