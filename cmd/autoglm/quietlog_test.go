package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/pki"
)

var (
	// alarming matches the log lines that read like failures.
	alarming = regexp.MustCompile(`level=(WARN|ERROR)| err(or)?=|missing|has not|no vote|outcome=`)
	// stalled matches what gossip correctly reports if the machine stalls a process.
	stalled = regexp.MustCompile(`member is down|the node is down|gossip problem.*(timeout|UDP probes failed)`)
	// lineKind is the part of a line that is the same in every run, apart from its numbers.
	lineKind = regexp.MustCompile(`level=\w+ msg=("[^"]*"|\S+)`)
)

// loggedCluster is three processes of one cluster, each with a log file.
type loggedCluster struct {
	t           *testing.T
	dir         string
	addrs       []string
	api, gossip int
	running     [3]*exec.Cmd
}

func newLoggedCluster(t *testing.T) *loggedCluster {
	if testing.Short() {
		t.Skip("runs three nodes")
	}
	c := &loggedCluster{t: t, dir: t.TempDir()}
	require.NoError(t, pki.Init(filepath.Join(c.dir, "pki"), pki.InitOptions{Nodes: []string{"n0", "n1", "n2"}}))
	c.addrs, c.api, c.gossip = loopback(t, 3)
	return c
}

func (c *loggedCluster) path(i int, suffix string) string {
	return filepath.Join(c.dir, fmt.Sprint("n", i, suffix))
}

// start starts a node, and waits until it listens for the others.
func (c *loggedCluster) start(i int, deadAfter string) {
	log, err := os.Create(c.path(i, ".log"))
	require.NoError(c.t, err)
	defer log.Close()
	seeds := []string{addrOf(c.addrs, 0, c.gossip), addrOf(c.addrs, 1, c.gossip), addrOf(c.addrs, 2, c.gossip)}
	cmd := exec.Command(built(c.t, "autoglm"), "serve", "--identity", filepath.Join(c.dir, "pki", "nodes", fmt.Sprint("n", i)),
		"--data-dir", c.path(i, ""), "--http", addrOf(c.addrs, i, c.api), "--cluster-listen", seeds[i], "--join", strings.Join(seeds, ","),
		"--bootstrap-expect", "3", "--engine", "echo",
		"--set", "access.keys=off", "--set", "shards=3", "--set", "cluster.dead_after="+deadAfter)
	cmd.Stderr = log
	require.NoError(c.t, cmd.Start())
	c.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	c.running[i] = cmd
	c.await(i, "mesh: listening")
}

func (c *loggedCluster) stop(nodes ...int) {
	for _, i := range nodes {
		require.NoError(c.t, c.running[i].Process.Signal(syscall.SIGTERM))
	}
	for _, i := range nodes {
		require.NoError(c.t, c.running[i].Wait(), c.log(i))
	}
}

func (c *loggedCluster) log(i int) string {
	b, _ := os.ReadFile(c.path(i, ".log"))
	return string(b)
}

func (c *loggedCluster) await(i int, pattern string) {
	c.t.Helper()
	line := regexp.MustCompile(pattern)
	if !assert.Eventually(c.t, func() bool { return line.MatchString(c.log(i)) }, deployFormsWithin, deployPoll) {
		c.t.Fatalf("node %d has not logged %s:\n%s", i, pattern, c.log(i))
	}
}

// alarmingLines creates a cluster, stops one node and then the others at once, and returns the
// kinds of lines that read like failures.
func alarmingLines(t *testing.T) (kinds []string) {
	c := newLoggedCluster(t)
	for i := range 3 {
		c.start(i, "1h")
	}
	for i := range 3 {
		c.await(i, `level=INFO msg="the cluster is complete" nodes=n0,n1,n2 redundancy="3 shards with 3 copies`)
	}
	c.stop(2)
	c.await(0, `member (left|is down)" member=n2`)
	c.stop(0, 1)
	for i := range 3 {
		for line := range strings.Lines(c.log(i)) {
			if alarming.MatchString(line) && !stalled.MatchString(line) {
				t.Log(line)
				kinds = append(kinds, regexp.MustCompile(`\d+`).ReplaceAllString(lineKind.FindString(line), "N"))
			}
		}
	}
	return kinds
}

// TestHealthyStartAndStopAreQuiet fails for a kind of line that appears in every one of four runs.
// An overloaded machine causes real timeouts, but different ones in each run.
func TestHealthyStartAndStopAreQuiet(t *testing.T) {
	always := alarmingLines(t)
	for run := 1; run < 4 && len(always) > 0; run++ {
		again := alarmingLines(t)
		always = slices.DeleteFunc(always, func(kind string) bool { return !slices.Contains(again, kind) })
	}
	require.Empty(t, always)
}

// TestMissingNodesAreLogged checks the warnings about nodes that do not start or do not return.
func TestMissingNodesAreLogged(t *testing.T) {
	c := newLoggedCluster(t)
	c.start(0, "1s")
	c.await(0, `level=WARN msg="not connected to any other node yet`)
	c.await(0, `level=WARN msg="this node still has no cluster.*1 of 3 nodes connected`)
	c.start(1, "1h")
	c.start(2, "1h")
	c.await(0, "the cluster is complete")
	c.stop(2)
	c.await(0, `(?s)the cluster is complete.*level=WARN msg="the cluster is not complete"`)
	t.Run("doctor with another identity", func(t *testing.T) {
		other := filepath.Join(t.TempDir(), "pki")
		require.NoError(t, pki.Init(other, pki.InitOptions{Cluster: "other", Nodes: []string{"n2"}}))
		require.EventuallyWithT(t, func(ct *assert.CollectT) {
			out, err := exec.Command(built(t, "autoglm"), "doctor", "--identity", filepath.Join(other, "nodes", "n2"), "--engine", "echo",
				"--data-dir", c.path(2, ""), "--join", addrOf(c.addrs, 0, c.gossip),
				"--http", addrOf(c.addrs, 2, c.api), "--cluster-listen", addrOf(c.addrs, 2, c.gossip)).Output()
			require.Error(ct, err)
			require.Regexp(ct, `problem .* the directory belongs to cluster \S+, not to other`, string(out))
			require.Regexp(ct, `problem .* n0 at \S+ belongs to cluster \S+, but cluster.identity belongs to cluster other`, string(out))
		}, deployFormsWithin, deployPoll)
	})
	require.NoError(t, c.running[1].Process.Kill())
	c.await(0, `level=WARN msg="member is down" member=n1`)
}
