// Package taskactor is the persistent actor of a task, and its rows in the indexes of a shard.
//
//	Submit, Cancel … ──► Task (a behavior for each state) ──► Fact ──► journal, index rows, counters
//	Claim ──► Task ──► Work                                                 │
//	            queue (actors/pipeline/queue) ◄── ready rows ◄───────────────────────┘
//
// Policy decides what follows a failed attempt. What a task is, package task says.
package taskactor
