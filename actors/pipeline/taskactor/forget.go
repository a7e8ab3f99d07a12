package taskactor

import (
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// mayForget tells why the task may not be deleted, nil when it may.
func mayForget(r *task.Record, id string, m *task.Forget) error {
	no := func(remedy, format string, args ...any) error {
		return fault.New(fault.Conflict, "task.delete", id, format, args...).WithRemedy("%s", remedy)
	}
	switch {
	case !r.State.Final():
		return no("wait until it has ended, or cancel it first", "it is %v", r.State)
	case !m.Ended.IsZero() && !m.Ended.Equal(r.EndedAt):
		return no("try again", "another task now has its id")
	case r.Callback == task.CallbackWaiting:
		return no("wait until the callback is delivered or has used all its attempts", "its callback has not been delivered yet")
	case r.Line != nil && m.Batch != r.Line.Batch:
		return no("set retention.batches: the lines are deleted with their batch", "it is a line of a batch, whose files need it")
	case r.Parent != nil && !m.ByParent:
		return no("delete that task: its subtasks are deleted with it", "it is a subtask of %s", r.Parent.ID)
	}
	return nil
}

// forget erases the task, if it may be.
func (t *Task) forget(c *context, m *task.Forget) {
	r := c.State()
	if err := mayForget(&r, c.ID(), m); err != nil {
		c.Refuse(err)
		return
	}
	if r.SubtaskCount > 0 && !m.NoSubtasks {
		c.Reply(r.Subtasks())
		return
	}
	c.Erase()
	c.Reply(task.Forgotten{})
}

// countDeleted counts the tasks that were deleted, so that those that were ever submitted are the sum of all states and this. To programs that do not
// know it, it is no state.
const countDeleted = countTasks + "deleted"

// unindexed deletes the rows that a final task has.
func unindexed(r *task.Record, id string) []persistence.Index {
	if r.Parent != nil {
		return nil
	}
	rows := append(index(id, task.Record{State: task.Running}, *r),
		persistence.Index{Name: indexOf(IndexAll, id), Key: entity.NewestKey(r.CreatedAt, id)})
	kept := rows[:0]
	for _, row := range rows {
		if row.Name != IndexRunning { // it left that one when it ended
			row.Value, row.Delete = nil, true
			kept = append(kept, row)
		}
	}
	return kept
}
