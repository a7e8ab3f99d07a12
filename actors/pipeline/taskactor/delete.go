package taskactor

import (
	gocontext "context"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const deletesMax = 64 // subtasks of one task that are deleted at once

// Asker sends a message to an entity and returns its answer. *cluster.Router is one.
type Asker interface {
	Ask(ctx gocontext.Context, key persistence.Key, msg any) (any, error)
}

// Delete deletes an ended task by its qualified id. It deletes the subtasks first, so an
// interrupted call can be repeated.
func Delete(ctx gocontext.Context, to Asker, id string, m task.Forget) error {
	first := m
	v, err := to.Ask(ctx, Key(id), &first)
	subtasks, has := v.(task.HasSubtasks)
	if err != nil || !has {
		return err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(deletesMax)
	for n := 0; n < subtasks.Count && groupCtx.Err() == nil; n++ {
		group.Go(func() error { return DeleteSubtask(groupCtx, to, tenant.Beside(id, subtasks.ID(n))) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return fault.New(fault.Unavailable, "task.delete", id, "not all subtasks were deleted: %w", err)
	}
	m.NoSubtasks = true
	_, err = to.Ask(ctx, Key(id), &m)
	return err
}

// DeleteSubtask deletes a subtask in any state. It is no error if the subtask does not exist.
func DeleteSubtask(ctx gocontext.Context, to Asker, id string) error {
	err := Delete(ctx, to, id, task.Forget{ByParent: true})
	if fault.KindOf(err) == fault.Conflict { // It has not ended.
		if _, err = to.Ask(ctx, Key(id), &task.Cancel{}); err == nil || fault.KindOf(err) == fault.Conflict {
			err = Delete(ctx, to, id, task.Forget{ByParent: true})
		}
	}
	if fault.KindOf(err) == fault.NotFound {
		return nil
	}
	return err
}
