package persistence

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/stretchr/testify/require"
)

func TestAFullLevelMeansACompaction(t *testing.T) {
	for name, c := range map[string]struct {
		tables              int
		first, middle, last int64
		want                bool
	}{
		"empty":                   {},
		"nearly full":             {tables: 15, middle: 99},
		"level 0":                 {tables: 16, want: true},
		"large tables in level 0": {tables: 2, first: 1000},
		"a middle level":          {middle: 100, want: true},
		"the last level":          {last: 1000},
	} {
		levels := []badger.LevelInfo{{NumTables: c.tables, Size: c.first}, {Size: c.middle, TargetSize: 100}, {Size: c.last, TargetSize: 1000}}
		require.Equal(t, c.want, compacting(levels, 16), name)
	}
}

func TestCompactionsAreReportedUntilTheyEnd(t *testing.T) {
	for _, ending := range []string{"level 0 is empty", "stopped"} {
		t.Run(ending, func(t *testing.T) {
			o := badger.DefaultOptions(t.TempDir()).WithNumCompactors(0).WithNumLevelZeroTables(1).WithLogger(badgerLogger{slog.New(slog.DiscardHandler)})
			db, err := badger.Open(o)
			require.NoError(t, err)
			require.NoError(t, db.Update(func(tx *badger.Txn) error { return tx.Set([]byte("k"), []byte("v")) }))
			require.NoError(t, db.Close()) // writes a table of level 0
			db, err = badger.Open(o)
			require.NoError(t, err)
			defer func() { require.NoError(t, db.Close()) }()

			var begun, ended atomic.Int32
			stop, done := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(done)
				reportCompactions(db, stop, func() func() { begun.Add(1); return func() { ended.Add(1) } })
			}()
			require.Eventually(t, func() bool { return begun.Load() == 1 }, time.Minute, time.Millisecond)
			require.Zero(t, ended.Load())
			if ending == "level 0 is empty" {
				require.NoError(t, db.DropAll())
				require.Eventually(t, func() bool { return ended.Load() == 1 }, time.Minute, time.Millisecond)
			}
			close(stop)
			<-done
			require.Equal(t, []int32{1, 1}, []int32{begun.Load(), ended.Load()})
		})
	}
}
