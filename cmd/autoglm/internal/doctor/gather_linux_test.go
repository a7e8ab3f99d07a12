package doctor

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
)

// TestPortInUse names the program, this test, as another one unless it holds the data folder.
func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c := settings(func(c *node.Config) { c.HTTP.Listen = l.Addr().String() })
	for holder, own := range map[int]bool{0: false, os.Getpid(): true, 1 << 30: false} {
		p := tryPorts(context.Background(), portsOf(c), holder)[0]
		require.ErrorIs(t, p.Err, syscall.EADDRINUSE)
		require.Regexp(t, `^doctor\S* \(process \d+\)$`, p.Owner)
		require.Equal(t, own, p.Own, holder)
	}
}

func TestLowestLimit(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(root, "a", "b"), 0o700))
	for name, text := range map[string]string{"a/memory.max": "1024\n", "a/b/memory.max": "max\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	require.EqualValues(t, 1024, lowest(4096, root, "/a/b"))
	require.EqualValues(t, 512, lowest(512, root, "/a/b"))
	require.EqualValues(t, 4096, lowest(4096, root, "/c"))
}

func TestMachine(t *testing.T) {
	m := machineOf(0)
	require.Positive(t, m.Memory)
	require.Positive(t, m.Processors)
	require.Positive(t, m.OpenFiles)
}
