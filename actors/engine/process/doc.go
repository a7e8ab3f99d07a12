// Package process starts, limits, watches and restarts the processes of engines: glm-worker, or any server with OpenAI's API that a Command starts.
//
//	Pool ─► Child × n: start ─► probe until healthy ─► ready ─► exit, or hung and killed ─► backoff ─► start …
//	          │ each is an engine.Engine, which is Unavailable at once while it is not ready
//	          └ Limits ─► plan (limits.go) ─► cgroup v2, rlimit and niceness (cgroup.go, attr_linux.go)
//
//	GGUF header, Capacity, settings ─► PlanLayout ─► workers, threads, slots and context of a Pool
//
// Left to others: what is asked of an engine (package engine), which engines there are (package node), and what the process does (cmd/glm-worker).
package process
