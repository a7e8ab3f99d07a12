package sinkactor

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const tryWithin = 15 * time.Second // for a first write, when a sink is created

// SinksMax is how many sinks a cluster has at most: a driver that works holds a batch, of batchBytes.
const SinksMax = 32

// Options of Sinks. All are needed but Try and Failed.
type Options struct {
	Router *cluster.Router

	// Results walks the final tasks between two cursors as they ended ("" as upTo: all that are complete by now), until f returns false,
	// and returns the cursor behind the last one given to f. All reads of results are made here, for a sink, under what it may see.
	Results func(ctx context.Context, sink, after, upTo string, f func(id string, r *task.Record) bool) (next string, err error)

	Check   func(d *sink.Definition) error                      // refuses a destination that this node may not write to
	Try     func(ctx context.Context, d *sink.Definition) error // refuses one that this node cannot write to; nil: none is tried
	Open    func(ctx context.Context, d *sink.Definition, life string) (Destination, error)
	Produce func(ctx context.Context, d *sink.Definition, writer string, epoch uint64) (broker.Producer, error) // instead of Open, for a broker
	Jitter  func() float64                                                                                      // in [0, 1)
	Failed  func()                                                                                              // a try to write has failed; nil: nobody counts
	Now     func() time.Time
	Log     *slog.Logger
}

// Sinks drives the sinks whose shards this node owns, and is how clients reach all of them. It is safe for many goroutines.
type Sinks struct {
	o Options
	*resourceactor.Manager[sink.State, sink.Fact]
}

// New makes the sinks of a node. Start begins to drive them.
func New(o Options) *Sinks {
	s, stored := &Sinks{o: o}, new(sync.Map)
	s.Manager = resourceactor.New(spec, o.Router, o.Now, driver.Options{Log: o.Log, Work: func(ctx context.Context, j *driver.Job) error {
		return (&delivery{Options: &s.o, Job: j, stored: stored}).run(ctx)
	}})
	return s
}

// Create makes a sink. The same definition again is harmless, another one under the same name a Conflict.
func (s *Sinks) Create(ctx context.Context, d sink.Definition) (sink.State, error) {
	if err := d.Validate(); err != nil {
		return sink.State{}, err
	}
	if err := s.o.Check(&d); err != nil {
		return sink.State{}, err
	}
	id := tenant.Own(ctx, d.Name)
	if err := s.room(ctx, id, &d); err != nil {
		return sink.State{}, err
	}
	if err := s.try(ctx, id, &d); err != nil {
		return sink.State{}, err
	}
	m := Create{Def: &d, Life: entity.NewLife()}
	var err error
	switch d.From {
	case sink.FromStart:
	default: // a cursor, and the end is one, too: this also tells whether it is good
		if m.Cursor, err = s.o.Results(ctx, id, d.From, "", func(string, *task.Record) bool { return false }); err != nil {
			return sink.State{}, err
		}
		if d.From != sink.FromEnd {
			m.Cursor = d.From
		}
	}
	return s.Add(ctx, d.Name, m)
}

// try writes to the destination of a sink that is new. One that exists may be created again while its destination is down.
func (s *Sinks) try(ctx context.Context, id string, d *sink.Definition) error {
	if s.o.Try == nil {
		return nil
	}
	_, err := s.GetByID(ctx, id)
	if fault.KindOf(err) != fault.NotFound {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, tryWithin)
	defer cancel()
	return s.o.Try(ctx, d)
}

// room refuses one sink too many, and one that shares its table with another tenant's.
func (s *Sinks) room(ctx context.Context, id string, d *sink.Definition) error {
	rows, err := s.o.Router.Newest(ctx, IndexAll, nil, SinksMax, nil)
	if err != nil {
		return err
	}
	for _, r := range rows {
		if string(r.Key) == id {
			return nil
		}
		other, err := s.GetByID(ctx, string(r.Key))
		switch {
		case fault.KindOf(err) == fault.NotFound: // deleted meanwhile
		case err != nil:
			return err
		case tenant.Of(string(r.Key)) != tenant.Of(id) && other.Def.URL == d.URL && other.Def.Table == d.Table && d.Table != "":
			return fault.New(fault.Conflict, "sink.create", "table", "is used by a sink of another tenant: tasks with the same id would overwrite each other").WithRemedy("use another table")
		}
	}
	if len(rows) >= SinksMax {
		return spec.TooMany(d.Name)
	}
	return nil
}

// Cursors returns up to where each sink of the cluster has delivered, by its whole id: what is behind must not go away. One that is paused holds its place.
func (s *Sinks) Cursors(ctx context.Context) (map[string]string, error) {
	all, err := s.List(ctx, "")
	if err != nil {
		return nil, err
	}
	cursors := make(map[string]string, len(all))
	for _, e := range all {
		cursors[tenant.Join(e.Tenant, e.Name)] = e.State.Cursor
	}
	return cursors, nil
}

// lookMax bounds how many results Waiting looks at: a sink may want few of many.
const lookMax = 2000

// Waiting returns when the oldest result ended that a sink wants and does not have; zero: it has all.
// If ctx ends during the search, the result is the time up to which the search came.
func (s *Sinks) Waiting(ctx context.Context, st *sink.State) (oldest time.Time, err error) {
	looked := 0
	var reached time.Time
	_, err = s.o.Results(ctx, tenant.Own(ctx, st.Def.Name), st.Cursor, "", func(_ string, r *task.Record) bool {
		looked, reached = looked+1, r.EndedAt
		if st.Def.Wants(r) || looked >= lookMax { // there is so much to look at that it lags in any case
			oldest = r.EndedAt
			return false
		}
		return true
	})
	if err != nil && ctx.Err() != nil && looked > 0 {
		return reached, nil
	}
	return oldest, err
}
