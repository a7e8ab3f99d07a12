package scheduleactor

import (
	"context"
	"log/slog"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// SchedulesMax is how many schedules a tenant has at most.
	SchedulesMax = 1000

	passesMax = 32 // schedules that a node works for at once; the others wait
)

// Options of Schedules. All are needed. Ids are whole.
type Options struct {
	Router *cluster.Router
	Submit func(ctx context.Context, id string, spec *task.Spec) error // makes a task; the same again is harmless
	Ended  func(ctx context.Context, id string) (bool, error)          // tells whether a task is final
	Check  func(ctx context.Context, spec *task.Spec) error            // refuses, for whom ctx is, a task that could only fail
	Now    func() time.Time
	Log    *slog.Logger
}

// Schedules drives the schedules whose shards this node owns, and is how clients reach all of them. It is safe for many goroutines.
type Schedules struct {
	o    Options
	kind *entity.Kind[schedule.State, schedule.Fact]
	*driver.Pool
}

// New makes the schedules of a node. Start begins to drive them.
func New(o Options) *Schedules {
	s := &Schedules{o: o}
	s.Pool = driver.New(driver.Options{Kind: KindName, Work: s.pass, Max: passesMax, Log: o.Log})
	s.kind = newKind(s.Pool)
	return s
}

// Kind is to be registered with the cluster.
func (s *Schedules) Kind() cluster.Kind { return s.kind.Register() }

// Create makes a schedule. The same plan again is harmless, another one under the same name a Conflict.
func (s *Schedules) Create(ctx context.Context, p schedule.Plan) (schedule.State, error) {
	if err := p.Validate(); err != nil {
		return schedule.State{}, err
	}
	if err := s.o.Check(ctx, p.Task); err != nil {
		return schedule.State{}, err
	}
	rows, err := s.o.Router.Newest(ctx, tenant.Index(IndexAll, tenant.From(ctx)), nil, SchedulesMax, nil)
	if err != nil {
		return schedule.State{}, err
	}
	id := tenant.Own(ctx, p.Name)
	there := false
	for _, r := range rows {
		there = there || string(r.Key) == id
	}
	if now := s.o.Now(); !there && p.End != nil && !p.End.After(now) { // the same plan again is harmless, however late
		return schedule.State{}, fault.New(fault.Invalid, "schedule.create", "end", "is %s, which is in the past", p.End.Format(time.RFC3339)).WithRemedy("use a time in the future, or omit it")
	}
	if !there && len(rows) >= SchedulesMax {
		return schedule.State{}, fault.New(fault.Overloaded, "schedule.create", p.Name, "there are %d schedules, which is the maximum (schedules_max)", SchedulesMax).WithRemedy("delete one: autoglm schedule list")
	}
	m := Create{Plan: &p, Life: entity.NewLife()}
	st, w, err := s.kind.First(id, m, s.o.Now)
	if err != nil {
		return schedule.State{}, err
	}
	err = s.o.Router.Create(ctx, []persistence.Write{w})[0]
	if fault.KindOf(err) == fault.Conflict { // there is one, or there was
		return entity.Answer[schedule.State](s.o.Router.Ask(ctx, Key(id), m))
	}
	return st, err
}

// Get folds the schedule's journal; it wakes nothing.
func (s *Schedules) Get(ctx context.Context, name string) (schedule.State, error) {
	if !schedule.IsName(name) {
		return schedule.State{}, noSuch(name)
	}
	st, _, err := s.kind.Load(cluster.Reader{Context: ctx, Router: s.o.Router}, tenant.Own(ctx, name))
	if err == nil && !st.Exists() {
		err = noSuch(name)
	}
	return st, err
}

// List returns all schedules of the tenant that ctx is for, by name.
func (s *Schedules) List(ctx context.Context) (all []schedule.State, err error) {
	rows, err := s.o.Router.Newest(ctx, tenant.Index(IndexAll, tenant.From(ctx)), nil, SchedulesMax+1, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		st, err := s.Get(ctx, tenant.Bare(string(r.Key)))
		if fault.KindOf(err) == fault.NotFound {
			continue // deleted meanwhile
		}
		if err != nil {
			return nil, err
		}
		all = append(all, st)
	}
	return all, nil
}

// Say sends a schedule Pause, Resume, Fire or Delete.
func (s *Schedules) Say(ctx context.Context, name string, msg any) (schedule.State, error) {
	if !schedule.IsName(name) {
		return schedule.State{}, noSuch(name)
	}
	return entity.Answer[schedule.State](s.o.Router.Ask(ctx, Key(tenant.Own(ctx, name)), msg))
}
