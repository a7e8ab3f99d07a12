// Package child runs work on untrusted input in a child process, so that input which exhausts
// memory, stack or time ends only its own request.
//
// The decision: the child is the same executable, and an init function takes it over before main.
// Programs that embed a node and test binaries therefore need no code of their own for it.
//
//	Start(name) ─► Process ── Send ─────► Parent ◄─ ParentOf(name), in init
//	                       ◄─ Receive ───   │
//	                                        └─ watchdog: memory, processor time, parent is gone
//
// A child inherits no settings from the environment. It runs as the same user, so it is no
// security sandbox.
//
// Left to others: the messages, the words of errors, and how many children run at once.
package child
