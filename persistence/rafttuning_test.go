package persistence

import (
	"path/filepath"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

func TestRaftEntriesAreLinked(t *testing.T) {
	require.True(t, raftEntriesLinked, "dragonboat has renamed the variables of rafttuning.go")
}

// A crash during a start may leave either number in the status file.
func TestStatusFileKeepsItsStepWorkers(t *testing.T) {
	o := Options{Dir: t.TempDir(), Shards: 2, Logger: quietLog()}
	dir := filepath.Join(o.Dir, raftName)
	for _, before := range []uint64{0, 16, stepWorkers} { // at first there is no file
		require.NoError(t, storeStepWorkers(dir, before))
		s, err := Open(o)
		require.NoError(t, err)
		var status raftpb.RaftDataStatus
		require.NoError(t, readFlag(filepath.Join(dir, raftStatusName), &status))
		require.EqualValues(t, 16, status.StepWorkerCount)
		require.NoError(t, s.Close())
	}
}
