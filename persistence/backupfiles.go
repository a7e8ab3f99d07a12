package persistence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// BackupFiles is the place of one backup: a folder, or a prefix in an object store.
type BackupFiles interface {
	// Create stores a new file with the bytes that write produces, and makes it durable.
	Create(ctx context.Context, name string, write func(io.Writer) error) error
	// Open reads a file. The error for a missing file is fs.ErrNotExist.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// String returns the location for messages. It contains no secret.
	String() string
}

// BackupManifest is the name of the file that is written last. A backup without it is incomplete.
const BackupManifest = "backup.json"

// BackupFileNames returns the names of all files that a backup can leave. The manifest is first,
// so that a deletion which is interrupted leaves nothing that looks complete.
func BackupFileNames(shards int) []string {
	names := []string{BackupManifest}
	for shard := range shards {
		names = append(names, streamName(shard))
	}
	return names
}

func streamName(shard int) string { return fmt.Sprintf("shard-%04d.stream", shard) }

// BackupFolder is BackupFiles in a folder of this machine. Only this user can read its files.
type BackupFolder struct {
	Dir      string
	KeepFree uint64 // bytes of the disk that Create does not use
}

// Make creates the folder, or accepts an empty one.
func (f BackupFolder) Make() error { return emptyDir("store.backup", f.Dir) }

// Create is part of BackupFiles.
func (f BackupFolder) Create(_ context.Context, name string, write func(io.Writer) error) error {
	return create(filepath.Join(f.Dir, name), func(w io.Writer) error { return write(&careful{w: w, dir: f.Dir, keep: f.KeepFree}) })
}

// Open is part of BackupFiles.
func (f BackupFolder) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(f.Dir, name))
}

func (f BackupFolder) String() string { return f.Dir }

// locationOf names a file of a backup in a message.
func locationOf(files BackupFiles, name string) string {
	path, _, _ := strings.Cut(files.String(), "?")
	return path + "/" + name
}

// countingWriter counts the bytes that pass.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// failureReader remembers why its reader failed. readStream reports every failure as damage, which
// is wrong for a lost connection or a full disk.
type failureReader struct {
	r   io.Reader
	err error
}

func (f *failureReader) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

// cause returns the failure of the reader if there was one, and otherwise err.
func (f *failureReader) cause(err error) error {
	if f.err != nil {
		return f.err
	}
	return err
}
