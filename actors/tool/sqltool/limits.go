package sqltool

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/format/child"
)

const (
	slots      = 4    // steps that a node runs at once
	columnsMax = 1000 // of a table; SQLite allows 2000, and dates add some
)

// limits are the bounds that tests make smaller. Sizes are in bytes, and apply to all tables of a
// step together.
type limits struct {
	Files    int64
	Cells    int
	Database int64 // of the loaded tables in SQLite
	Query    int64 // that SQLite may allocate beyond the tables, or as much as the tables if that is more

	// A query without a timeout may use QueryTime of the processor, and RowTime for each row.
	QueryTime, RowTime time.Duration

	Child child.Limits // while the tables are read

	// Sessions that no step uses end after IdleTime, and beyond IdleSessions or IdleBytes.
	IdleTime     time.Duration
	IdleSessions int
	IdleBytes    int64
}

func defaultLimits() limits {
	return limits{
		Files: 256 << 20, Cells: 30_000_000, Database: 768 << 20, Query: 256 << 20,
		QueryTime: 10 * time.Second, RowTime: 20 * time.Microsecond,
		Child:    child.Limits{Memory: 1 << 30, Time: 3 * time.Minute, TimePerMB: time.Second, Silence: time.Hour},
		IdleTime: 5 * time.Minute, IdleSessions: 4, IdleBytes: 768 << 20,
	}
}

// queryTime returns the processor time for a query on tables with so many rows.
func (l *limits) queryTime(q *queryRequest, rows int) time.Duration {
	if q.Time > 0 {
		return q.Time
	}
	return (l.QueryTime + time.Duration(rows)*l.RowTime).Round(time.Millisecond * 100)
}
