package persistence

import (
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

const (
	tableSumsName  = "verified"
	tableSumsEvery = 15 * time.Second
)

// tableSums are the hashes of table files whose blocks were all verified, by table number. A table never changes. So a start
// only hashes such a file, and does not decrypt or decompress it. A table with a missing or different hash is verified completely.
type tableSums map[uint64]uint64

// readTableSums returns no sums if their file in the data directory is missing or damaged.
func readTableSums(dir string) (sums tableSums) {
	if b, err := os.ReadFile(filepath.Join(dir, tableSumsName)); err != nil || json.Unmarshal(b, &sums) != nil {
		return nil
	}
	return sums
}

// tableSumsWriter keeps the file of tableSums up to date while the store is open.
type tableSumsWriter struct {
	dir     string // the data directory
	options badger.Options
	before  map[uint64]badger.TableManifest // the tables at the last update
}

// update verifies the tables that have no sum and that existed at the last update. Most younger ones are compacted soon.
func (s *tableSumsWriter) update(stop <-chan struct{}) error {
	tables, err := readManifest(s.options.Dir, s.options)
	if err != nil {
		return err
	}
	c, err := openCiphers(s.options.Dir, s.options.EncryptionKey)
	if err != nil {
		return err
	}
	defer c.close()
	stored, sums := readTableSums(s.dir), tableSums{}
	for id, coded := range tables {
		if sum, ok := stored[id]; ok {
			sums[id] = sum
		} else if _, old := s.before[id]; old && !stopped(stop) {
			// After an error, the table was deleted meanwhile, or verifyLive and the next start report it.
			if found, err := verifyTable(table.NewFilename(id, s.options.Dir), coded, c, 0); err == nil {
				sums[id] = found.sum
			}
		}
	}
	if s.before = tables; maps.Equal(sums, stored) {
		return nil
	}
	b, err := json.Marshal(sums)
	if err != nil {
		return err
	}
	return ReplaceFile(filepath.Join(s.dir, tableSumsName), b)
}

// run calls update regularly until stop is closed.
func (s *tableSumsWriter) run(stop <-chan struct{}, log *slog.Logger) {
	every := time.NewTicker(tableSumsEvery)
	defer every.Stop()
	for {
		select {
		case <-every.C:
			if err := s.update(stop); err != nil {
				log.Debug("hashes of tables were not saved: the next start takes longer", "err", err)
			}
		case <-stop:
			return
		}
	}
}
