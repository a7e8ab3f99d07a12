package persistence

import (
	"time"

	"github.com/dgraph-io/badger/v4"
)

const compactingEvery = 250 * time.Millisecond

// compacting tells whether a level is full. Badger compacts such a level at once, and the level stays full until the compaction ends.
// Level 0 is full with levelZeroTables tables. The last level is never compacted.
func compacting(levels []badger.LevelInfo, levelZeroTables int) bool {
	for _, l := range levels[1 : len(levels)-1] {
		if l.Size >= l.TargetSize {
			return true
		}
	}
	return levels[0].NumTables >= levelZeroTables
}

// reportCompactions serves Options.Compacting until stop is closed.
func reportCompactions(db *badger.DB, stop <-chan struct{}, begin func() (end func())) {
	every := time.NewTicker(compactingEvery)
	defer every.Stop()
	until := func(want bool) (reached bool) {
		for compacting(db.Levels(), db.Opts().NumLevelZeroTables) != want {
			select {
			case <-every.C:
			case <-stop:
				return false
			}
		}
		return !stopped(stop)
	}
	for until(true) {
		end := begin()
		until(false)
		end()
	}
}
