package persistence

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/ristretto/v2/z"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Before Badger opens its files they are verified here, because Badger repairs in silence:
// it goes on without a table whose checksum is wrong, deletes tables that a cut
// MANIFEST no longer names, and cuts a memtable log at the first bad byte even when
// newer logs follow.
//
//	tables named by MANIFEST        memtable logs, oldest first
//	every block's checksum    ─►    n+1 … m │ m+1 … k │ k+1 …
//	newest transaction: n           what follows a missing number is set aside
//
// The committer numbers transactions without a gap. So what remains is all
// that was written up to some transaction. Should that not be the newest one,
// the Raft log fills in the rest, or verifylog.go finds that it can not.
const remedyCorrupt = "stop the node, keep the data directory for inspection, and restore a backup into a new one"

func corrupt(path string, format string, args ...any) error {
	return fault.New(fault.Corrupt, "store.verify", path, format, args...).WithRemedy(remedyCorrupt)
}

// verifyStore checks the files of a Badger directory that was used before. lost are logs that Badger must not read: they
// follow a gap, or are empty.
func verifyStore(dir string, o Options, c *ciphers, known tableSums) (lost []string, err error) {
	newest, err := verifyTables(dir, o, c, known)
	if err != nil {
		return nil, err
	}
	logs, err := memLogs(dir)
	if err != nil {
		return nil, err
	}
	for i, path := range logs {
		first, last, err := readMemLog(path, c)
		if err != nil {
			return nil, err
		}
		if first > newest+1 {
			o.Logger.Warn("the newest transactions of the store were not on disk: they are applied again from the Raft log", "missing", newest+1, "to", first-1, "file", path)
			return append(lost, logs[i:]...), nil
		}
		if first == 0 && empty(path) { // Badger refuses a log that has not even a header
			lost = append(lost, path)
		}
		newest = max(newest, last)
	}
	return lost, nil
}

// empty tells whether a file has no bytes: its name reached the disk, and its size did not.
func empty(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Size() == 0
}

// memLogs returns the logs of memtables in a folder, oldest first.
func memLogs(dir string) ([]string, error) {
	logs, err := filepath.Glob(filepath.Join(dir, "*.mem"))
	if err != nil {
		return nil, dirFault(dir, err)
	}
	slices.SortFunc(logs, func(a, b string) int { return fileNumber(a) - fileNumber(b) })
	return logs, nil
}

func fileNumber(path string) int {
	n, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))
	return n
}

