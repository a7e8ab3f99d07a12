package members

import (
	"io"
	"log"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/connlimit"
)

func TestIdleGossipConnectionsAreLimited(t *testing.T) {
	c := memberlist.DefaultLocalConfig()
	c.BindAddr, c.BindPort, c.Logger = "127.0.0.1", 0, log.New(io.Discard, "", 0)
	c.TCPTimeout = time.Hour // Only the limit closes a connection.
	list, err := create(c, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { require.NoError(t, list.Shutdown()) }()

	var idle []net.Conn
	for range connlimit.ClusterPortMax() + 1 {
		conn, err := net.Dial("tcp", list.LocalNode().Address())
		require.NoError(t, err)
		defer conn.Close()
		idle = append(idle, conn)
	}
	require.NoError(t, idle[0].SetReadDeadline(time.Now().Add(patience)))
	_, err = idle[0].Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF, "the oldest one is closed")
}
