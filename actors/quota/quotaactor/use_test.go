package quotaactor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/quota"
)

// TestWhatIsUsedIsShown, also of a tenant that is below its limit: what comes in a minute fills up faster than it is used up then. The next owner shows the same.
func TestWhatIsUsedIsShown(t *testing.T) {
	w := newTown(3, quota.Terms{Tenant: "acme", Hard: quota.Limits{RequestsPerMinute: 6000, TokensPerMinute: 60000}, Classes: []quota.Class{{Priorities: "0-5", Running: 4, TokensPerMinute: 6000}}})
	w.pass(2 * time.Second)
	for n := range 20 * 60 {
		require.NoError(t, w.submit(n%3))
		w.nodes[n%3].Spend("acme", 5, 2)
		w.pass(50 * time.Millisecond)
	}
	w.nodes[0].Take("acme", 5, 3)
	w.pass(askEvery)
	used := func() Spent { return w.ledger.Spent(w.now, w.terms)["acme"] }
	check := func() {
		t.Helper()
		s := used()
		require.Less(t, s.Requests, 60)
		require.InDelta(t, 1200, s.Minute.Requests, 40)
		require.InDelta(t, 2400, s.Minute.Tokens, 80)
		require.Len(t, s.Classes, 1)
		require.Equal(t, "0-5", s.Classes[0].Priorities)
		require.Equal(t, 3, s.Classes[0].Running)
		require.InDelta(t, 2400, s.Classes[0].LastMinute, 80)
	}
	check()
	w.handOver(t)
	check()
	w.pass(30 * time.Second)
	require.InDelta(t, 600, used().Minute.Requests, 40)
	w.pass(40 * time.Second)
	require.Equal(t, quota.Minute{}, *used().Minute)
}
