package taskservice

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// SubmitSubtask makes a subtask of a flow durable. Its parent was admitted, so no quota refuses it.
// An equal subtask of an earlier attempt continues. One that differs or was cancelled is replaced.
func (s *Service) SubmitSubtask(ctx context.Context, m *task.Submit) error {
	id := tenant.Own(ctx, m.Spec.ID)
	submit := func() (out Submitted) {
		s.create(ctx, []entry{{id: id, m: m, out: &out}})
		return out
	}
	if out := submit(); fault.KindOf(out.Err) != fault.Conflict && out.State != task.Cancelled {
		return out.Err
	}
	if err := taskactor.DeleteSubtask(ctx, s.o.System.Router, id); err != nil {
		return err
	}
	return submit().Err
}

// Progress journals a stage of a flow. It returns a Conflict if the attempt has ended.
func (s *Service) Progress(ctx context.Context, id string, m *task.Progress) error {
	v, err := s.o.System.Router.Ask(ctx, taskactor.Key(tenant.Own(ctx, id)), m)
	if _, dropped := v.(task.Dropped); dropped {
		return fault.New(fault.Conflict, "task.progress", id, "attempt %d has ended", m.Attempt)
	}
	return err
}

// DeleteSubtask deletes a subtask in any state. It is no error if the subtask does not exist.
func (s *Service) DeleteSubtask(ctx context.Context, id string) error {
	return taskactor.DeleteSubtask(ctx, s.o.System.Router, tenant.Own(ctx, id))
}
