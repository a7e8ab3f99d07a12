package persistence

import (
	"bytes"
	"crypto/md5"
	"os"
	"path/filepath"

	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// raftStatusName is the flag file with the host name and the settings that dragonboat compares at each start.
const raftStatusName = "dragonboat.ds"

// readFlag reads one of dragonboat's flag files: half an MD5 sum, then protobuf.
func readFlag(path string, m interface{ Unmarshal([]byte) error }) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return fault.New(fault.Corrupt, "store.open", path, "%w", err).WithRemedy(remedyCorrupt)
	}
	if len(b) < 8 || !bytes.Equal(b[:8], flagSum(b[8:])) || m != nil && m.Unmarshal(b[8:]) != nil {
		return fault.New(fault.Corrupt, "store.open", path, "has a wrong checksum").WithRemedy(remedyCorrupt)
	}
	return nil
}

func flagSum(b []byte) []byte {
	h := md5.Sum(b)
	return h[8:]
}

// changeRaftStatus replaces dragonboat's status file atomically.
func changeRaftStatus(dir string, change func(*raftpb.RaftDataStatus)) error {
	path := filepath.Join(dir, raftStatusName)
	var s raftpb.RaftDataStatus
	if err := recovered(func() error { return readFlag(path, &s) }); err != nil {
		return err
	}
	change(&s)
	data, err := s.Marshal()
	if err == nil {
		err = ReplaceFile(path, append(flagSum(data), data...))
	}
	if err != nil {
		return dirFault(path, err)
	}
	return nil
}
