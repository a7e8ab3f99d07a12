package node

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/cluster/testenv"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// TestDocumentedPrometheusJob runs Prometheus with the job of docs/discovery.md, against a node
// that requires TLS and an API key.
func TestDocumentedPrometheusJob(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Prometheus")
	}
	program := testenv.Installed(t, "prometheus", "prometheus")
	crt, key, trust := certs(t)
	l := bootLocked(t, func(c *Config) { c.HTTP.TLSCert, c.HTTP.TLSKey = crt, key })
	admin, err := client.New("https://"+l.n.HTTPAddr(), client.WithTrust(trust), client.WithAPIKey(l.root))
	require.NoError(t, err)
	reader, err := admin.CreateKey(t.Context(), wire.KeyWish{Name: "prometheus", Role: "read"})
	require.NoError(t, err)

	dir := t.TempDir()
	keyFile, configFile := filepath.Join(dir, "key"), filepath.Join(dir, "prometheus.yml")
	require.NoError(t, os.WriteFile(keyFile, []byte(reader.Secret), 0o600))
	page, err := os.ReadFile("../docs/discovery.md")
	require.NoError(t, err)
	job := strings.NewReplacer("/etc/prometheus/autoglm-ca.crt", filepath.Join(filepath.Dir(crt), "ca.crt"),
		"/etc/prometheus/autoglm.key", keyFile, "a.example.net:8080", l.n.HTTPAddr()).
		Replace(regexp.MustCompile("scrape_configs:[^`]+").FindString(string(page)))
	require.Contains(t, job, l.n.HTTPAddr())
	job += "        refresh_interval: 1s\nglobal: {scrape_interval: 3s}\n"
	require.NoError(t, os.WriteFile(configFile, []byte(job), 0o600))

	port, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer port.Close()
	cmd := exec.Command(program, "--config.file", configFile, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", port.Addr())
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		resp, err := http.Get("http://" + port.Addr() + "/api/v1/targets")
		require.NoError(c, err)
		defer resp.Body.Close()
		targets, err := io.ReadAll(resp.Body)
		require.NoError(c, err)
		require.Contains(c, string(targets), `"health":"up"`)
	}, 2*time.Minute, 100*time.Millisecond)
}
