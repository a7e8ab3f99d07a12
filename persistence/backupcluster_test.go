package persistence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// testPeers connects the stores of a test cluster. around may replace or change a call.
type testPeers struct {
	self   *member
	around func(r backupRequest, call func() ([]byte, error)) ([]byte, error)
}

func (p testPeers) Others() (ids []string) {
	for _, m := range p.self.c.nodes {
		if m != p.self {
			ids = append(ids, m.id)
		}
	}
	return ids
}

func (p testPeers) Call(ctx context.Context, node string, request []byte) ([]byte, error) {
	nodes := p.self.c.nodes
	to := nodes[slices.IndexFunc(nodes, func(m *member) bool { return m.id == node })]
	call := func() ([]byte, error) { return to.s.ServeBackup(ctx, request) }
	var r backupRequest
	if err := json.Unmarshal(request, &r); err != nil || p.around == nil {
		return call()
	}
	return p.around(r, call)
}

// twoOwners returns a cluster of three nodes in which node i owns shard i of two, and has written
// the journal "before". With spread, each shard has only one replica, and node 2 has none.
func twoOwners(t *testing.T, spread bool) *cluster {
	if testing.Short() {
		t.Skip("runs three stores")
	}
	var c *cluster
	if spread {
		c = newCluster(t, 3, Options{Shards: 2})
		require.NoError(t, c.nodes[0].s.Found(within(t)))
		c.nodes[1].promote(1, c.nodes[1].learn(1))
	} else {
		c = formed(t, 3, Options{Shards: 2})
	}
	c.handTo(1, c.nodes[1])
	if spread {
		c.nodes[0].remove(1, aloneReplica)
		require.NoError(t, c.nodes[0].s.Drop(within(t), 1))
	}
	for _, m := range c.nodes {
		m.s.pauseMax = patience
	}
	for shard := range 2 {
		c.put(shard, "before", make([]byte, 3*chunkBytesMax))
	}
	return c
}

// put writes a journal through the current leader, which may change on a slow machine.
func (c *cluster) put(shard int, id string, data []byte) {
	c.eventually(func() bool {
		l := c.leader(shard)
		err := l.try(shard, id, 0, data, patience)
		if kind(err) == fault.Fenced {
			l.epoch[shard] = 0
		}
		return err == nil
	}, "%s is written", id)
}

// backUp has a node back up the cluster, and returns the journals of each shard after a restore.
// It acts as the owners do: a node that has become the leader of a shard acquires it.
func (c *cluster) backUp(peers testPeers) [][]string {
	c.t.Helper()
	ctx, cancel := context.WithCancel(c.t.Context())
	var owners sync.WaitGroup
	defer owners.Wait()
	defer cancel()
	owners.Go(func() {
		for sleep(ctx, 10*time.Millisecond) {
			for _, m := range c.nodes {
				for shard := range m.s.Shards() {
					if m.s.leads.leading(shard) != nil && m.s.ownedEpochs()[shard] == 0 {
						try, cancel := context.WithTimeout(ctx, time.Second)
						_, _ = m.s.Journal(shard).Acquire(try) // the next round tries again
						cancel()
					}
				}
			}
		}
	})
	folder := BackupFolder{Dir: c.t.TempDir()}
	info, err := peers.self.s.BackupCluster(ctx, folder, peers)
	require.NoError(c.t, err)
	require.True(c.t, info.Consistent)
	data := filepath.Join(c.t.TempDir(), "data")
	require.NoError(c.t, Restore(ctx, data, folder.Dir, nil))
	s, err := Open(Options{Dir: data})
	require.NoError(c.t, err)
	defer s.Close()
	restored := &member{c: c, s: s.(*store)}
	return [][]string{restored.has(0), restored.has(1)}
}

// race makes the first backup pin shard 0, then starts a client that writes "first" to shard 0 and,
// after the acknowledgement, "second" to shard 1. Shard 1 is pinned only when the client is done,
// or when it waits at a gate and stopAtGate is set. race returns a wait for the client.
func (c *cluster) race(stopAtGate bool) (wait func()) {
	pinned, done := make(chan struct{}), make(chan struct{})
	var pinnedOnce, raceOnce sync.Once
	delayed := func(m *member) bool {
		m.s.gate.mu.Lock()
		defer m.s.gate.mu.Unlock()
		return len(m.s.gate.queue) > 0
	}
	for _, m := range c.nodes {
		m.s.aroundPin = func(shard int) func() {
			if shard == 0 {
				return func() { pinnedOnce.Do(func() { close(pinned) }) }
			}
			select {
			case <-pinned:
			case <-time.After(patience): // Shard 0 has lost its leader, so the backup starts again.
				return func() {}
			}
			raceOnce.Do(func() {
				assert.Eventually(c.t, func() bool {
					return stopped(done) || stopAtGate && slices.ContainsFunc(c.nodes, delayed)
				}, 3*patience, time.Millisecond)
			})
			return func() {}
		}
	}
	go func() {
		defer close(done)
		select {
		case <-pinned:
			c.put(0, "first", []byte("x"))
			c.put(1, "second", []byte("x"))
		case <-c.t.Context().Done():
		}
	}()
	return func() { <-done }
}

func requireCausal(t *testing.T, shards [][]string) {
	t.Helper()
	require.Contains(t, shards[0], "before")
	require.Contains(t, shards[1], "before")
	if slices.Contains(shards[1], "second") {
		require.Contains(t, shards[0], "first", "the backup has a write without one that was acknowledged before it began")
	}
}

