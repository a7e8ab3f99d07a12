// Package tableindex keeps temporary copies of tables on a node, so that a client can page through
// a table in any order, and filter, count and summarize its rows.
//
//	Cache.Open ──► build: Index.Add, for each row ──► spool: an encrypted temporary file
//	               Index.Update: answers that came later ──┘      │
//	                                                              ▼
//	               Index.Rows ◄── View (filter, sort)    Counts    Summary
//
// An index is derived data. It can be dropped at any time, and the next request builds it again.
// Its key exists only in memory, so nothing readable stays on the disk.
//
// Left to others: reading files and tasks, and tenants, which are part of the keys (actors/batch).
package tableindex
