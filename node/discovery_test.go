package node_test

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/cluster/testenv"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/node/registry/registrytest"
)

const (
	discoveredWithin = 2 * time.Minute
	discoverPoll     = 50 * time.Millisecond
)

// TestFoundThroughARegistryOnly: three nodes know nothing but the address of a registry, and so does their client. Then one is replaced.
func TestFoundThroughARegistryOnly(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd and four nodes")
	}
	t.Run("etcd", func(t *testing.T) { testFound(t, "etcd://"+registrytest.StartEtcd(t).Addr+"/autoglm/nodes") })
	t.Run("consul", func(t *testing.T) { testFound(t, "consul://"+registrytest.StartConsul(t).Addr+"/autoglm") })
}

func testFound(t *testing.T, address string) {
	dir := t.TempDir()
	require.NoError(t, pki.Init(filepath.Join(dir, "pki"), pki.InitOptions{Nodes: []string{"a", "b", "c", "d"}}))
	start := func(name string, expect int) *node.Node {
		c := node.Default()
		c.DataDir, c.HTTP.Listen, c.Engines, c.Shards = filepath.Join(dir, name), "127.0.0.1:0", []node.EngineConfig{{URL: node.EngineEcho}}, 3
		c.Cluster.Identity, c.Cluster.Listen, c.Cluster.Join, c.Cluster.Expect = filepath.Join(dir, "pki", "nodes", name), "127.0.0.1:0", []string{address}, expect
		c.Cluster.DeadAfter, c.Access.Keys = time.Second, node.KeysOff
		n, err := node.New(c, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Stop(t.Context())) })
		return n
	}
	nodes := map[string]*node.Node{"a": start("a", 3), "b": start("b", 3), "c": start("c", 3)}
	started := make(chan error, len(nodes))
	for _, n := range nodes {
		go func() { started <- n.Start(t.Context()) }()
	}
	for range nodes {
		require.NoError(t, <-started)
	}
	ready := func(want ...string) {
		t.Helper()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			r, err := registry.Open(address)
			require.NoError(c, err)
			defer r.Close()
			all, err := r.Instances(t.Context())
			require.NoError(c, err)
			var names, roles []string
			for _, i := range all {
				require.Equal(c, registry.Ready, i.Health, i.Name)
				names, roles = append(names, i.Name), append(roles, i.Role)
			}
			require.Equal(c, want, names)
			require.Contains(c, roles, registry.Coordinator)
		}, discoveredWithin, discoverPoll)
	}
	ready("a", "b", "c")

	c, err := client.New(address, client.WithDiscovery(registry.Servers), client.WithRetry(discoveredWithin))
	require.NoError(t, err)
	answers := func(prompt string) {
		t.Helper()
		s, err := c.Submit(t.Context(), &task.Spec{Prompt: prompt})
		require.NoError(t, err)
		got, err := c.Wait(t.Context(), s.ID, discoveredWithin)
		require.NoError(t, err)
		require.Equal(t, task.Completed, got.State)
	}
	answers("one")

	require.NoError(t, nodes["c"].Stop(t.Context()))
	ready("a", "b")
	d := start("d", 0)
	require.NoError(t, d.Start(t.Context()))
	ready("a", "b", "d")
	answers("two")

	resp, err := http.Get("http://" + d.HTTPAddr() + "/v1/discovery/prometheus")
	require.NoError(t, err)
	defer resp.Body.Close()
	var targets []wire.PrometheusTargets
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&targets))
	require.Contains(t, targets, wire.PrometheusTargets{Targets: []string{d.HTTPAddr()}, Labels: map[string]string{"node": "d", "version": "dev"}})
	t.Run("prometheus", func(t *testing.T) { testPrometheus(t, d.HTTPAddr(), "a", "b", "d") })
}

// testPrometheus has a real Prometheus find and read the nodes, of which it is told one.
func testPrometheus(t *testing.T, api string, nodes ...string) {
	program := testenv.Installed(t, "prometheus", "prometheus")
	dir := t.TempDir()
	port, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer port.Close()
	config := filepath.Join(dir, "prometheus.yml")
	require.NoError(t, os.WriteFile(config, []byte("scrape_configs:\n- job_name: autoglm\n  scrape_interval: 1s\n  http_sd_configs: [{url: 'http://"+api+"/v1/discovery/prometheus'}]\n"), 0o600))
	cmd := exec.Command(program, "--config.file", config, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", port.Addr())
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		resp, err := http.Get("http://" + port.Addr() + "/api/v1/query?query=up")
		require.NoError(c, err)
		defer resp.Body.Close()
		var up struct {
			Data struct {
				Result []struct {
					Metric map[string]string
					Value  []any
				}
			}
		}
		require.NoError(c, json.NewDecoder(resp.Body).Decode(&up))
		var read []string
		for _, r := range up.Data.Result {
			if r.Value[1] == "1" {
				read = append(read, r.Metric["node"])
			}
		}
		require.Subset(c, read, nodes)
	}, discoveredWithin, discoverPoll)
}
