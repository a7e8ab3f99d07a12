package persistence_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// TestPowerLoss: a disk keeps what was synced, and any pages of what was not. The store opens with all that was acknowledged.
func TestPowerLoss(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	disk := map[string][]byte{} // memtables' logs as of the newest sync, by name
	syncs := 0
	dir := t.TempDir()
	s, err := persistence.Open(persistence.Options{Dir: dir, Shards: 2, LogEntries: 40})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	persistence.OnSync(s, func(dir string) error {
		syncs++
		clear(disk)
		return eachLog(dir, func(path string, b []byte) error { disk[filepath.Base(path)] = b; return nil })
	})
	last := map[int]uint64{}
	owners := []*persisttest.Owner{persisttest.Own(t, s.Journal(0)), persisttest.Own(t, s.Journal(1))}
	gaps := 0
	// Whether a round leaves a gap depends on the seed and on the times of the syncs.
	const roundsMin, roundsMax = 12, 200
	for round := 0; round < roundsMin || gaps == 0 && round < roundsMax; round++ {
		for range 5 + r.IntN(60) {
			id := r.IntN(damageIDs)
			for _, own := range owners {
				own.OK(persistence.Write{Key: persistence.Key{Kind: "task", ID: fmt.Sprint(id)}, After: last[id], Data: make([]byte, 1+r.IntN(3000)),
					Index: []persistence.Index{{Name: "i", Key: fmt.Appendf(nil, "%d-%d", id, last[id])}}, Count: []persistence.Count{{Name: "rows", Delta: 1}}})
			}
			last[id]++
		}
		want, err := dump(s, damageIDs)
		require.NoError(t, err)
		lost := copyDir(t, dir)
		gaps += lose(t, r, filepath.Join(lost, "store"), disk)
		if round == 0 {
			backup, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "restored")
			require.NoError(t, persistence.BackupStopped(t.Context(), persistence.Options{Dir: lost}, backup))
			require.NoError(t, persistence.Restore(t.Context(), restored, backup, nil))
			require.Equal(t, "unharmed", outcome(t, restored, want, nil))
		}
		require.Equal(t, "unharmed", outcome(t, lost, want, nil))
		left, err := filepath.Glob(filepath.Join(lost, "store", "*.lost"))
		require.NoError(t, err)
		require.Empty(t, left)
	}
	require.NotZero(t, syncs)
	require.NotZero(t, gaps)
}

func eachLog(dir string, f func(path string, b []byte) error) error {
	logs, err := filepath.Glob(filepath.Join(dir, "*.mem"))
	for _, path := range logs {
		b, rerr := os.ReadFile(path)
		if rerr != nil {
			return rerr
		}
		if err := f(path, b); err != nil {
			return err
		}
	}
	return err
}

// lose splits each log behind what was synced, as if the memtable had been full there, and takes pages of the first part away that no
// sync followed. It returns how often the first part then lacks transactions that the second one follows.
func lose(t *testing.T, r *rand.Rand, dir string, disk map[string][]byte) (gaps int) {
	require.NoError(t, eachLog(dir, func(path string, b []byte) error {
		kept := make([]byte, len(b))
		copy(kept, disk[filepath.Base(path)])
		ends, synced := persistence.Transactions(b), persistence.Transactions(kept)
		if len(ends) < len(synced)+2 {
			return nil
		}
		at := ends[len(synced)+r.IntN(len(ends)-len(synced)-1)]
		older, newer := make([]byte, len(b)), make([]byte, len(b))
		copy(older, b[:at])
		copy(newer, b[:persistence.MemLogHeader])
		copy(newer[persistence.MemLogHeader:], b[at:])
		whole := len(persistence.Transactions(older))
		const page = 4096
		for from := 0; from < at; from += page {
			if r.IntN(8) == 0 {
				copy(older[from:from+page], kept[from:])
			}
		}
		if len(synced) == 0 && r.IntN(4) == 0 {
			older = nil // its name is there, its size is not
		}
		if older == nil || len(persistence.Transactions(older)) < whole {
			gaps++
		}
		if err := os.WriteFile(path, older, 0o600); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "90000.mem"), newer, 0o600)
	}))
	return gaps
}
