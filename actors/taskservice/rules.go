package taskservice

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// validate checks what needs nothing but the task, unless the client has gone. Tenants take turns with templates, whose check may take long, and each
// request has an end of it.
func (s *Service) validate(ctx context.Context, spec *task.Spec, effort *task.Effort) error {
	if err := ctx.Err(); err != nil {
		return fault.New(fault.Unavailable, "task.submit", "", "the request ended before this task was checked: %w", err)
	}
	if !spec.NewForm() {
		return spec.Validate()
	}
	if err := effort.Over(); err != nil {
		return err
	}
	if err := s.checks.begin(ctx, tenant.From(ctx)); err != nil {
		return err
	}
	defer s.checks.end()
	work, err := spec.Check()
	effort.Spend(work, spec.Bytes())
	return err
}

// mayBegin refuses what a client should hear of before there is a task. A task that exists is a repeat, whose answer does not depend on when it comes; given
// tells that the client chose the id.
func (s *Service) mayBegin(ctx context.Context, spec *task.Spec, given bool, check *checker) error {
	if batch.IsLine(spec.ID) {
		return fault.New(fault.Invalid, "task.validate", "task_id", "has the form that is reserved for lines of batches").WithRemedy("use another id")
	}
	if task.IsSubtask(spec.ID) {
		return task.InvalidField("task_id", "has the form that is reserved for subtasks").WithRemedy("use another id")
	}
	var err error
	if spec.Deadline != nil && !spec.Deadline.After(s.o.Now()) {
		err = fault.New(fault.Invalid, "task.validate", "deadline", "is %v, which is in the past", spec.Deadline.UTC().Format(time.RFC3339)).
			WithRemedy("use a time in the future, or omit it")
	} else {
		err = s.mayRun(ctx, spec, check)
	}
	if err == nil || !given {
		return err
	}
	if _, there := s.Get(ctx, spec.ID); fault.KindOf(there) != fault.NotFound {
		return there
	}
	return err
}

// Rules returns the rules for the tasks of a batch or a schedule: they refuse a valid task that could only fail here. Use them for many tasks, but not for long:
// other nodes are asked about their engines once.
func (s *Service) Rules(ctx context.Context) func(*task.Spec) error {
	check := s.checker(ctx)
	return func(spec *task.Spec) error { return s.mayRun(ctx, spec, check) }
}

// mayRun holds a task against what this cluster can and allows.
func (s *Service) mayRun(ctx context.Context, spec *task.Spec, check *checker) error {
	if s.o.Params != nil && spec.HasParams() {
		if err := s.o.Params(); err != nil {
			return err
		}
	}
	if s.o.Flows != nil && (spec.Checks != nil || len(spec.Confidence) > 0) {
		if err := s.o.Flows("a task with checks or confidence"); err != nil {
			return err
		}
	}
	if d := spec.LongestTimeout(); d > s.settings.Load().TimeoutMax {
		return fault.New(fault.Invalid, "task.validate", "timeout", "is %v, which exceeds this node's task.timeout_max", d).WithRemedy("use at most %v", s.settings.Load().TimeoutMax)
	}
	if spec.CallbackURL != "" && s.o.CallbackURL != nil {
		if err := s.o.CallbackURL(spec.CallbackURL); err != nil {
			return err
		}
	}
	if spec.DataURL != "" && s.o.DataURL != nil {
		if err := s.o.DataURL(spec.DataURL); err != nil {
			return err
		}
	}
	if err := spec.MayRead(tenant.From(ctx)); err != nil {
		return err
	}
	if spec.Report != nil && s.o.Report != nil {
		if err := s.o.Report(ctx, spec.Report); err != nil {
			return err
		}
	}
	if spec.Collection != "" && s.o.Collection != nil {
		if err := s.o.Collection(ctx, spec.Collection); err != nil {
			return err
		}
	}
	if s.o.Tool != nil {
		for field, t := range spec.Tools() {
			if err := s.o.Tool(ctx, field, t); err != nil {
				return err
			}
		}
	}
	return check.task(spec.ModelOr(s.settings.Load().DefaultModel), spec)
}
