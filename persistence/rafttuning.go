package persistence

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// stepWorkers is the number of goroutines that run Raft. One saves the entries of all groups with one write and one sync, and sends
	// their messages together.
	stepWorkers = 1

	// stepWorkersStored is the number in the status file of data format 1. dragonboat refuses a directory with another number than its own,
	// because that number assigns groups to logs. All groups share one log here, so the number has no effect on the data.
	stepWorkersStored = 16
)

// dragonboat allocates room for 512 entries (40 KB) whenever a group has applied all of its entries, which is after nearly every commit.
// Its only setting for this is a file in the working directory.
var (
	//go:linkname raftEntriesAllocated github.com/lni/dragonboat/v4/internal/raft.entrySliceSize
	raftEntriesAllocated uint64

	//go:linkname raftEntriesFreeMin github.com/lni/dragonboat/v4/internal/raft.minEntrySliceSize
	raftEntriesFreeMin uint64

	// raftEntriesLinked is false with a version of dragonboat that does not have these variables.
	raftEntriesLinked = shrinkRaftEntries()
)

func shrinkRaftEntries() (linked bool) {
	linked = raftEntriesAllocated > 0 && raftEntriesFreeMin > 0
	raftEntriesAllocated, raftEntriesFreeMin = 8, 0 // a shard has at most five proposals under way
	return linked
}

// newRaftHost starts dragonboat with stepWorkers. The status file has that number only while dragonboat reads it, so that every version
// can open the directory afterwards.
func newRaftHost(c config.NodeHostConfig) (host *dragonboat.NodeHost, err error) {
	c.Expert.Engine.ExecShards = stepWorkers
	if err := storeStepWorkers(c.NodeHostDir, stepWorkers); err != nil {
		return nil, err
	}
	err = recovered(func() (err error) { host, err = dragonboat.NewNodeHost(c); return err })
	if stored := storeStepWorkers(c.NodeHostDir, stepWorkersStored); err == nil && stored != nil {
		host.Close()
		return nil, stored
	}
	return host, err
}

func storeStepWorkers(dir string, n uint64) error {
	if _, err := os.Stat(filepath.Join(dir, raftStatusName)); errors.Is(err, fs.ErrNotExist) {
		return nil // dragonboat creates it
	}
	return changeRaftStatus(dir, func(s *raftpb.RaftDataStatus) { s.StepWorkerCount = n })
}
