package dest

import (
	"context"
	"database/sql"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// busyWithin is how long SQLite waits for a reader or writer that holds the file.
const busyWithin = "10000" // ms

// timeText sorts as time does, and is what SQLite's own functions read.
const timeText = "2006-01-02T15:04:05.000000Z"

// sqlite inserts each batch in one transaction. A row that is there stays as it is.
type sqlite struct {
	db    *sql.DB
	path  string
	file  os.FileInfo // of the file that is open
	table table
}

func (p Policy) openSQLite(ctx context.Context, t *sink.Target, d *sink.Definition) (sinkactor.Destination, error) {
	path, err := p.follow(t.Path)
	if err != nil {
		return nil, err
	}
	mode, _ := p.modes()
	made, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, mode) // SQLite would let everybody read it; the files beside it get its mode
	if err == nil {
		err = made.Close()
	}
	if err != nil {
		return nil, refusedByFiles(path, err)
	}
	q := url.Values{"_pragma": {"busy_timeout(" + busyWithin + ")", "journal_mode(WAL)", "synchronous(FULL)"}, "_txlock": {"immediate"}}
	db, err := sql.Open("sqlite", (&url.URL{Scheme: "file", Path: path, RawQuery: q.Encode()}).String())
	if err != nil {
		return nil, unavailable(path, err)
	}
	db.SetMaxOpenConns(1)
	if _, err := db.ExecContext(ctx, createTable(quoted(d.Table), func(c *column) string { return c.sqlite })); err != nil {
		return nil, errFirst(refusedByFiles(path, err), db.Close())
	}
	file, err := os.Stat(path)
	if err != nil {
		return nil, errFirst(unavailable(path, err), db.Close())
	}
	return &sqlite{db: db, path: path, file: file, table: p.newTable(d.Name, d.Table)}, nil
}

func (*sqlite) typeOf(c *column) string {
	typ, _, _ := strings.Cut(c.sqlite, " ")
	return typ
}

func (s *sqlite) describe(ctx context.Context) (map[string]string, error) {
	const query = `SELECT lower(name), iif("notnull" OR hidden OR dflt_value IS NOT NULL, '', type) FROM pragma_table_xinfo(?)`
	rows, err := s.db.QueryContext(ctx, query, strings.Trim(s.table.name, `"`))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return scanTypes(rows)
}

func (s *sqlite) alter(ctx context.Context, statement string) error {
	_, err := s.db.ExecContext(ctx, statement)
	return err
}

func (s *sqlite) insert() string {
	return s.table.insert("VALUES (?" + strings.Repeat(", ?", len(s.table.written)-1) + ")")
}

// follow resolves the links of a path and checks again where it leads: SQLite opens by name, and files beside it.
func (p Policy) follow(path string) (string, error) {
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return "", fault.New(fault.Unavailable, "sink.open", path, "%w", err).WithRemedy("create the folder first, on all nodes")
	}
	real := filepath.Join(dir, filepath.Base(path))
	if to, err := filepath.EvalSymlinks(real); err == nil {
		real = to
	}
	led := p
	led.AllowedDirs = nil
	for _, d := range p.AllowedDirs {
		if to, err := filepath.EvalSymlinks(d); err == nil {
			led.AllowedDirs = append(led.AllowedDirs, to)
		}
	}
	_, _, err = led.place(real)
	return real, err
}

// Write inserts the rows that are not there.
func (s *sqlite) Write(ctx context.Context, _ string, batch []sinkactor.Item) error {
	if now, err := os.Stat(s.path); err != nil || !os.SameFile(now, s.file) {
		return fault.New(fault.Unavailable, "sink.write", s.path, "the file was moved or deleted while it was open; it will be opened again")
	}
	s.table.update(ctx, s)
	if err := s.write(ctx, batch); err != nil {
		return refusedByFiles(s.path, err)
	}
	return nil
}

// try commits a change that leaves nothing, and looks whether the table has the columns.
func (s *sqlite) try(ctx context.Context) error {
	const name = "autoglm_try"
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return refusedByFiles(s.path, err)
	}
	defer func() { _ = tx.Rollback() }() // after a commit it does nothing
	stmt, err := tx.PrepareContext(ctx, s.insert())
	if err == nil {
		err = stmt.Close()
	}
	for _, change := range []string{"CREATE TABLE " + name + " (x)", "DROP TABLE " + name} {
		if err == nil {
			_, err = tx.ExecContext(ctx, change)
		}
	}
	if err == nil {
		err = tx.Commit()
	}
	if err != nil {
		return refusedByFiles(s.path, err)
	}
	return nil
}

func (s *sqlite) write(ctx context.Context, batch []sinkactor.Item) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // after a commit it does nothing
	stmt, err := tx.PrepareContext(ctx, s.insert())
	if err != nil {
		return err
	}
	defer stmt.Close()
	args := make([]any, len(s.table.written))
	for i := range batch {
		for n, c := range s.table.written {
			args[n] = c.value(&batch[i].Row)
			if at, ok := args[n].(time.Time); ok {
				args[n] = at.Format(timeText)
			}
		}
		if _, err := stmt.ExecContext(ctx, args...); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// Close closes the file.
func (s *sqlite) Close() error { return s.db.Close() }
