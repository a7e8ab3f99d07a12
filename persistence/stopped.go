package persistence

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble"
	"github.com/dgraph-io/badger/v4"
	"github.com/golang/snappy"
	"github.com/lni/dragonboat/v4/raftpb"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	copyPattern = "backup-copy-" // of the folder in the data directory that BackupStopped works in
	replayCount = 512            // entries that are applied together, and
	replayBytes = 4 << 20        // their bytes
	entryPlain  = 0              // first byte of an encoded entry that is not compressed,
	entrySnappy = 2              // and of one that is
)

// BackupStopped writes a backup of the data directory of a node that does not run, for when the other nodes are lost. It needs none of them, and does not change the
// directory. It applies all that this node's Raft log holds, also entries of which the node had not learned yet that most replicas have them: one of them may have been
// acknowledged. What the log does not hold is lost with the other nodes. o needs Dir, and EncryptionKey where the store is encrypted.
//
//	lock ─► verify ─► links to Badger's tables, copies of its other files ─► apply the log to that copy ─► streams
func BackupStopped(ctx context.Context, o Options, dir string) error {
	const op = "store.backup"
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	s := &store{opts: o, dir: &dataDir{path: o.Dir}}
	if err := s.dir.openStopped(); err != nil {
		return err
	}
	defer s.dir.close()
	if err := emptyDir(op, dir); err != nil {
		return err
	}
	log, lost, err := s.verify()
	if err != nil {
		return err
	}
	left, err := filepath.Glob(filepath.Join(o.Dir, copyPattern+"*")) // of a call that was killed
	for _, path := range left {
		err = errors.Join(err, os.RemoveAll(path))
	}
	tmp := ""
	if err == nil {
		tmp, err = os.MkdirTemp(o.Dir, copyPattern)
	}
	if err != nil {
		return backupFault(op, o.Dir, err)
	}
	defer os.RemoveAll(tmp)
	if err := linkStore(s.dir.store(), tmp, lost); err != nil {
		return backupFault(op, tmp, err)
	}
	return s.backupCopy(ctx, tmp, dir, log)
}

// openStopped locks a directory that exists and reads its identity. It changes nothing but the lock.
func (d *dataDir) openStopped() error {
	path := filepath.Join(d.path, metaName)
	b, err := os.ReadFile(path)
	if err != nil {
		return fault.New(fault.NotFound, "store.backup", path, "%w", err).WithRemedy("use the data directory of a node")
	}
	if err := d.takeLock(); err != nil {
		return err
	}
	if err = readJSON(b, &d.identity); err != nil {
		err = fault.New(fault.Corrupt, "store.backup", path, "%w", err).WithRemedy(remedyCorrupt)
	} else {
		err = d.check(path)
	}
	for shard := 0; err == nil && shard < d.Shards; shard++ {
		if !d.Complete || d.replica(shard) == 0 {
			err = fault.New(fault.Unavailable, "store.backup", d.path, "this node has no replica of shard %d", shard).
				WithRemedy("use the data directory of a node that has a replica of every shard")
		}
	}
	if err != nil {
		d.close()
	}
	return err
}

