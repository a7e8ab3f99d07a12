package feedactor

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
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
	o Options
	*resourceactor.Manager[feed.State, feed.Fact]
}

// New makes the sources of a node. Start begins to drive them.
func New(o Options) *Feeds {
	f := &Feeds{o: o}
	f.Manager = resourceactor.New(spec, o.Router, o.Now, driver.Options{Log: o.Log, Work: func(ctx context.Context, j *driver.Job) error {
		return (&intake{Options: &f.o, Job: j, load: f.GetByID, size: sizeFirst}).run(ctx)
	}})
	return f
}

// Create makes a source. The same definition again is harmless, another one under the same name a Conflict.
func (f *Feeds) Create(ctx context.Context, d feed.SourceDefinition) (feed.State, error) {
	if err := d.Validate(); err != nil {
		return feed.State{}, err
	}
	if err := f.o.Check(ctx, &d); err != nil {
		return feed.State{}, err
	}
	if err := f.admit(ctx, &d); err != nil {
		return feed.State{}, err
	}
	return f.Add(ctx, d.Name, Create{Def: &d, Life: entity.NewLife()})
}

// admit refuses one source too many, and one that would take messages of another: a message that is delivered to both would be two tasks.
func (f *Feeds) admit(ctx context.Context, d *feed.SourceDefinition) error {
	all, err := f.List(ctx, "")
	isSame := func(o resourceactor.Entry[feed.State]) bool { return o.Tenant == tenant.From(ctx) && o.Name == d.Name }
	if err != nil || slices.ContainsFunc(all, isSame) {
		return err
	}
	if len(all) >= SourcesMax {
		return spec.TooMany(d.Name)
	}
	for _, o := range all {
		if d.Shares(o.State.Def) {
			return fault.New(fault.Conflict, "source.create", d.Name,
				"the source %s of the tenant %s reads the same messages, so each would get only a part of them", o.Name, o.Tenant).
				WithRemedy("use another --group; in RabbitMQ, another queue")
		}
	}
	return nil
}
