// Package queue is the waiting tasks of one shard, on the node that owns it: which of them is claimed next.
//
//	ready index ── Observe ──► feed: head of one queue, in memory ── choose ──► Claim ──► task actors ──► works
//	     ▲                        │ load: more rows                                            │
//	     └──── on disk ◄──────────┘                                   refused: back in its place, or gone
//
// There is a queue for each tenant, model and priority. Rows leave in their order, but for those that share a prefix with what an engine has in its
// cache, and those that were too long for it (misfits.go). Whether a task may run is the task's to say (actors/pipeline/taskactor); which queue has its turn, and on
// which engine a task runs, the dispatcher's (actors/pipeline/dispatch).
package queue
