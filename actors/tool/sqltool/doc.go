// Package sqltool runs the step "sql": one read-only query on the tables of a task.
//
// The decision: neither a table nor a query is trusted, so both are handled by a child process
// with limits of memory and processor time. The child keeps its database in memory, and serves the
// next queries on the same tables of the same tenant.
//
//	data_url, URL, file, batch ── bytes ──► child: tablefile ─► typed ─► SQLite
//	              │ SHA-256                   ▲ query     │ JSON
//	Step ─► Runner.Ready ─► pool of children ─┘           └─► Runner.Do ─► Result
//
// Left to others: the types of columns (typed), file formats (actors/format/tablefile), and the
// rules for URLs (actors/outbound/fetch).
package sqltool
