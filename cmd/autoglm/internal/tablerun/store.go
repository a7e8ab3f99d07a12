package tablerun

import (
	"crypto/sha256"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"

	_ "modernc.org/sqlite" // the driver

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// key stands for a question to a model: its hash.
type key [16]byte

func keyOf(question []byte) key {
	sum := sha256.Sum256(question)
	return key(sum[:16])
}

// Store keeps answers by their questions, in a file that several runs may use at once.
type Store struct {
	db      *sql.DB
	in      transaction
	pending int // writes in it
}

// transaction is which one is open.
type transaction int

const (
	none transaction = iota
	own              // of this run's temporary tables: it keeps nobody waiting
	all              // of the answers: other runs wait for its end
)

// commitEvery is how many writes are one transaction.
const commitEvery = 5000

// StorePath is where answers are kept unless another file is named.
func StorePath() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}
	return filepath.Join(dir, "autoglm", "answers.db")
}

// OpenStore opens the file, and makes it when it is missing.
func OpenStore(path string) (*Store, error) {
	cannot := func(err error) error {
		return fault.New(fault.Unavailable, "table.answers", path, "cannot be used: %w", err).WithRemedy("name another file for the answers: --answers FILE")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, cannot(err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600) // answers are as confidential as the table
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return nil, cannot(err)
	}
	db, err := sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_pragma=synchronous(normal)&_pragma=cache_size(-65536)")
	if err != nil {
		return nil, cannot(err)
	}
	db.SetMaxOpenConns(1) // temporary tables belong to a connection
	s := &Store{db: db}
	for _, q := range []string{
		"CREATE TABLE IF NOT EXISTS answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID",
		"CREATE TABLE IF NOT EXISTS jobs (job TEXT PRIMARY KEY, file TEXT NOT NULL) WITHOUT ROWID",
		"CREATE TEMP TABLE asked (key BLOB PRIMARY KEY) WITHOUT ROWID",
		"CREATE TEMP TABLE failed (key BLOB PRIMARY KEY, reason TEXT NOT NULL) WITHOUT ROWID",
		"CREATE TEMP TABLE warned (key BLOB PRIMARY KEY, answer TEXT NOT NULL, warning TEXT NOT NULL) WITHOUT ROWID",
	} {
		if _, err := db.Exec(q); err != nil {
			return nil, cannot(errors.Join(err, db.Close()))
		}
	}
	return s, nil
}

// Close ends it. What was not committed is lost.
func (s *Store) Close() error {
	return errors.Join(s.commit(), s.db.Close())
}

func (s *Store) commit() error {
	if s.in == none {
		return nil
	}
	s.in, s.pending = none, 0
	_, err := s.db.Exec("COMMIT")
	return err
}

// exec writes in a transaction, by hand: there is one connection, and the lock must be taken at the start, as a transaction that read before cannot get it
// once another run has written.
func (s *Store) exec(in transaction, query string, args ...any) (changed bool, err error) {
	if s.in < in {
		if err = s.commit(); err == nil {
			_, err = s.db.Exec(map[transaction]string{own: "BEGIN", all: "BEGIN IMMEDIATE"}[in])
		}
		if err != nil {
			return false, err
		}
		s.in = in
	}
	res, err := s.db.Exec(query, args...)
	if err != nil {
		return false, err
	}
	n, err := res.RowsAffected()
	if s.pending++; err == nil && s.pending >= commitEvery {
		err = s.commit()
	}
	return n > 0, err
}

func (s *Store) text(query string, args ...any) (text string, ok bool, err error) {
	err = s.db.QueryRow(query, args...).Scan(&text)
	if errors.Is(err, sql.ErrNoRows) {
		return "", false, nil
	}
	return text, err == nil, err
}

// answer returns what was answered to a question. Earlier versions also kept empty answers.
func (s *Store) answer(k key) (text string, ok bool, err error) {
	text, _, err = s.text("SELECT answer FROM answers WHERE key = ?", k[:])
	return text, strings.TrimSpace(text) != "", err
}

func (s *Store) keep(k key, answer string) error {
	_, err := s.exec(all, "INSERT INTO answers VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET answer = excluded.answer", k[:], answer)
	return err
}

// ask notes a question of this run, and tells whether it is new.
func (s *Store) ask(k key) (bool, error) {
	return s.exec(own, "INSERT INTO asked VALUES (?) ON CONFLICT DO NOTHING", k[:])
}

// fail notes why a question of this run has no answer.
func (s *Store) fail(k key, reason string) error {
	_, err := s.exec(own, "INSERT INTO failed VALUES (?, ?) ON CONFLICT DO NOTHING", k[:], reason)
	return err
}

func (s *Store) failure(k key) (reason string, ok bool, err error) {
	return s.text("SELECT reason FROM failed WHERE key = ?", k[:])
}

// warn keeps an answer with a warning for this run only. The next run asks again, because the user
// may have removed the cause.
func (s *Store) warn(k key, answer, warning string) error {
	_, err := s.exec(own, "INSERT INTO warned VALUES (?, ?, ?) ON CONFLICT DO NOTHING", k[:], answer, warning)
	return err
}

// warned returns what warn has kept; the warning is empty if there is nothing.
func (s *Store) warned(k key) (answer, warning string, err error) {
	err = s.db.QueryRow("SELECT answer, warning FROM warned WHERE key = ?", k[:]).Scan(&answer, &warning)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return answer, warning, err
}

// clear forgets the questions and failures of this run, but not its answers.
func (s *Store) clear() error {
	for _, q := range []string{"DELETE FROM asked", "DELETE FROM failed"} {
		if _, err := s.exec(own, q); err != nil {
			return err
		}
	}
	return s.commit()
}

// begin notes which file has the questions of a job, until end.
func (s *Store) begin(job, file string) error {
	if _, err := s.exec(all, "INSERT INTO jobs VALUES (?, ?) ON CONFLICT (job) DO UPDATE SET file = excluded.file", job, file); err != nil {
		return err
	}
	return s.commit()
}

// begun returns the file of a job that has not ended, "" where there is none.
func (s *Store) begun(job string) (file string, err error) {
	file, _, err = s.text("SELECT file FROM jobs WHERE job = ?", job)
	return file, err
}

func (s *Store) end(job string) error {
	if _, err := s.exec(all, "DELETE FROM jobs WHERE job = ?", job); err != nil {
		return err
	}
	return s.commit()
}