// verifyTables reads every table that MANIFEST names and returns the newest
// transaction in them. A table is mapped only while it is read.
func verifyTables(dir string, o Options, c *ciphers, known tableSums) (newest uint64, err error) {
	tables, err := readManifest(dir, badgerOptions(dir, o))
	if err != nil {
		return 0, err
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	work := make(chan uint64)
	var errs []error
	for range 2 {
		wg.Go(func() {
			for id := range work {
				found, err := verifyTable(table.NewFilename(id, dir), tables[id], c, known[id])
				mu.Lock()
				newest = max(newest, found.newest)
				errs = append(errs, err)
				mu.Unlock()
			}
		})
	}
	for id := range tables {
		work <- id
	}
	close(work)
	wg.Wait()
	return newest, errors.Join(errs...)
}

// verifyLive reads the tables of an open database once more: bits also flip
// while a node runs, and an iterator of Badger ends at a bad block without a word.
// Tables that are compacted away meanwhile do not count.
func verifyLive(db *badger.DB, stop <-chan struct{}) error {
	dir, coded := db.Opts().Dir, badger.TableManifest{Compression: db.Opts().Compression}
	live := db.Tables()
	var c *ciphers
	var keys map[uint64]badger.TableManifest // where there are any: of live and of younger tables
	if key := db.Opts().EncryptionKey; len(key) > 0 {
		var err error
		if keys, err = readManifest(dir, db.Opts()); err != nil {
			return err
		}
		if c, err = openCiphers(dir, key); err != nil {
			return err
		}
		defer c.close()
	}
	for _, t := range live {
		if stopped(stop) {
			return nil
		}
		path := table.NewFilename(t.ID, dir)
		coded.KeyID = keys[t.ID].KeyID
		_, err := verifyTable(path, coded, c, 0)
		if err != nil && slices.ContainsFunc(db.Tables(), func(now badger.TableInfo) bool { return now.ID == t.ID }) {
			return err
		}
	}
	return nil
}

// guard names the file in whatever goes wrong in f, a panic too. That includes a read of a mapped file that Badger has truncated.
func guard(path string, f func() error) error {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	err := recovered(f)
	var known *fault.Error
	if err == nil || errors.As(err, &known) && known.Key == path {
		return err
	}
	return corrupt(path, "%w", err)
}

const memLogHeader = 20 // bytes

// verified describes a table without damage.
type verified struct {
	newest uint64 // transaction
	sum    uint64 // hash of its file
}

// verifyTable checks a table. known is its entry in tableSums, or 0.
func verifyTable(path string, coded badger.TableManifest, c *ciphers, known uint64) (found verified, err error) {
	err = guard(path, func() (err error) { found, err = walkTable(path, coded, c, known); return err })
	return found, err
}

// walkTable walks all entries of an unknown file, which checks the index and every block on the way.
func walkTable(path string, coded badger.TableManifest, c *ciphers, known uint64) (found verified, err error) {
	f, err := z.OpenMmapFile(path, os.O_RDONLY, 0)
	if err != nil {
		return found, err
	}
	defer f.Close(-1) // unmaps; DecrRef on the table would delete the file
	if len(f.Data) == 0 {
		return found, errors.New("the file is empty")
	}
	o := table.Options{ReadOnly: true, ChkMode: options.OnBlockRead, BlockSize: 4 << 10, Compression: coded.Compression}
	if o.DataKey, err = c.of(coded.KeyID); err != nil {
		return found, err
	}
	if o.DataKey != nil {
		o.IndexCache = c.index
	}
	t, err := table.OpenTable(f, o)
	if err != nil {
		return found, err
	}
	if found = (verified{newest: t.MaxVersion(), sum: xxhash.Sum64(f.Data)}); found.sum == known {
		return found, nil
	}
	it := t.NewIterator(table.NOCACHE)
	defer it.Close()
	n := uint32(0)
	for it.Rewind(); it.Valid(); it.Next() {
		n++
	}
	if n != t.KeyCount() { // the iterator ends at a bad block without a word
		return found, errors.New("a block has a wrong checksum")
	}
	return found, nil
}

// readMemLog returns the first and last whole transaction of a memtable's log. It
// ends where Badger's own replay would.
//
//	header 20 │ entries: meta 1, user meta 1, varints: key, value, expiry │ key │ value │ crc32c 4
//
// A key ends in its transaction's number; an entry marked so closes the transaction. Key and value may be encrypted: cipher.go.
func readMemLog(path string, c *ciphers) (first, last uint64, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, 0, corrupt(path, "%w", err)
	}
	const closes = 1 << 7
	if len(b) < memLogHeader {
		return 0, 0, nil
	}
	secret, err := c.memLog(b)
	if err != nil {
		return 0, 0, corrupt(path, "%w", err)
	}
	for r := (reader{b: b[memLogHeader:]}); ; {
		start := r.b
		meta := r.byte()
		r.byte()
		klen, vlen := r.uvarint(), r.uvarint()
		r.uvarint()
		key := r.take(klen)
		value := r.take(vlen)
		size := len(start) - len(r.b)
		sum := r.take(4)
		if r.bad || klen < 8 || binary.BigEndian.Uint32(sum) != crc32.Checksum(start[:size], castagnoli) {
			return first, last, nil
		}
		if meta&closes == 0 {
			continue
		}
		kv, err := secret.clear(start[size-len(key)-len(value):size], len(b)-len(start))
		if err != nil {
			return 0, 0, corrupt(path, "%w", err)
		}
		n, err := strconv.ParseUint(string(kv[len(key):]), 10, 64)
		if err != nil {
			return first, last, nil
		}
		switch {
		case first == 0:
			first = n
		case n != last+1:
			return 0, 0, corrupt(path, "transaction %d follows %d", n, last)
		}
		last = n
	}
}
