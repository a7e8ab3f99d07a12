// Package collection defines collections: named sets of documents, split into passages, that a
// tenant can search. It has only types, limits and pure functions.
//
//	file ─► extract (text, passages) ─► collectionactor (durable, replicated)
//	                                         │ read on demand, on any node
//	question ─► index (in memory) ◄──────────┘
//
// The decision: passages are stored, and the index is derived. No node writes an index to its disk.
package collection
