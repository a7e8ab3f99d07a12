package connlimit

import (
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

type fakeConn struct {
	net.Conn
	closed bool
}

func (c *fakeConn) Close() error         { c.closed = true; return nil }
func (c *fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{} }

func TestWhichConnectionIsClosed(t *testing.T) {
	// A letter is a connection, the oldest first: unknown, idle, busy, closed or removed. One more
	// connection arrives after them. A dash marks those that are closed then.
	for _, c := range []struct {
		name, before string
		limit        int
		after        string
	}{
		{"below the limit", "uib", 4, "uibu"},
		{"the oldest unknown one", "iubu", 4, "i-buu"},
		{"an idle one, if few are unknown", "ubii", 4, "ub-iu"},
		{"an unknown one, if none is idle", "bbub", 4, "bb-bu"},
		{"the new one, if all are busy", "bbbb", 4, "bbbb-"},
		{"closed and removed ones do not count", "ucru", 3, "u-ruu"},
		{"several after the limit was lowered", "uuuub", 2, "----bu"},
	} {
		t.Run(c.name, func(t *testing.T) {
			limit := 100
			table := New("test", func() int { return limit }, slog.New(slog.DiscardHandler))
			var all []*fakeConn
			for _, kind := range c.before {
				all = append(all, &fakeConn{})
				conn := table.Add(all[len(all)-1])
				switch kind {
				case 'i':
					conn.Use()()
				case 'b':
					conn.Use()
					conn.Use()() // One of two requests has ended.
				case 'c':
					done := conn.Use()
					require.NoError(t, conn.Close())
					done()
				case 'r':
					conn.Remove()
				}
			}
			limit, all = c.limit, append(all, &fakeConn{})
			added := table.Add(all[len(all)-1])
			require.Equal(t, all[len(all)-1].closed, added == nil)
			got := []byte(c.before + "u")
			for i, conn := range all {
				if conn.closed {
					got[i] = '-'
				}
			}
			require.Equal(t, c.after, string(got))
			open, _ := table.Stats()
			require.LessOrEqual(t, open, limit)
		})
	}
}
