package quotaactor

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// pass lets time go by; each node asks once a second.
func (w *town) pass(d time.Duration) {
	const step = 50 * time.Millisecond
	for end := w.now + d; w.now < end; {
		before := w.now
		w.now += step
		for i := range w.nodes {
			if due := time.Duration(i) * askEvery / time.Duration(len(w.nodes)); (before-due)/askEvery != (w.now-due)/askEvery {
				w.ask(i, 0, false)
			}
		}
	}
}

// submit tries to submit a task at a node as Together.Admit does.
func (w *town) submit(i int) error {
	_, err := w.nodes[i].admit("acme", 5, 1, 0)
	for tries := 0; err != nil && tries < admitAsks; tries++ {
		w.ask(i, 0, false)
		_, err = w.nodes[i].admit("acme", 5, 1, 0)
	}
	for end := w.now + admitWithin; errors.Is(err, errLater) && w.now < end; {
		w.pass(betweenAsk)
		w.ask(i, 0, false)
		_, err = w.nodes[i].admit("acme", 5, 1, 0)
	}
	if err == nil {
		w.nodes[i].Settled("acme", 1, 1, 0, 0)
	}
	return err
}

// TestABurstIsAcceptedWhereverItArrives: after an idle period all that the limit allows is accepted, on one node, on all in turn, or on one after another.
func TestABurstIsAcceptedWhereverItArrives(t *testing.T) {
	const limit = 600
	for name, node := range map[string]func(n int) int{
		"one node":          func(int) int { return 1 },
		"all in turn":       func(n int) int { return n % 3 },
		"one after another": func(n int) int { return n * 3 / limit },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTown(3, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: limit}})
			for i := range w.nodes {
				w.ask(i, 0, false)
				require.NoError(t, w.submit(i))
			}
			w.pass(time.Minute)
			refused := 0
			for n := range limit {
				if w.submit(node(n)) != nil {
					refused++
				}
			}
			require.Zero(t, refused)
		})
	}
}

// TestANewOwnerRefusesNoSteadyLoad: a tenant far below its limit notices nothing of a change of who lends, even if nothing is known of what was lent before.
func TestANewOwnerRefusesNoSteadyLoad(t *testing.T) {
	w := newTown(3, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: 6000}})
	w.pass(2 * time.Second)
	refused := 0
	for n := range 23 * 40 {
		if n%(23*10) == 23*5 {
			w.moveOwner()
		}
		if w.submit(n%3) != nil {
			refused++
		}
		w.pass(time.Second / 23)
	}
	require.Zero(t, refused)
}

// TestACrashOfAllNodesRefusesNoSteadyLoad: a new owner that finds no node with an older share lends what comes from then on, and who is early waits for that.
func TestACrashOfAllNodesRefusesNoSteadyLoad(t *testing.T) {
	w := newTown(3, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: 6000}})
	w.pass(2 * time.Second)
	for range 3 {
		w.moveOwner()
		for i := range w.nodes {
			w.restart(i)
		}
		for n := range 600 {
			require.NoError(t, w.submit(n%3), "submission %d", n)
			w.pass(50 * time.Millisecond)
		}
	}
}

// TestRequestsAreNeverMoreThanTheQuota: whatever is lost, cut off, moved and restarted, no more is accepted than a minute's requests and what came since.
func TestRequestsAreNeverMoreThanTheQuota(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		limit := rapid.IntRange(1, 500).Draw(rt, "limit")
		nodes := rapid.IntRange(1, 4).Draw(rt, "nodes")
		w := newTown(nodes, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: limit}})
		exact := pool{level: float64(limit), perMinute: limit, at: w.now}
		node := func(rt *rapid.T) int { return rapid.IntRange(0, nodes-1).Draw(rt, "node") }
		rt.Repeat(map[string]func(*rapid.T){
			"": func(rt *rapid.T) { require.GreaterOrEqual(rt, exact.level, -1e-6) },
			"submit": func(rt *rapid.T) {
				i, left := node(rt), rapid.IntRange(1, 2*limit).Draw(rt, "n")
				for range rapid.IntRange(1, 4).Draw(rt, "questions") {
					for ; left > 0; left-- {
						if _, err := w.nodes[i].admit("acme", 5, 1, 0); err != nil {
							break
						}
						fresh := one(left%10 > 0) // some are there already
						w.nodes[i].Settled("acme", 1, fresh, 0, 0)
						exact.fill(w.now, limit)
						exact.take(float64(fresh))
					}
					if left > 0 {
						w.ask(i, 0, false)
					}
				}
			},
			"ask": func(rt *rapid.T) {
				w.ask(node(rt), time.Duration(rapid.IntRange(0, 1500).Draw(rt, "ms"))*time.Millisecond, rapid.Bool().Draw(rt, "lost"))
			},
			"time":    func(rt *rapid.T) { w.now += time.Duration(rapid.IntRange(0, 7000).Draw(rt, "ms")) * time.Millisecond },
			"cut":     func(rt *rapid.T) { i := node(rt); w.cut[i] = !w.cut[i] },
			"move":    func(*rapid.T) { w.moveOwner() },
			"hand":    func(rt *rapid.T) { w.handOver(rt) },
			"stop":    func(rt *rapid.T) { w.stop(node(rt)) },
			"restart": func(rt *rapid.T) { w.restart(node(rt)) },
		})
	})
}

