package member

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/api/status"
)

// three is a cluster of nodes a, b and c where one shard has a replica on each, with so many entries applied. Minus one: it is down.
func three(applied ...int) *status.Cluster {
	c := &status.Cluster{Copies: 3, Shards: []status.Shard{{Lead: &status.Lead{Node: "a"}}}}
	for i, n := range applied {
		name := string(rune('a' + i))
		c.Members = append(c.Members, status.Member{Member: members.Member{Name: name}, Alive: n >= 0})
		c.Shards[0].Replicas = append(c.Shards[0].Replicas,
			status.Replica{Node: name, ID: uint64(i + 1), Voter: true, Alive: n >= 0, Applied: uint64(max(n, 0))})
	}
	return c
}

func TestRedundancy(t *testing.T) {
	with := func(c *status.Cluster, f func(*status.Cluster)) *status.Cluster { f(c); return c }
	for name, x := range map[string]struct {
		c      *status.Cluster
		before []uint64
		want   string // whole, fewest, fragile, unowned
		text   string
	}{
		"whole":             {three(100, 100, 90), nil, "true 3 0 0", "any one node can be stopped"},
		"one down":          {three(100, 100, -1), nil, "false 2 1 0", "do not stop another node"},
		"one behind":        {three(1000, 1000, 500), nil, "false 2 1 0", "do not stop another node"},
		"written meanwhile": {three(1000, 1000, 500), []uint64{500}, "true 3 0 0", "any one node can be stopped"},
		"it was as far":     {three(1000, 1000, 500), []uint64{501}, "false 2 1 0", "do not stop another node"},
		"one stops": {with(three(9, 9, 9), func(c *status.Cluster) { c.Members[1].Stopping = true }),
			nil, "false 2 1 0", "do not stop another node"},
		"no answer": {with(three(9, 9, 9), func(c *status.Cluster) { c.Members[1].Err = errors.New("late") }),
			nil, "false 2 1 0", "do not stop another node"},
		"one learns": {with(three(9, 9, 9), func(c *status.Cluster) { c.Shards[0].Replicas[2].Voter = false }),
			nil, "false 2 1 0", "do not stop another node"},
		"two nodes": {three(9, 9), nil, "false 2 1 0", "fewer than 3 copies (minimum 2): do not stop another node"},
		"four of five": {with(three(9, 9, 9, 9, -1), func(c *status.Cluster) { c.Copies = 5 }),
			nil, "false 4 0 0", "wait before you stop another node"},
		"no owner": {with(three(9, -1, -1), func(c *status.Cluster) { c.Shards[0].Lead = nil }),
			nil, "false 1 1 1", "start the missing nodes, and do not"},
		"alone":            {with(three(9), func(c *status.Cluster) { c.Copies = 1 }), nil, "true 1 1 0", "1 copy each"},
		"two copies":       {with(three(9, 9), func(c *status.Cluster) { c.Copies = 2 }), nil, "true 2 1 0", "its shards are unavailable"},
		"one more for now": {three(9, 9, 9, 9), nil, "true 3 0 0", "any one node can be stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			r := redundancy(x.c, Marks{applied: x.before})
			require.Equal(t, x.want, fmt.Sprint(r.Whole, " ", r.Fewest, " ", r.Fragile, " ", r.Unowned))
			require.Contains(t, r.Text, x.text)
			require.NotContains(t, r.Text, "%!")
		})
	}
}

// TestLagging: a node waits for its own replicas only, and while a shard has no owner there is nobody to compare with.
func TestLagging(t *testing.T) {
	c := three(1000, 1000, 500)
	for node, want := range map[string]string{"a": "0 0", "b": "0 0", "c": "1 500", "none": "0 0"} {
		n, worst := Lagging(c, node, Marks{})
		require.Equal(t, want, fmt.Sprint(n, " ", worst), node)
	}
	n, _ := Lagging(c, "c", Marks{applied: []uint64{400}})
	require.Zero(t, n, "it has what was there a moment ago")
	n, _ = Lagging(three(1000, 1000, -1), "a", Marks{})
	require.Zero(t, n, "another node is away")
	c.Shards[0].Lead = nil
	n, _ = Lagging(c, "a", Marks{})
	require.Equal(t, 1, n)
}

func TestNotReadyBeforeItCaughtUp(t *testing.T) {
	var c CaughtUp
	ok, why := c.Ready()
	require.False(t, ok)
	require.Contains(t, why, "not compared")
	c.lack.Store(3)
	ok, why = c.Ready()
	require.False(t, ok)
	require.Contains(t, why, "3 replicas on this node are not up to date yet")
	c.up.Store(true)
	ok, _ = c.Ready()
	require.True(t, ok)
}
