// Package resourceactor is the persistent actor that sinks, sources and schedules have in common.
//
//	Manager.Add, Manager.Say ──► actor: create, pause, resume, delete ──► journal and index
//	                               │ Ensure          ▲ report                   │
//	                               ▼                 │                          ▼
//	                             driver of the kind ─┘             Manager.Get, Manager.List
//
// Its one decision is that a request can be repeated. Creating a resource again with the same
// definition, pausing a paused one and resuming a running one write nothing and return the state.
//
// Each kind supplies a Spec, and keeps its own state, events and driver. This package therefore
// does not define any byte of a journal.
package resourceactor
