package chaos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyACompactionMayCrashOnAFullDisk(t *testing.T) {
	const (
		sigbus     = "fatal error: fault\n[signal SIGBUS: bus error code=0x2 addr=0x7f4e63e75000 pc=0x496ea0]\n"
		running    = "\ngoroutine 8657 gp=0x21a641d7cd20 m=7 mp=0x21a63890c008 [running]:\nruntime.memmove()\n"
		table      = "github.com/dgraph-io/badger/v4/table.CreateTable({0x21a64753d0b0, 0x24}, 0x21a6478ee090)\n"
		compaction = "github.com/dgraph-io/badger/v4.(*levelsController).subcompact.func4(0x21a6478ee090, 0x21a6478ee000?)\n"
		flush      = "github.com/dgraph-io/badger/v4.(*DB).handleMemTableFlush(0x21a6478ee090)\n"
	)
	for _, c := range []struct {
		name, log string
		want      bool
	}{
		{"no crash", "level=WARN msg=\"disk almost full: new tasks are refused\"\n", false},
		{"a compaction writes a table", sigbus + running + table + compaction + running + flush, true},
		{"a compaction reads a table", sigbus + running + compaction, false},
		{"a flush beside a compaction", sigbus + running + table + flush + running + table + compaction, false},
		{"a panic in a compaction", "panic: index out of range\n" + running + table + compaction, false},
	} {
		require.Equal(t, c.want, compactionFilledDisk([]byte(c.log)), c.name)
	}
}
