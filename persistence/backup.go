package persistence

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A backup has one stream for each shard, and a manifest that is written last.
const (
	backupFormat = 1

	// epochLeap is what a restore adds to the epochs: owners of the cluster that the backup
	// was taken of, and those it had since, never meet an epoch they know.
	epochLeap = 1 << 20

	backupLook = 4 << 20 // bytes written between two looks at the disk

	manifestBytesMax = 1 << 20 // shardsMax streams need a quarter of it
)

// BackupInfo describes a complete backup. Backups of older versions have only Created and Bytes.
type BackupInfo struct {
	Created    time.Time `json:"created"`
	Consistent bool      `json:"consistent,omitempty"` // all shards are of one moment
	Cluster    string    `json:"cluster,omitempty"`    // the id; empty for a single node
	Access     Access    `json:"access,omitempty"`
	Bytes      int64     `json:"-"` // of all streams
}

type backupManifest struct {
	Format int `json:"format"`
	BackupInfo
	Shards []backupStream `json:"shards"`
}

type backupStream struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	streamInfo
}

// Backup is part of Store.
func (s *store) Backup(ctx context.Context, dir string) error {
	folder := BackupFolder{Dir: dir, KeepFree: s.opts.DiskReserve / 2}
	if err := folder.Make(); err != nil {
		return err
	}
	_, err := s.backupReplicas(ctx, folder)
	return err
}

// backupReplicas copies the replicas of this node without the help of other nodes.
func (s *store) backupReplicas(ctx context.Context, to BackupFiles) (BackupInfo, error) {
	const op = "store.backup"
	shards := make([]int, s.dir.Shards)
	for shard := range shards {
		shards[shard] = shard
		if s.hosted(shard) == 0 {
			return BackupInfo{}, fault.New(fault.Unavailable, op, to.String(), "this node has no replica of shard %d", shard).
				WithRemedy("use a node that has a replica of every shard, or wait until all nodes run and have the same version")
		}
	}
	if err := verifyLive(s.badger, ctx.Done()); err != nil {
		return BackupInfo{}, err
	}
	pins, err := s.pinReplicas(shards)
	defer unpin(pins)
	if err != nil {
		return BackupInfo{}, backupFault(op, to.String(), err)
	}
	return s.writeBackup(ctx, to, s.opts.Network == nil, func(shard int, w io.Writer) (streamInfo, error) {
		return writeStream(w, shard, pins[shard].view, pins[shard].meta, ctx.Done())
	})
}

// pinReplicas pins the replicas of this node. A single node has applied every write that it has
// acknowledged, so a pause of new writes makes the result consistent. That pause needs no limit:
// it waits only for one commit of the local store. In a cluster, a local pause would not help.
func (s *store) pinReplicas(shards []int) (map[int]*pinned, error) {
	if s.opts.Network == nil {
		s.pinning.Lock()
		defer s.pinning.Unlock()
		defer s.gate.pause(0).end() // not nil: without a Network, only this function pauses
	}
	return s.pinShards(shards, func(int) error { return nil })
}

// writeBackup stores the stream of each shard, then the manifest.
func (s *store) writeBackup(ctx context.Context, to BackupFiles, consistent bool, stream streamWriter) (BackupInfo, error) {
	const op = "store.backup"
	access, err := ReadAccess(s.dir.path)
	if err != nil {
		return BackupInfo{}, err
	}
	m := backupManifest{Format: backupFormat}
	m.BackupInfo = BackupInfo{Created: s.opts.Now().UTC(), Consistent: consistent, Cluster: s.dir.Cluster, Access: access}
	for shard := range s.dir.Shards {
		x := backupStream{File: streamName(shard)}
		err := to.Create(ctx, x.File, func(w io.Writer) (err error) {
			out := &countingWriter{w: w}
			x.streamInfo, err = stream(shard, out)
			x.Bytes = out.n
			return err
		})
		if ctx.Err() != nil {
			err = &fault.Error{Op: op, Key: to.String(), Kind: fault.Timeout, Err: ctx.Err()}
		}
		if err != nil {
			return BackupInfo{}, backupFault(op, to.String(), err)
		}
		m.Shards, m.Bytes = append(m.Shards, x), m.Bytes+x.Bytes
	}
	text, err := encodeJSON(m)
	if err == nil {
		err = to.Create(ctx, BackupManifest, func(w io.Writer) error {
			_, err := w.Write(text)
			return err
		})
	}
	return m.BackupInfo, backupFault(op, to.String(), err)
}

// streamWriter writes the stream of a shard.
type streamWriter func(shard int, w io.Writer) (streamInfo, error)

func backupFault(op, dir string, err error) error {
	if err == nil || fault.KindOf(err) != fault.Unknown {
		return err
	}
	kind := fault.Unavailable
	if errors.Is(err, syscall.ENOSPC) {
		kind = fault.NoSpace
	}
	return (&fault.Error{Op: op, Key: dir, Kind: kind, Err: err}).WithRemedy("the backup is incomplete: delete the folder and try again")
}

// emptyDir makes dir, for this user alone, or accepts an empty one.
func emptyDir(op, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return backupFault(op, dir, err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return backupFault(op, dir, err)
	}
	if len(entries) > 0 {
		return fault.New(fault.Conflict, op, dir, "the folder is not empty").WithRemedy("use a new folder; existing files are not overwritten")
	}
	return nil
}

// create writes a new file, which only this user may read, and syncs it and its folder.
func create(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(f, 256<<10)
	if err = write(out); err == nil {
		err = out.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// careful counts what it writes and stops before it fills the disk, which may be the one of
// the data directory.
type careful struct {
	w     io.Writer
	dir   string
	keep  uint64
	n     int64
	until int64 // bytes at which to look again
}

func (c *careful) Write(b []byte) (int, error) {
	if c.n >= c.until {
		c.until = c.n + backupLook
		free, err := diskFree(c.dir)
		if err != nil {
			return 0, err
		}
		if free < c.keep+backupLook {
			return 0, fault.New(fault.NoSpace, "store.backup", c.dir, "%s free, but %s must remain free", mib(free), mib(c.keep)).
				WithRemedy("back up to another disk, and delete this incomplete folder")
		}
	}
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// summedJSON is a JSON value with a checksum of its compact form.
type summedJSON struct {
	Value json.RawMessage `json:"value"`
	Sum   string          `json:"crc32c"`
}

func writeJSON(path string, v any) error {
	b, err := encodeJSON(v)
	if err != nil {
		return err
	}
	return ReplaceSecretFile(path, b)
}

func encodeJSON(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err == nil {
		b, err = json.MarshalIndent(summedJSON{Value: b, Sum: jsonSum(b)}, "", "  ")
	}
	return append(b, '\n'), err
}

func readJSON(b []byte, v any) error {
	var s summedJSON
	if json.Unmarshal(b, &s) != nil || s.Sum != jsonSum(s.Value) {
		return errors.New("has a wrong checksum")
	}
	return json.Unmarshal(s.Value, v)
}
