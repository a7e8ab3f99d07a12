// Package usage keeps exact sums of tasks, tokens and costs by day, tenant, model and currency.
//
//	event of a task ──► one write: the event and a pending row with its usage
//	                                                    │ every few seconds, on the shard's owner
//	                                                    ▼
//	                    one write: delete the pending rows, add them to the sums
//	                                                    │
//	Report, Totals ◄──── sums + pending rows of each shard
//
// At any moment, the usage of an event is either in a pending row or in the sums. So the figures
// are exact after a crash, a failover and a restore, and they do not depend on the task any more.
// All rows are ordinary index rows. Replicas of every version apply them, and their values are
// encrypted like those of other rows. The shard's counters are not used, because their number is
// limited and each commit rewrites all of them.
//
// Left to others: which events have usage (actors/pipeline/taskactor), and caps on usage
// (actors/quota/quotaactor).
package usage
