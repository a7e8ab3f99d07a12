// Package flow runs the steps that need many questions: a parallel map, a report and a loop.
//
// The decision: a flow keeps no state of its own. It is a function that submits subtasks and waits
// for them. Subtasks are tasks, so queues, quotas, retries and usage work for them as for any task.
// They are numbered in the order of their submission. After a crash the function runs again from
// its start, finds the subtasks that exist, and waits only for those that have not ended.
//
//	task ── claim ──► Runner.Do ──► Func ── Run.Do(Stage) ──► subtasks ──► engines and tools
//	  ▲                              │           │               │
//	  ├───────── task.Progress ──────│───────────┘               │
//	  └───────── Output ─────────────┴◄──────── Result ──────────┘
//
// A Func must therefore make the same subtasks from the same results. It must not use the clock,
// random numbers or the order of a map, and it must read data that can change through a subtask. A
// subtask that differs nevertheless is replaced, which costs only its repetition.
//
// A flow takes no place in the quota of its tenant, and has no time limit of its own.
//
// Left to others: the records of subtasks and stages (actors/task), and their deletion
// (taskactor.Delete).
package flow