// linkStore makes a second Badger folder. Tables never change, so both have the same files; the others are copied, without those that were lost.
func linkStore(from, to string, lost []string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		source, target := filepath.Join(from, e.Name()), filepath.Join(to, e.Name())
		switch {
		case e.Name() == "LOCK" || !e.Type().IsRegular() || slices.Contains(lost, source):
		case strings.HasSuffix(e.Name(), ".sst") && os.Link(source, target) == nil:
		default:
			if err := copyFile(source, target); err != nil {
				return err
			}
		}
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// backupCopy applies the log to a copy of the store and writes the backup of that.
func (s *store) backupCopy(ctx context.Context, from, dir string, log map[int]logged) (err error) {
	db, err := badger.OpenManaged(badgerOptions(from, s.opts))
	if err != nil {
		return backupFault("store.backup", from, err)
	}
	c, b := newCommitter(db, 1), trimBuilders(db)
	defer func() {
		c.close()
		b.close()
		err = errors.Join(err, db.Close())
	}()
	marked, err := s.dir.readMarks()
	if err != nil {
		return err
	}
	machines := make([]*stateMachine, s.dir.Shards)
	for i := range machines {
		machines[i] = newStateMachine(i, c, max(replayCount, s.opts.Heads/s.dir.Shards), nil)
		if err := machines[i].load(); err != nil {
			return readFault(Key{Kind: "shard", ID: fmt.Sprint(i)}, err)
		}
		applied := machines[i].meta.applied
		if err := verifyTogether(s.dir.path, i, machines[i].meta, marked, log[i]); err != nil {
			return err
		}
		if applied < log[i].cut {
			return fault.New(fault.Unavailable, "store.backup", s.dir.path, "the node was stopped while it was copying shard %d from another node", i).
				WithRemedy("use the data directory of another node, or an older backup")
		}
	}
	if err := replay(ctx, s.dir.logDir(s.dir.Host), s.dir.logged, machines); err != nil {
		return err
	}
	v := c.view()
	defer v.close()
	folder := BackupFolder{Dir: dir, KeepFree: s.opts.DiskReserve / 2}
	_, err = s.writeBackup(ctx, folder, s.dir.Cluster == "", func(shard int, w io.Writer) (streamInfo, error) {
		meta, err := readMeta(v, shard)
		if err != nil {
			return streamInfo{}, err
		}
		return writeStream(w, shard, v, meta, ctx.Done())
	})
	return err
}

// replay applies the entries of the log that the machines have not applied.
func replay(ctx context.Context, dir string, replica func(shard int) uint64, machines []*stateMachine) error {
	db, err := pebble.Open(dir, &pebble.Options{ReadOnly: true, ErrorIfNotExists: true, Logger: quiet{}})
	if err != nil {
		return backupFault("store.backup", dir, err)
	}
	defer db.Close()
	for shard, m := range machines {
		last, closer, err := db.Get(logKey(logLast, shard, replica(shard)))
		if errors.Is(err, pebble.ErrNotFound) {
			continue // nothing was ever logged
		}
		if err != nil {
			return backupFault("store.backup", dir, err)
		}
		end := binary.BigEndian.Uint64(last) // verifyLog knows that it has 8 bytes
		_ = closer.Close()
		if err := replayShard(ctx, db, logKey(logEntry, shard, replica(shard)), end, m); err != nil {
			return err
		}
	}
	return nil
}

func logKey(kind uint16, shard int, replica uint64) []byte {
	b := binary.BigEndian.AppendUint16(make([]byte, 0, 28), kind)
	b = binary.BigEndian.AppendUint64(append(b, 0, 0), uint64(shard)+1)
	return binary.BigEndian.AppendUint64(b, replica)
}

func replayShard(ctx context.Context, db *pebble.DB, prefix []byte, end uint64, m *stateMachine) error {
	at := func(index uint64) []byte {
		return binary.BigEndian.AppendUint64(prefix[:len(prefix):len(prefix)], index)
	}
	it := db.NewIter(&pebble.IterOptions{LowerBound: at(m.meta.applied + 1), UpperBound: at(end + 1)})
	defer it.Close()
	var entries []sm.Entry
	size := 0
	apply := func() error {
		if len(entries) == 0 {
			return nil
		}
		_, err := m.Update(entries)
		entries, size = nil, 0
		return err
	}
	for it.First(); it.Valid(); it.Next() {
		var e raftpb.Entry
		if err := e.Unmarshal(it.Value()); err != nil {
			return damaged(m.shard, "an entry of the log")
		}
		cmd, err := payload(&e)
		if err != nil {
			return fault.New(fault.Corrupt, "store.backup", "", "shard %d: entry %d: %w", m.shard, e.Index, err)
		}
		if len(cmd) == 0 {
			continue
		}
		entries, size = append(entries, sm.Entry{Index: e.Index, Cmd: cmd}), size+len(cmd)
		if len(entries) < replayCount && size < replayBytes {
			continue
		}
		if err := errors.Join(apply(), ctx.Err()); err != nil {
			return err
		}
	}
	return errors.Join(it.Error(), apply())
}

// payload is the command that dragonboat gives to a state machine for an entry; nil for those that are its own.
func payload(e *raftpb.Entry) ([]byte, error) {
	switch {
	case e.Type == raftpb.ConfigChangeEntry || len(e.Cmd) == 0:
		return nil, nil
	case e.Type == raftpb.ApplicationEntry:
		return e.Cmd, nil
	case e.Type == raftpb.EncodedEntry && e.Cmd[0] == entryPlain:
		return e.Cmd[1:], nil
	case e.Type == raftpb.EncodedEntry && e.Cmd[0] == entrySnappy:
		return snappy.Decode(nil, e.Cmd[1:])
	}
	return nil, errors.New("its encoding is unknown to this program")
}
