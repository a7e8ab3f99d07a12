package brokertest

import (
	"bytes"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/ports"
)

// Password is that of the user of each server, where it has one.
const Password = "hunter2"

// reserve keeps a port for a server that is stopped and started, until the test ends.
func reserve(t testing.TB) int {
	r, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r.Port()
}

// process is a server that can be killed and started again.
type process struct {
	cmd *exec.Cmd
	env []string // nil: that of the test
	log bytes.Buffer
}

func (p *process) start(t testing.TB, dir, path string, args ...string) {
	p.cmd = exec.Command(path, args...)
	p.cmd.Env = p.env
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, &p.log, &p.log
	require.NoError(t, p.cmd.Start())
}

// kill ends the process as a crash does.
func (p *process) kill() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
		p.cmd = nil
	}
}
