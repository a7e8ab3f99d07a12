// Package cores decides how many threads a worker should compute with on a shared machine.
//
//	processor time of this process ─┐
//	                                ├─► available cores ─► smoothed ─► threadsFor ─► Threads
//	idle time of its cores ─────────┘
//
// The threads of llama.cpp wait for each other in a busy loop, hundreds of times for each token. If
// one of them shares its core with another program, all of them wait until it runs again. So a
// worker must not have more threads than whole cores are available to it.
//
// Package engine applies the number between two decode steps. A cgroup's quota is left to the
// caller, which includes it in the upper bound: a quota stops all threads at the same time.
package cores
