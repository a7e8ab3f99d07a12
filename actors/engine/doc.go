// Package engine hides what answers a conversation: a URL, a child process, or nothing but an echo.
//
// The decision: an engine is an OpenAI-compatible endpoint, and everything that can go wrong with it
// is turned, here and once, into a fault.Kind, so that nobody above looks at a status code, an errno
// or an exit signal again.
//
//	batch of requests
//	      │  as many at a time as Limit allows (AIMD: grows by one, halves on Overloaded)
//	┌─────▼──────┐ HTTP   ──► any base URL, or unix socket: chat/completions, health, models
//	│ Engine.Do  │ Echo   ──► the last user message, for benchmarks and tests
//	└─────┬──────┘ process.Child ──► HTTP to a process that this node supervises
//	Response, or a fault: Timeout · Unavailable · Overloaded (RetryAfterOf) · TooLarge · NotFound ·
//	                      Refused · Invalid
//
// An inference actor (worker.go) feeds one engine. What it has and what may run next is in stock.go, what the dispatcher is told of that in credit.go, how one run
// goes in attempt.go, and whether the engine is trusted in breaker.go.
//
// Limit and Estimator are pure values; their owner (the inference actor, the dispatcher) feeds them.
//
// Left to others: which task goes to which engine, when to try again and how often (actors/pipeline/taskactor,
// actors/pipeline/dispatch), and the processes of engines (actors/engine/process).
package engine
