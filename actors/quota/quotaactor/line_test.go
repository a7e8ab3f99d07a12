package quotaactor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// TestAllNodesHaveATurn where there is less than one for each: nodes may serve different models, so that none can do the others' work.
func TestAllNodesHaveATurn(t *testing.T) {
	for _, c := range []struct{ nodes, running int }{{2, 1}, {3, 2}, {3, 4}, {5, 1}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			w := newTown(c.nodes, quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: c.running}})
			got, hold, all := make([]int, c.nodes), make([]int, c.nodes), 0
			const seconds = 600
			for range seconds {
				w.now += askEvery
				for i, s := range w.nodes {
					s.Return("acme", 5, hold[i]) // each task takes a second
					hold[i] = s.Reserve("acme", 5, 9)
					got[i] += hold[i]
					all += hold[i]
					w.ask(i, 0, false)
				}
			}
			for i, n := range got {
				require.Greater(t, n, all/c.nodes/2, "node %d: %v", i, got)
			}
			require.Greater(t, all, seconds*c.running*3/4, "it is used: %v", got)
		})
	}
}

// TestWhoOnlyTakesInKeepsNoShare: a node without engines takes tasks in for a tenant whose quota says reject, and another one is to run them.
func TestWhoOnlyTakesInKeepsNoShare(t *testing.T) {
	for _, running := range []int{1, 4} {
		w := newTown(2, quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: running, TokensPerMinute: 6000}, Over: quota.Reject})
		ran, taken := 0, 0
		const seconds = 600
		for range seconds {
			w.now += askEvery
			if _, err := w.nodes[0].admit("acme", 5, 1, 1); err == nil {
				taken++
				w.nodes[0].Settled("acme", 1, 1, 1, 1)
			}
			n := w.nodes[1].Reserve("acme", 5, 9)
			ran += n
			w.nodes[1].Return("acme", 5, n)
			for i := range w.nodes {
				w.ask(i, 0, false)
			}
		}
		require.Greater(t, ran, seconds*running*9/10)
		require.Greater(t, taken, seconds*9/10, "nothing runs when it asks")
	}
}

// TestRejectGoesByTheWholeQuota, wherever it is used up.
func TestRejectGoesByTheWholeQuota(t *testing.T) {
	w := newTown(2, quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: 2, TokensPerMinute: 100}, Over: quota.Reject})
	round := func() {
		for i := range w.nodes {
			w.nodes[1].Room("acme", 5, 1)
			w.ask(i, 0, false)
		}
	}
	admit := func() error {
		_, err := w.nodes[0].admit("acme", 5, 1, 1)
		return err
	}
	round()
	round()
	require.NoError(t, admit())
	require.Equal(t, 2, w.nodes[1].Reserve("acme", 5, 9))
	round()
	round()
	require.ErrorContains(t, admit(), "it refuses further tasks")
	w.nodes[1].Return("acme", 5, 1)
	round()
	round()
	require.NoError(t, admit(), "one more could run")
	w.nodes[1].Spend("acme", 5, 150)
	round()
	round()
	require.ErrorContains(t, admit(), "it refuses further tasks")
	w.now += time.Minute
	require.ErrorIs(t, admit(), errLater, "it has not heard for a minute")
	round()
	require.NoError(t, admit())
}

// crew is what a node of a town has to do, and does.
type crew struct {
	slots int
	boot  int
	wants []int // priorities of which it has work without end; the first goes first
	runs  []job
	last  time.Duration // one began
}

type job struct {
	priority int
	ends     time.Duration
}

// TestEverybodyHasATurn after whatever befell the nodes, and nothing runs beyond the quota meanwhile: they come, go, crash, are cut off, and their owner changes.
func TestEverybodyHasATurn(t *testing.T) {
	const longest = 15 // seconds a task
	rapid.Check(t, func(rt *rapid.T) {
		nodes, limit := rapid.IntRange(2, 5).Draw(rt, "nodes"), rapid.IntRange(1, 6).Draw(rt, "limit")
		class := rapid.IntRange(1, limit).Draw(rt, "class")
		w := newTown(nodes, quota.Terms{Tenant: "acme", Hard: quota.Limits{Running: limit}, Classes: []quota.Class{{Priorities: "0-2", Running: class}}})
		crews := make([]*crew, nodes)
		for i := range crews {
			crews[i] = &crew{slots: rapid.IntRange(1, 8).Draw(rt, "slots"), wants: rapid.SampledFrom([][]int{{0}, {5}, {0, 5}}).Draw(rt, "wants")}
		}
		second := func(long func() int) {
			w.now += askEvery
			for i, c := range crews {
				if w.dead[i] {
					continue
				}
				left := c.runs[:0]
				for _, j := range c.runs {
					if j.ends > w.now {
						left = append(left, j)
					} else {
						w.nodes[i].Return("acme", j.priority, 1)
					}
				}
				c.runs = left
				for _, p := range c.wants {
					w.nodes[i].Waits("acme", p)
					if len(c.runs) == c.slots {
						continue // nobody asks for what no engine has room for
					}
					for range w.nodes[i].Reserve("acme", p, c.slots-len(c.runs)) {
						c.runs = append(c.runs, job{p, w.now + time.Duration(long())*time.Second})
						c.last = w.now
					}
				}
				w.ask(i, 0, false)
			}
			all, urgent := 0, 0
			for _, c := range crews {
				for _, j := range c.runs {
					all, urgent = all+1, urgent+one(j.priority <= 2)
				}
			}
			require.LessOrEqual(rt, all, limit)
			require.LessOrEqual(rt, urgent, class)
		}
		crash := func(i int) { // its tasks wait again
			crews[i].runs, w.dead[i] = nil, true
		}
		rise := func(i int) {
			if w.dead[i] {
				w.dead[i] = false
				w.restart(i)
			}
		}
		for range rapid.IntRange(0, 60).Draw(rt, "events") {
			i := rapid.IntRange(0, nodes-1).Draw(rt, "node")
			switch rapid.IntRange(0, 5).Draw(rt, "event") {
			case 0:
				crash(i)
			case 1:
				rise(i)
			case 2:
				w.cut[i] = !w.cut[i]
			case 3:
				w.moveOwner()
			default:
				for range rapid.IntRange(1, 10).Draw(rt, "seconds") {
					second(func() int { return rapid.IntRange(1, longest).Draw(rt, "takes") })
				}
			}
		}
		for i := range crews {
			rise(i)
			w.cut[i] = false
		}
		began := w.now
		bound := lendAfter + tellWithin + time.Duration(2*nodes)*(turnFor+(longest+3)*time.Second)
		for n := 0; w.now < began+bound; n++ {
			second(func() int { return 1 + n%longest })
		}
		for i, c := range crews {
			require.Greater(rt, c.last, began, "node %d in %v", i, bound)
		}
	})
}
