// Package collectionactor stores collections, and searches them on any node.
//
//	Add, Remove ─► plan ─► begin ─► write new segments ─► commit ─► driver deletes old segments
//	                         └─ abort, or no commit in time ──────► driver deletes new segments
//
//	driver ─► embedding tasks ─► the same steps, which replace a segment by one with vectors
//	Search ─► state of the actor ─► segments (cached on this node) ─► index
//
// The decision: passages are in immutable segments, which are blobs of about 256 KiB, and the actor
// has only the list of segments. A change writes new segments and swaps them in with one event. So
// a crash leaves the old or the new files, and many small files need few writes. The actor journals
// the names of new segments before they are written, so it can always delete them.
//
// Left to others: reading files (extract), ranking (index), and HTTP (node/api).
package collectionactor
