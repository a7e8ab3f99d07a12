package taskactor

import (
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
)

// types are the messages and answers of a task as they travel between nodes. A name is for ever.
var types = cluster.NewTypes().
	Add("submit", (*task.Submit)(nil)).
	Add("claim", (*Claim)(nil)).
	Add("done", (*task.Done)(nil)).
	Add("lost", (*task.Lost)(nil)).
	Add("return", (*task.Return)(nil)).
	Add("renew", (*task.Renew)(nil)).
	Add("progress", (*task.Progress)(nil)).
	Add("has_subtasks", task.HasSubtasks{}).
	Add("renewed", task.Renewed{}).
	Add("cancel", (*task.Cancel)(nil)).
	Add("called", (*task.Called)(nil)).
	Add("forget", (*task.Forget)(nil)).
	Add("forgotten", task.Forgotten{}).
	Add("retried", (*task.TriedAgain)(nil)).
	Add("accepted", task.Accepted{}).
	Add("dropped", task.Dropped{}).
	Add("record", task.Record{}).
	Add("work", (*task.Work)(nil))

// Key returns the key of a task's journal.
func Key(id string) persistence.Key { return persistence.Key{Kind: KindName, ID: id} }

// Teller tells tasks through r, without waiting: the message may be lost.
func Teller(r *cluster.Router) func(id string, msg any) {
	return func(id string, msg any) { r.Tell(Key(id), msg) }
}
