// Package registrytest has servers for tests with registries: a real etcd, and fakes of the documented HTTP APIs of Consul and Nacos.
package registrytest

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/cluster/testenv"
)

const (
	upWithin = time.Minute
	askEvery = 50 * time.Millisecond
)

// Etcd is an etcd server of the test's own, on loopback. Its address stays when it is stopped, started and wiped.
type Etcd struct {
	Addr   string // host:port for clients
	Client *clientv3.Client

	t      testing.TB
	dir    string
	peer   string
	health string    // host:port, always without TLS
	secure []string  // flags
	cmd    *exec.Cmd // nil while it is stopped
}

// StartEtcd starts one without TLS. Where etcd is not installed the test is left out, but not in CI.
func StartEtcd(t testing.TB) *Etcd { return start(t, nil) }

// StartSecureEtcd starts one that asks for client certificates of an authority. All are PEM files. It has no Client.
func StartSecureEtcd(t testing.TB, cert, key, ca string) *Etcd {
	return start(t, []string{"--cert-file", cert, "--key-file", key, "--client-cert-auth", "--trusted-ca-file", ca})
}

func start(t testing.TB, secure []string) *Etcd {
	testenv.Installed(t, "etcd", "etcd-server")
	e := &Etcd{t: t, dir: t.TempDir(), Addr: reserve(t), peer: reserve(t), health: reserve(t), secure: secure}
	e.Start()
	t.Cleanup(e.Stop)
	if secure == nil {
		var err error
		e.Client, err = clientv3.New(clientv3.Config{Endpoints: []string{"http://" + e.Addr}, Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { _ = e.Client.Close() })
	}
	return e
}

func reserve(t testing.TB) string {
	r, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	return r.Addr()
}

// Start starts the server, with the data that it had, and returns when it answers.
func (e *Etcd) Start() {
	e.t.Helper()
	log, err := os.OpenFile(filepath.Join(e.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(e.t, err)
	defer log.Close()
	scheme := "http://"
	if e.secure != nil {
		scheme = "https://"
	}
	e.cmd = exec.Command("etcd", append([]string{"--data-dir", e.data(), "--name", "test", "--listen-client-urls", scheme + e.Addr, "--advertise-client-urls", scheme + e.Addr,
		"--listen-metrics-urls", "http://" + e.health, "--listen-peer-urls", "http://" + e.peer, "--initial-advertise-peer-urls", "http://" + e.peer, "--initial-cluster", "test=http://" + e.peer}, e.secure...)...)
	e.cmd.Stdout, e.cmd.Stderr = log, log
	e.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(e.t, e.cmd.Start())
	ctx, cancel := context.WithTimeout(context.Background(), upWithin)
	defer cancel()
	again := time.NewTicker(askEvery)
	defer again.Stop()
	for {
		resp, err := http.Get("http://" + e.health + "/health")
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return
			}
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			text, _ := os.ReadFile(log.Name())
			e.t.Fatalf("etcd does not answer: %v\n%s", err, text)
		}
	}
}

func (e *Etcd) data() string { return filepath.Join(e.dir, "data") }

// Stop ends the server. It is safe to call twice.
func (e *Etcd) Stop() {
	if e.cmd == nil {
		return
	}
	_ = e.cmd.Process.Kill()
	_ = e.cmd.Wait() // it was killed
	e.cmd = nil
}

// Wipe replaces the server by an empty one.
func (e *Etcd) Wipe() {
	e.t.Helper()
	e.Stop()
	require.NoError(e.t, os.RemoveAll(e.data()))
	e.Start()
}

// Put writes keys and values, in turn, in one transaction.
func (e *Etcd) Put(kv ...string) {
	e.t.Helper()
	var ops []clientv3.Op
	for i := 0; i+1 < len(kv); i += 2 {
		ops = append(ops, clientv3.OpPut(kv[i], kv[i+1]))
	}
	ctx, cancel := context.WithTimeout(context.Background(), upWithin)
	defer cancel()
	_, err := e.Client.Txn(ctx).Then(ops...).Commit()
	require.NoError(e.t, err)
}

// Compact forgets all that is not in force.
func (e *Etcd) Compact() {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), upWithin)
	defer cancel()
	r, err := e.Client.Get(ctx, "any")
	require.NoError(e.t, err)
	_, err = e.Client.Compact(ctx, r.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(e.t, err)
}
