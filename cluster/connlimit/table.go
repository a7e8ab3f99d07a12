package connlimit

import (
	"container/list"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Table counts the connections of one port. It is safe for concurrent use.
type Table struct {
	port    string
	limit   func() int
	log     *slog.Logger
	warning rate.Sometimes

	mu      sync.Mutex
	unknown list.List // These connections were never authenticated. The oldest is first.
	idle    list.List // These have no request now. The one that is idle for the longest is first.
	busy    list.List
	dropped uint64
}

// Conn is a connection in a Table. Close removes it from the Table.
type Conn struct {
	net.Conn
	table *Table

	// The table's mutex guards these fields.
	in    *list.List // It is nil after the connection was removed.
	entry *list.Element
	uses  int
}

// New returns the table of a port. It calls limit for each new connection. The name of the port is
// for the log.
func New(port string, limit func() int, log *slog.Logger) *Table {
	return &Table{port: port, limit: limit, log: log, warning: rate.Sometimes{Interval: time.Minute}}
}

// Add counts a new connection, and closes others if the limit requires that. If all others are
// busy, Add closes the new connection and returns nil.
func (t *Table) Add(raw net.Conn) *Conn {
	c, limit := &Conn{Conn: raw, table: t}, t.limit()
	var drop []*Conn
	t.mu.Lock()
	for t.count() >= limit {
		oldest := t.nextToClose(limit)
		if oldest == nil {
			break
		}
		oldest.moveTo(nil)
		drop = append(drop, oldest)
	}
	if t.count() < limit {
		c.moveTo(&t.unknown)
	} else {
		drop, c = append(drop, c), nil
	}
	t.dropped += uint64(len(drop))
	t.mu.Unlock()

	for _, d := range drop {
		_ = d.Conn.Close() // Its owner may have closed it at the same time.
	}
	if len(drop) > 0 {
		t.warning.Do(func() {
			t.log.Warn("too many connections: the oldest unauthenticated or idle ones are closed",
				"port", t.port, "limit", limit, "remote", drop[0].RemoteAddr().String())
		})
	}
	return c
}

// Stats returns the number of connections, and how many were closed because of the limit.
func (t *Table) Stats() (open int, dropped uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.count(), t.dropped
}

func (t *Table) count() int { return t.unknown.Len() + t.idle.Len() + t.busy.Len() }

// nextToClose prefers unknown connections, but leaves them a quarter of the limit: otherwise each
// new client would close the previous one before that could show its key.
func (t *Table) nextToClose(limit int) *Conn {
	from := &t.unknown
	if t.unknown.Len() <= limit/4 && t.idle.Len() > 0 {
		from = &t.idle
	}
	if from.Len() == 0 {
		return nil
	}
	return from.Front().Value.(*Conn)
}

// Use marks the connection as authenticated. The table does not close it until done is called.
// Several uses can overlap.
func (c *Conn) Use() (done func()) {
	c.addUses(1)
	return func() { c.addUses(-1) }
}

// Remove takes the connection out of its table, and leaves it open.
func (c *Conn) Remove() {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	c.moveTo(nil)
}

// Close closes the connection and removes it from its table.
func (c *Conn) Close() error {
	defer c.Remove()
	return c.Conn.Close()
}

// CloseWrite ends the sending direction. With it, net/http can deliver a response to a client that
// is still sending.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

func (c *Conn) addUses(n int) {
	t := c.table
	t.mu.Lock()
	defer t.mu.Unlock()
	switch c.uses += n; {
	case c.in == nil:
	case c.uses > 0:
		c.moveTo(&t.busy)
	default:
		c.moveTo(&t.idle)
	}
}

// moveTo puts the connection at the end of a list, or in none. The caller holds the table's mutex.
func (c *Conn) moveTo(to *list.List) {
	if c.in != nil {
		c.in.Remove(c.entry)
	}
	if c.in = to; to != nil {
		c.entry = to.PushBack(c)
	}
}