func TestBackupIsOneMoment(t *testing.T) {
	t.Run("single node", func(t *testing.T) {
		s, err := Open(Options{Dir: t.TempDir(), Shards: 2})
		require.NoError(t, err)
		defer s.Close()
		c := &cluster{t: t}
		m := &member{c: c, s: s.(*store), epoch: map[int]uint64{}}
		m.leads = &leadLog{last: map[int]Lead{0: {Leading: true}, 1: {Leading: true}}}
		c.nodes = []*member{m}
		for shard := range 2 {
			c.put(shard, "before", []byte("x"))
		}
		wait := c.race(true)
		requireCausal(t, c.backUp(testPeers{self: m}))
		wait()
		require.Contains(t, m.has(1), "second", "delayed writes continue")
	})
	for name, spread := range map[string]bool{"three replicas": false, "no node has all shards": true} {
		t.Run(name, func(t *testing.T) {
			c := twoOwners(t, spread)
			wait := c.race(true)
			requireCausal(t, c.backUp(testPeers{self: c.nodes[2]}))
			wait()
		})
	}
}

// TestBackupOfALaggingNode: the node that writes the backup has not received the newest writes.
func TestBackupOfALaggingNode(t *testing.T) {
	c := twoOwners(t, false)
	lagging := c.nodes[2]
	for shard := range 2 {
		c.handTo(shard, c.nodes[shard])
		lagging.remove(shard, lagging.group(shard).Self)
		c.put(shard, "missed", []byte("x"))
	}
	require.Equal(t, [][]string{{"before", "missed"}, {"before", "missed"}}, c.backUp(testPeers{self: lagging}))
}

// TestBackupAfterAPauseHasExpired: an owner that pins too late refuses, and the backup starts anew.
func TestBackupAfterAPauseHasExpired(t *testing.T) {
	c := twoOwners(t, true)
	wait := c.race(false)
	var expired atomic.Bool
	shards := c.backUp(testPeers{self: c.nodes[2], around: func(r backupRequest, call func() ([]byte, error)) ([]byte, error) {
		if r.Step == stepPin && r.Epochs[1] != 0 && !expired.Swap(true) {
			sessions := &c.nodes[1].s.sessions
			sessions.mu.Lock()
			pause := sessions.byID[r.Backup].pause
			sessions.mu.Unlock()
			pause.end() // as its timer does
		}
		return call()
	}})
	wait()
	require.Equal(t, [][]string{{"before", "first"}, {"before", "second"}}, shards)
}

// TestBackupAfterAnOwnerChanged: a new owner has not paused its writes, so the old one refuses.
func TestBackupAfterAnOwnerChanged(t *testing.T) {
	c := twoOwners(t, true)
	s := c.nodes[0].s
	epochs := s.ownedEpochs()
	_, err := s.serveBackup(within(t), backupRequest{Backup: "b", Step: stepPause})
	require.NoError(t, err)
	_, err = s.Journal(0).Acquire(within(t))
	require.NoError(t, err)
	_, err = s.serveBackup(within(t), backupRequest{Backup: "b", Step: stepPin, Epochs: epochs})
	require.ErrorContains(t, err, "shard 0 has a new owner")
}

// TestWritesResumeWithoutTheBackup: the node that writes the backup dies after the pause began.
func TestWritesResumeWithoutTheBackup(t *testing.T) {
	c := formed(t, 1, Options{Shards: 1})
	s := c.nodes[0].s
	s.pauseMax = 50 * time.Millisecond
	_, err := s.serveBackup(within(t), backupRequest{Backup: "b", Step: stepPause})
	require.NoError(t, err)
	c.put(0, "after", []byte("x"))
}

func TestBackupRepeatsALostChunk(t *testing.T) {
	c := twoOwners(t, true)
	var lost atomic.Bool
	requireCausal(t, c.backUp(testPeers{self: c.nodes[2], around: func(r backupRequest, call func() ([]byte, error)) ([]byte, error) {
		body, err := call()
		if r.Step == stepRead && r.Chunk == 1 && !lost.Swap(true) {
			return nil, fault.New(fault.Timeout, "test", "", "lost")
		}
		return body, err
	}}))
	require.True(t, lost.Load())

	folder := BackupFolder{Dir: t.TempDir()}
	failure := errors.New("the disk of the owner failed")
	peers := testPeers{self: c.nodes[2], around: func(r backupRequest, call func() ([]byte, error)) ([]byte, error) {
		if r.Step == stepRead && r.Shard == 1 {
			return nil, fault.New(fault.Corrupt, "test", "", "%w", failure)
		}
		return call()
	}}
	_, err := c.nodes[2].s.BackupCluster(t.Context(), folder, peers)
	require.ErrorIs(t, err, failure)
	_, err = InspectBackup(t.Context(), folder)
	require.Equal(t, fault.NotFound, fault.KindOf(err), "a failed backup has no manifest")
}

func TestWriteGate(t *testing.T) {
	g := &writeGate{queueMax: 2}
	var order []string
	add := func(name string, then func()) error {
		_, err := g.delay(func() { order = append(order, name); then() })
		return err
	}
	p := g.pause(0)
	require.Nil(t, g.pause(0), "a second backup cannot extend the pause")
	require.NoError(t, add("a", func() { require.NoError(t, add("c", func() {})) }))
	require.NoError(t, add("b", func() {}))
	require.Equal(t, fault.Overloaded, fault.KindOf(add("too many", func() {})))
	require.Empty(t, order)
	p.end()
	require.Equal(t, "[a b c]", fmt.Sprint(order))
	require.NotNil(t, g.pause(0))
	p.end()
	require.True(t, g.closed.Load(), "the late timer of one pause does not end the next one")
}
