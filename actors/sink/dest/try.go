package dest

import (
	"context"
	"errors"
	"io/fs"
	"syscall"

	sqlitedriver "modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Try writes to a directory or an SQLite file, and leaves nothing there, so that a sink that cannot write is refused when it is created. A server
// is not asked: it may be down for now.
func (p Policy) Try(ctx context.Context, d *sink.Definition) error {
	t, err := sink.ParseURL(d.URL)
	if err != nil {
		return err
	}
	switch t.Scheme {
	case sink.File:
		err = (&dir{policy: p, path: t.Path, format: d.Format}).try(ctx)
	case sink.SQLite:
		var out sinkactor.Destination
		if out, err = p.openSQLite(ctx, t, d); err == nil {
			err = errFirst(out.(*sqlite).try(ctx), out.Close())
		}
	}
	if f, ok := errors.AsType[*fault.Error](err); ok && f.Kind == fault.Unavailable { // to try the same again would not help
		return fault.New(fault.Refused, "sink.create", t.Path, "this node cannot write to this path: %w", f.Err).WithRemedy("%s", f.Remedy)
	}
	return err
}

func refusedByFiles(path string, err error) *fault.Error {
	return unavailable(path, err).WithRemedy("%s", remedyFiles(err))
}

// remedyFiles says what to do about an error of the file system or of SQLite, "" where its message says enough.
func remedyFiles(err error) string {
	const permission = "give the user that runs autoglm write access to the folder and its content, on all nodes"
	switch {
	case errors.Is(err, syscall.EROFS):
		return "mount the file system with write access; for a systemd service, also add the folder to ReadWritePaths"
	case errors.Is(err, fs.ErrPermission):
		return permission
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "free space on its file system, or raise the quota"
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, fs.ErrExist):
		return "use another folder, or move the file with this name"
	case errors.Is(err, fs.ErrNotExist):
		return "create the folder first, on all nodes"
	}
	e, ok := errors.AsType[*sqlitedriver.Error](err)
	if !ok {
		return ""
	}
	switch e.Code() & 0xff { // the rest of an extended code tells more of the same
	case sqlite3.SQLITE_READONLY, sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_PERM:
		return permission + ": SQLite writes files beside the database"
	case sqlite3.SQLITE_FULL:
		return "free space on its file system"
	case sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CORRUPT:
		return "use another file: this one is not an SQLite database, or is damaged"
	case sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED:
		return "stop the program that has locked the database"
	case sqlite3.SQLITE_ERROR:
		return "the table has other columns or no primary key: create the sink with another table"
	}
	return ""
}
