package batch

import (
	"context"
	"database/sql"
	"errors"
	"os"

	_ "modernc.org/sqlite" // the driver
)

// seen remembers the lines of questions by their hashes: in memory as long as they are few, beyond that in a temporary database.
type seen struct {
	dir  string
	max  int
	few  map[[16]byte]uint64
	path string // of the database
	db   *sql.DB
	add  *sql.Stmt
	find *sql.Stmt
}

func newSeen(dir string, max int) *seen {
	return &seen{dir: dir, max: max, few: map[[16]byte]uint64{}}
}

// number returns the line of a question: next, if it is new.
func (s *seen) number(key [16]byte, next uint64) (line uint64, known bool, err error) {
	if line, known = s.few[key]; known {
		return line, true, nil
	}
	if len(s.few) < s.max {
		s.few[key] = next
		return next, false, nil
	}
	if s.db == nil {
		if err := s.open(); err != nil {
			return 0, false, noSpace(s.dir, err)
		}
	}
	res, err := s.add.Exec(key[:], int64(next))
	if err != nil {
		return 0, false, noSpace(s.dir, err)
	}
	if n, err := res.RowsAffected(); n > 0 || err != nil {
		return next, false, err
	}
	var n int64
	if err := s.find.QueryRow(key[:]).Scan(&n); err != nil {
		return 0, false, noSpace(s.dir, err)
	}
	return uint64(n), true, nil
}

func (s *seen) open() error {
	f, err := os.CreateTemp(s.dir, "questions-*.db")
	if err != nil {
		return err
	}
	s.path = f.Name()
	if err := f.Close(); err != nil {
		return err
	}
	if s.db, err = sql.Open("sqlite", "file:"+s.path+"?_pragma=journal_mode(off)&_pragma=synchronous(off)&_pragma=locking_mode(exclusive)&_pragma=cache_size(-32768)"); err != nil {
		return err
	}
	s.db.SetMaxOpenConns(1) // one transaction, which is never committed
	for _, q := range []string{"CREATE TABLE seen (key BLOB PRIMARY KEY, line INTEGER NOT NULL) WITHOUT ROWID", "BEGIN"} {
		if _, err := s.db.ExecContext(context.Background(), q); err != nil {
			return err
		}
	}
	if s.add, err = s.db.Prepare("INSERT INTO seen VALUES (?, ?) ON CONFLICT DO NOTHING"); err != nil {
		return err
	}
	s.find, err = s.db.Prepare("SELECT line FROM seen WHERE key = ?")
	return err
}

func (s *seen) close() {
	if s.db != nil {
		_ = errors.Join(s.db.Close(), os.Remove(s.path)) // a temporary file: the directory is emptied at the next start
	}
}
