// Package driver runs the background work of entities on the node that owns their shard. Batches, sinks and schedules use it.
//
//	entity (actor) ── Ensure(id, owner) ──► Pool ── one goroutine for each entity ──► Work(ctx, job)
//	      ▲                                                                             │
//	      └───────────────────── reports what was done, with Job.Epoch ─────────────────┘
//
// An entity calls Ensure from its kind's Enter function and when its timer wakes it: a timer row repeats that every few seconds on whichever
// node owns the shard. So work starts soon after a shard is opened, and needs no state of its own. What follows depends on how Work ends:
//
//	nil                    there is nothing to do until the next Ensure
//	a fault.Conflict       the same: the entity refused a report, so a newer driver goes on, or the state has changed meanwhile
//	another error          Work is called again, after a delay that grows with each failure, or when the entity has changed
//	the context has ended  the shard was closed here, or Stop was called
//
// Two nodes may work for one entity for a moment while its shard moves. The entity must therefore compare the epoch of each report with its
// owner's, and refuse another one with a fault.Conflict. Effects outside the cluster must be repeatable.
package driver
