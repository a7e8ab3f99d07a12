package doctor

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/node/registry/registrytest"
)

func nobody(t *testing.T) string {
	r, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	return r.Addr()
}

func TestConfigSource(t *testing.T) {
	check := func(source string) []Finding {
		return sourceFindings(t.Context(), settings(func(c *node.Config) { c.Config.Source = source }))
	}
	path := filepath.Join(t.TempDir(), "live.yaml")
	file := func(text string) []Finding {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return check(path)
	}
	consul := registrytest.StartConsul(t)
	consul.Token = "secret"
	reported := func(why string) []Finding {
		return checkSourceOf([]server{{}, {Source: &wire.ConfigSource{Source: "x", Error: why}}})
	}
	const unreadable = "problem config.source cannot be read"
	judge(t, map[string]verdict{
		"none":          {check(""), nil},
		"valid":         {file("drain: 5s"), []string{"ok config.source " + path + " is valid and has 1 setting"}},
		"empty":         {file(""), []string{"warning config.source → write settings there"}},
		"invalid value": {file("task.attempts: 0"), []string{"problem config.source " + path + " is rejected: task.attempts → 1 to 100"}},
		"invalid text":  {file("a: ["), []string{"problem config.source is rejected"}},
		"no file":       {check(path + ".missing"), []string{unreadable + " → check the path"}},
		"no server":     {check("consul://" + nobody(t) + "/x"), []string{unreadable + " → the server"}},
		"no right":      {check("consul://" + consul.Addr + "/x"), []string{unreadable + ` → key_prefix "x/"`}},
		"no token":      {check("consul://" + consul.Addr + "/x?token_env=DOCTOR_TEST_NONE"), []string{"problem config.source cannot be"}},
		"in use":        {reported(""), []string{"ok the cluster uses"}},
		"not in use":    {reported("refused"), []string{"problem the cluster does not use config.source x: refused"}},
	})
}

func TestIdentityOfAnotherCluster(t *testing.T) {
	folder := func(cluster string) string {
		dir := t.TempDir()
		require.NoError(t, pki.Init(dir, pki.InitOptions{Cluster: cluster, Nodes: []string{"a", "b"}}))
		return filepath.Join(dir, "nodes")
	}
	one, twin, two := folder("one"), folder("one"), folder("two")
	config := func(nodes string, expect int, join ...string) *node.Config {
		return settings(func(c *node.Config) {
			c.Cluster.Identity, c.Cluster.Expect, c.Cluster.Join = filepath.Join(nodes, "b"), expect, join
		})
	}
	check := func(nodes string, expect int, join ...string) []Finding {
		return joinFindings(t.Context(), config(nodes, expect, join...))
	}
	seedOf := func(mesh string) string {
		host, number, err := net.SplitHostPort(mesh)
		require.NoError(t, err)
		port, err := strconv.Atoi(number)
		require.NoError(t, err)
		return net.JoinHostPort(host, strconv.Itoa(port-meshPortOffset))
	}

	id, err := pki.Load(filepath.Join(one, "a"))
	require.NoError(t, err)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", id.Server())
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.(*tls.Conn).Handshake()
			_ = conn.Close()
		}
	}()
	a, down := seedOf(listener.Addr().String()), seedOf(nobody(t))

	consul := "consul://" + registrytest.StartConsul(t).Addr + "/autoglm"
	r, err := registry.Open(consul)
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.Put(t.Context(), registry.Instance{Name: "a", Cluster: "one", Gossip: a}))
	servers := []server{{URL: "url", Cluster: &wire.Cluster{Cluster: "one"}}}

	judge(t, map[string]verdict{
		"own seed":         {check(one, 0, a, down), []string{"ok cluster.join leads to nodes of this node's cluster: a"}},
		"no seed runs":     {check(one, 3, down), []string{"skipped no other node"}},
		"foreign seed":     {check(two, 3, a, down), []string{"problem node a at " + a + " belongs to cluster one → cluster.identity"}},
		"same id":          {check(twin, 0, a), []string{"problem node a at " + a + " belongs to another cluster with the same id"}},
		"own registry":     {check(one, 0, consul), []string{"ok " + consul + " lists 1 other node"}},
		"foreign registry": {check(two, 0, consul), []string{"problem " + consul + " lists nodes of cluster one"}},
		"shared registry":  {check(two, 3, consul), []string{"warning " + consul + " lists nodes of cluster one"}},
		"no registry":      {check(one, 0, "consul://"+nobody(t)+"/x"), []string{"problem a registry of cluster.join cannot be read"}},
		"own server":       {serverIdentityFindings(config(one, 0), servers), nil},
		"foreign server":   {serverIdentityFindings(config(two, 0), servers), []string{"problem url belongs to cluster one"}},
	})
}
