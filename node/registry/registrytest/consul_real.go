package registrytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/consul/api"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/testenv"
)

const consulConfig = `disable_update_check = true
ports { http = %s, serf_lan = %s, server = %s, serf_wan = -1, dns = -1, grpc = -1 }
acl { enabled = true, default_policy = "deny", tokens { master = %[4]q, agent = %[4]q } }
`

// StartRealConsul starts a Consul agent on loopback, on which only the given token has rights, and
// returns its host:port. Without the program the test is skipped, also in CI: Debian lacks it.
func StartRealConsul(t testing.TB, token string) string {
	testenv.SkipIfQuick(t, "consul")
	program, err := exec.LookPath("consul")
	if err != nil {
		t.Skip("consul is not installed")
	}
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	addr, file := reserve(t), filepath.Join(t.TempDir(), "consul.hcl")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, consulConfig, port(addr), port(reserve(t)), port(reserve(t)), token), 0o600))
	cmd := exec.Command(program, "agent", "-dev", "-bind", "127.0.0.1", "-node", consulNode, "-config-file", file)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	client, err := api.NewClient(&api.Config{Address: addr, Token: token})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		nodes, _, _ := client.Catalog().Nodes(nil)
		_, _, err := client.ACL().TokenReadSelf(nil) // fails until the agent has set up its ACLs
		return len(nodes) > 0 && err == nil
	}, upWithin, askEvery, "Consul does not answer")
	return addr
}
