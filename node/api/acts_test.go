package api

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestActsOfOneKey(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		who  access.Caller
		want int // of 2000 at once
	}{
		"a tenant's":         {access.Caller{Key: "a", Tenant: "acme", Role: apikey.Submit}, actsAtOnce},
		"an administrator's": {access.Caller{Key: "b", Tenant: "acme", Role: apikey.Admin}, actsAdminAtOnce},
		"an open node":       {access.Caller{Open: true, Role: apikey.Admin}, 2000},
	} {
		var a acts
		done := 0
		for range 2000 {
			err := a.take(c.who, now)
			if err == nil {
				done++
				continue
			}
			require.Equal(t, fault.Overloaded, fault.KindOf(err))
		}
		require.Equal(t, c.want, done, name)
		require.NoError(t, a.take(c.who, now.Add(time.Second)), name)
	}
}

// TestActsForgetOnlyTheQuiet: with many keys the limit of a busy one holds.
func TestActsForgetOnlyTheQuiet(t *testing.T) {
	var a acts
	now := time.Unix(1e9, 0)
	busy := access.Caller{Key: "busy", Role: apikey.Submit}
	for range actsAtOnce {
		require.NoError(t, a.take(busy, now))
	}
	for i := range 3 * attemptersMax {
		now = now.Add(time.Millisecond)
		require.NoError(t, a.take(access.Caller{Key: strconv.Itoa(i), Role: apikey.Submit}, now))
	}
	require.Contains(t, a.by, "busy")
	require.Less(t, len(a.by), 2*attemptersMax)
}
