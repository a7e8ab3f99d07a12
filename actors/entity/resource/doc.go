// Package resource defines the names and phases of resources. A resource is an entity that a user
// creates under a name and can pause, resume and delete: a sink, a source or a schedule.
//
//	none ── create ──► running ── pause ──► paused
//	                   ▲  │  ▲                │ │
//	                   │  │  └──── resume ────┘ │
//	            create │  ▼ delete              │
//	                   deleted ◄──── delete ────┘
//
// The package is pure, so that clients can import it. Package resourceactor has the actor.
package resource
