package persistence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/dgraph-io/badger/v4"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Restore makes a data directory of a backup. All checksums are verified before anything is
// written. The new directory is a node alone, of a new identity, whose epochs are
// beyond all that the old cluster may have reached. key is Options.EncryptionKey of the new directory, whatever the old one had.
func Restore(ctx context.Context, dataDirectory, backupDir string, key []byte) error {
	_, err := RestoreFrom(ctx, dataDirectory, BackupFolder{Dir: backupDir}, key)
	return err
}

// RestoreFrom is Restore for a backup at any place. It reads the backup twice.
func RestoreFrom(ctx context.Context, dataDirectory string, from BackupFiles, key []byte) (BackupInfo, error) {
	m, err := readBackupManifest(ctx, from)
	if err == nil {
		err = verifyBackup(ctx, from, m)
	}
	if err == nil {
		err = restore(ctx, dataDirectory, from, m, key)
	}
	return m.BackupInfo, err
}

// InspectBackup reads the manifest of a backup. The error is NotFound or Corrupt if the backup is
// incomplete, and has another kind if that is unknown.
func InspectBackup(ctx context.Context, from BackupFiles) (BackupInfo, error) {
	m, err := readBackupManifest(ctx, from)
	return m.BackupInfo, err
}

func restore(ctx context.Context, dataDirectory string, from BackupFiles, m backupManifest, key []byte) error {
	const op = "store.restore"
	if err := emptyDir(op, dataDirectory); err != nil {
		return err
	}
	o, err := Options{Dir: dataDirectory, Shards: len(m.Shards), EncryptionKey: key}.withDefaults()
	if err != nil {
		return err
	}
	free, err := diskFree(dataDirectory)
	if err != nil {
		return backupFault(op, dataDirectory, err)
	}
	if need := uint64(m.Bytes)*writeTimes + 4*uint64(o.MemTableBytes); free < need {
		return fault.New(fault.NoSpace, op, dataDirectory, "%s free, but %s needed", mib(free), mib(need)).WithRemedy("restore to a larger disk")
	}
	d := &dataDir{path: dataDirectory}
	if err := d.takeLock(); err != nil {
		return err
	}
	defer d.close()
	if err := restoreRows(ctx, d.store(), o, m, from); err != nil {
		return backupFault(op, dataDirectory, err)
	}
	if err := WriteAccess(dataDirectory, m.Access); err != nil {
		return err
	}
	return d.create(o, false) // last: without it the directory is refused
}

func readBackupManifest(ctx context.Context, from BackupFiles) (m backupManifest, err error) {
	const op = "store.restore"
	path := locationOf(from, BackupManifest)
	var b []byte
	err = readFile(ctx, from, BackupManifest, func(r io.Reader) (err error) {
		b, err = io.ReadAll(io.LimitReader(r, manifestBytesMax))
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return m, fault.New(fault.NotFound, op, path, "%w", err).
			WithRemedy("the folder is not a backup, or the backup was not completed; autoglm backups FOLDER lists those in a folder")
	}
	if err != nil {
		return m, err
	}
	if err := readJSON(b, &m); err != nil {
		return m, fault.New(fault.Corrupt, op, path, "%w", err).WithRemedy("use another backup")
	}
	if m.Format != backupFormat || len(m.Shards) == 0 || len(m.Shards) > shardsMax {
		return m, fault.New(fault.Invalid, op, path, "the backup has format %d with %d shards; this program reads format %d",
			m.Format, len(m.Shards), backupFormat)
	}
	for _, x := range m.Shards {
		m.Bytes += x.Bytes
	}
	return m, nil
}

// verifyBackup compares every stream with the manifest.
func verifyBackup(ctx context.Context, from BackupFiles, m backupManifest) error {
	const op = "store.restore"
	for shard, want := range m.Shards {
		err := readFile(ctx, from, want.File, func(r io.Reader) error {
			got, err := readStream(r, ctx.Done(), func(_, _ []byte) error { return nil })
			if err == nil && (got != want.streamInfo || got.Shard != shard) {
				err = fmt.Errorf("the stream is different from the one in %s", BackupManifest)
			}
			return err
		})
		switch path := locationOf(from, want.File); {
		case err == nil:
		case ctx.Err() != nil:
			return fault.New(fault.Timeout, op, path, "%w", err)
		case fault.KindOf(err) == fault.Unavailable:
			return err
		default:
			return fault.New(fault.Corrupt, op, path, "%w", err).WithRemedy("use another backup")
		}
	}
	return nil
}

// readFile passes a file of a backup to read. If the file cannot be read, the error is Unavailable.
func readFile(ctx context.Context, from BackupFiles, name string, read func(io.Reader) error) error {
	f, err := from.Open(ctx, name)
	if err == nil {
		defer f.Close()
		in := &failureReader{r: f}
		if err = read(in); in.err == nil {
			return err
		}
		err = in.err
	}
	if errors.Is(err, fs.ErrNotExist) || fault.KindOf(err) == fault.Unavailable {
		return err
	}
	return fault.New(fault.Unavailable, "store.restore", locationOf(from, name), "%w", err)
}

// restoreRows loads the streams into a new database.
func restoreRows(ctx context.Context, dir string, o Options, m backupManifest, from BackupFiles) (err error) {
	db, err := badger.OpenManaged(badgerOptions(dir, o))
	if err != nil {
		return err
	}
	c, b := newCommitter(db, 1), trimBuilders(db)
	defer func() {
		c.close()
		b.close()
		err = errors.Join(err, db.Close())
	}()
	for shard, x := range m.Shards {
		var info streamInfo
		err := readFile(ctx, from, x.File, func(r io.Reader) (err error) {
			info, err = load(c, r, dataPrefix(nil, shard, 1), ctx.Done())
			return err
		})
		if err != nil {
			return err
		}
		var b batch
		b.set(metaKey(shard), meta{generation: 1, epoch: info.Epoch + epochLeap}.encode()) // applied 0: a new log
		if err := c.commit(&b); err != nil {
			return err
		}
	}
	return nil
}
