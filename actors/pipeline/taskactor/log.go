package taskactor

import "github.com/open-autoglm/autoglm/actors/task"

// log tells of the attempt that the newest fact has ended without an answer, and of the end of the task. There may be millions of both, so it is for
// the level debug.
func (t *Task) log(id string, r *task.Record) {
	log := t.policy().Log.With("task_id", id, "trace_id", r.TraceID())
	if n := len(r.Attempts); n > 0 {
		if a := &r.Attempts[n-1]; a.EndedAt.Equal(r.UpdatedAt) && a.Answer == nil {
			why := ""
			if a.Error != nil {
				why = a.Error.Message
			}
			log.Debug("attempt ended without an answer", "attempt", a.Number, "outcome", a.Outcome, "node", a.Node, "engine", a.Engine, "err", why)
		}
	}
	if r.State.Final() && r.UpdatedAt.Equal(r.EndedAt) {
		log.Debug("task ended", "state", r.State.String(), "attempts", r.Attempt)
	}
}