// TestWhileTheFirstQuestionOfABurstIsUnderWay nobody is told that the quota is used up: the answer before was to a node that needed nothing.
func TestWhileTheFirstQuestionOfABurstIsUnderWay(t *testing.T) {
	w := newTown(2, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: 600}})
	w.pass(2 * time.Second)
	admit := func() error {
		_, err := w.nodes[0].admit("acme", 5, 1, 0)
		return err
	}
	require.ErrorIs(t, admit(), errLater)
	w.nodes[0].ask("0", "0")
	require.ErrorIs(t, admit(), errLater)
	w.ask(0, 0, false)
	require.NoError(t, admit())
}

// TestARollingRestartCostsNothing: each node in turn hands its ledger over, gives its shares back and begins anew. All that the limit allows is accepted right afterwards.
func TestARollingRestartCostsNothing(t *testing.T) {
	const limit = 600
	w := newTown(3, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: limit, Running: 6, Queued: 2 * limit}})
	w.pass(2 * time.Second)
	refused := 0
	for n := range 90 {
		if n%30 == 15 {
			w.handOver(t)
			w.stop(n / 30)
			w.ask(n/30, 0, false)
		}
		refused += one(w.submit(n%3) != nil)
		w.pass(time.Second / 5)
		w.nodes[n%3].Room("acme", 5, 6)
	}
	require.Zero(t, refused)
	rooms := 0
	for _, s := range w.nodes {
		rooms += s.Room("acme", 5, 6)
	}
	require.Equal(t, 6, rooms)
	w.pass(10 * time.Second)
	w.handOver(t)
	for range limit {
		refused += one(w.submit(2) != nil)
	}
	require.Zero(t, refused)
}

// TestLend is how requests are divided among nodes.
func TestLend(t *testing.T) {
	for name, c := range map[string]struct {
		free, missing, used, perMinute int
		shared, others                 bool
		want                           int
	}{
		"alone it gets all":                          {free: 600, perMinute: 600, want: 600},
		"a burst gets a tenth":                       {free: 600, missing: 1, perMinute: 600, shared: true, want: 60},
		"and more the longer it lasts":               {free: 600, missing: 1, used: 30, perMinute: 600, shared: true, want: 240},
		"half of what is free, at most":              {free: 50, missing: 1, used: 60, perMinute: 600, shared: true, want: 25},
		"but what one submission needs":              {free: 50, missing: 40, perMinute: 600, shared: true, want: 40},
		"a quiet node keeps two seconds' worth":      {free: 600, perMinute: 600, shared: true, want: 20},
		"or what it uses":                            {free: 600, used: 5, perMinute: 600, shared: true, want: 40},
		"nothing where another has too few":          {free: 600, perMinute: 600, shared: true, others: true, want: 0},
		"little where both use it":                   {free: 600, used: 5, perMinute: 600, shared: true, others: true, want: 10},
		"a small limit":                              {free: 1, perMinute: 1, shared: true, want: 1},
		"nothing is free":                            {free: 0, missing: 3, used: 9, perMinute: 600, shared: true, want: 0},
		"others may have accepted more than is free": {free: -5, missing: 3, perMinute: 600, want: 0},
	} {
		require.Equal(t, c.want, lend(c.free, c.missing, c.used, c.perMinute, c.shared, c.others), name)
	}
}

// TestWhatAGoneNodeAcceptedCounts, though it never reported it: a process that is replaced, one that is dead, and one that is cut off.
func TestWhatAGoneNodeAcceptedCounts(t *testing.T) {
	for name, leave := range map[string]func(w *town){
		"restarted": func(w *town) { w.restart(0); w.ask(0, 0, false) },
		"dead":      func(w *town) { w.dead[0], w.cut[0] = true, true },
		"cut off":   func(w *town) { w.cut[0] = true },
	} {
		t.Run(name, func(t *testing.T) {
			const limit = 60
			w := newTown(2, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: limit}})
			accepted := 0
			accept := func(i int) {
				for ; ; accepted++ {
					if _, err := w.nodes[i].admit("acme", 5, 1, 0); err != nil {
						return
					}
				}
			}
			w.ask(0, 0, false)
			accept(0)
			w.ask(0, 0, false)
			accept(0)
			require.Positive(t, accepted)
			leave(w)
			w.now += leaseFor
			for range 2 * limit {
				accept(1)
				w.ask(1, 0, false)
			}
			require.LessOrEqual(t, accepted, limit+int(leaseFor.Seconds()))
			require.GreaterOrEqual(t, accepted, limit, "the rest is free")
		})
	}
}
