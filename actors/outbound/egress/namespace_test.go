//go:build linux

package egress

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/outbound/egress/egresstest"
)

// namespaceEnv tells the test binary that it runs in a network namespace of its own.
const namespaceEnv = "AUTOGLM_EGRESS_NAMESPACE"

// TestTransportInNamespace dials each of the addresses with the real dialer, in a network namespace where this test's listeners have all
// addresses and where no packet can leave the machine.
func TestTransportInNamespace(t *testing.T) {
	if os.Getenv(namespaceEnv) != "" {
		dialAll(t)
		return
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("the program ip is missing: install iproute2")
	}
	cmd := exec.Command("sh", "-ec", `ip link set lo up; ip route add local 0.0.0.0/0 dev lo; ip -6 route add local ::/0 dev lo || echo 'without IPv6'; exec "$0" "$@"`,
		os.Args[0], "-test.run=^TestTransportInNamespace$", "-test.v", "-test.timeout=1m")
	cmd.Env = append(os.Environ(), namespaceEnv+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	out, err := cmd.CombinedOutput()
	if cmd.Process == nil || strings.Contains(string(out), "RTNETLINK answers: Operation not permitted") {
		t.Skipf("this machine lets the test create no network namespace: %v\n%s", err, out)
	}
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestTransportInNamespace")
}

func dialAll(t *testing.T) {
	devices, err := net.Interfaces()
	require.NoError(t, err)
	for _, d := range devices {
		require.True(t, d.Flags&net.FlagLoopback != 0 || d.Flags&net.FlagUp == 0, "%s is up: this is no namespace of the test", d.Name)
	}
	var heard atomic.Int32
	l, err := net.Listen("tcp", ":0") // of IPv4 and IPv6
	require.NoError(t, err)
	s := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { heard.Add(1) })}
	go func() { _ = s.Serve(l) }()
	defer s.Close()
	port := portOf(l.Addr())
	reached := 0
	for name, p := range policies {
		for class, addrs := range addresses {
			allowed := class == public || slices.Contains(p.allowed, class)
			for _, addr := range addrs {
				p.Resolver = egresstest.Resolver(netip.MustParseAddr(addr))
				for _, host := range []string{addr, "name.example"} {
					heard.Store(0)
					err := get(t, p.Policy, net.JoinHostPort(host, port))
					require.Equal(t, !allowed, Refused(err), "policy %s, %s as %s: %v", name, addr, host, err)
					if !allowed {
						require.Zero(t, heard.Load())
					} else if err == nil { // the kernel connects to no multicast, broadcast or unspecified address
						reached++
						require.EqualValues(t, 1, heard.Load())
					}
				}
			}
		}
	}
	require.Greater(t, reached, len(policies)*len(addresses[public]), "addresses that are allowed are reached")
}
