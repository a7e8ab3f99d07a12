package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestWhatNotAllNodesKnowIsNotBegun: an older node that lives refuses it, one that is gone does not.
func TestWhatNotAllNodesKnowIsNotBegun(t *testing.T) {
	now := Known{Member: members.Member{Name: "a", Knows: LevelCurrent}, Alive: true}
	later := Known{Member: members.Member{Name: "b", Knows: LevelCurrent + 1}, Alive: true}
	old := Known{Member: members.Member{Name: "c", Version: "v0.9", Knows: LevelMin}, Alive: true}
	require.NoError(t, VersionGate([]Known{now, later}, LevelTables, "a table"))
	err := VersionGate([]Known{now, old, later}, LevelTables, "a table")
	require.Equal(t, fault.Conflict, fault.KindOf(err))
	require.ErrorContains(t, err, "c (v0.9)")
	old.Alive = false
	require.NoError(t, VersionGate([]Known{now, old}, LevelTables, "a table"))
}

func TestMixedVersions(t *testing.T) {
	member := func(version string, alive bool) Known {
		return Known{Member: members.Member{Version: version}, Alive: alive}
	}
	require.False(t, Mixed([]Known{member("1", true), member("1", true), member("2", false)}, "1"))
	require.True(t, Mixed([]Known{member("1", true), member("2", true)}, "1"))
}
