package scheduleactor

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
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
	Edits  func(what string) error                                     // refuses a Change while not all nodes know it
	Jobs   *Jobs
	Now    func() time.Time
	Log    *slog.Logger
}

// Schedules drives the schedules whose shards this node owns, and is how clients reach all of them. It is safe for many goroutines.
type Schedules struct {
	o Options
	*resourceactor.Manager[schedule.State, schedule.Fact]
}

// New makes the schedules of a node. Start begins to drive them.
func New(o Options) *Schedules {
	s := &Schedules{o: o}
	s.Manager = resourceactor.New(spec, o.Router, o.Now, driver.Options{Work: s.pass, Max: passesMax, Log: o.Log})
	return s
}

// Create makes a schedule. The same plan again is harmless, another one under the same name a Conflict.
func (s *Schedules) Create(ctx context.Context, p schedule.Plan) (schedule.State, error) {
	if err := p.Validate(); err != nil {
		return schedule.State{}, err
	}
	if err := s.check(ctx, &p); err != nil {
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
		return schedule.State{}, spec.TooMany(p.Name)
	}
	return s.Add(ctx, p.Name, Create{Plan: &p, Life: entity.NewLife()})
}

// Say sends a message to a schedule. It checks the plan of a Change as Create does.
func (s *Schedules) Say(ctx context.Context, name string, msg any) (schedule.State, error) {
	if m, ok := msg.(Change); ok {
		err := m.Plan.Validate()
		if err == nil {
			err = cmp.Or(s.o.Edits("changing a schedule"), s.check(ctx, m.Plan))
		}
		if err != nil {
			return schedule.State{}, err
		}
	}
	return s.Manager.Say(ctx, name, msg)
}

func (s *Schedules) check(ctx context.Context, p *schedule.Plan) error {
	if p.Job != nil {
		return s.o.Jobs.check(ctx, p.Job)
	}
	return s.o.Check(ctx, p.Task)
}
