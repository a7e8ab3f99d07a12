package tablerun

import (
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	_ "modernc.org/sqlite" // the driver

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Store is the file of the flag --answers. Several commands may use it at once, also those of
// earlier versions, which fill its table of answers.
type Store struct{ db *sql.DB }

// run is the job that a command waits for.
type run struct {
	file  string // id of the uploaded table
	key   string // idempotency key of the batch
	batch string // "" until the server has answered
}

// StorePath is the file of the Store unless another one is named.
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
	db, err := sql.Open("sqlite", "file:"+path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_pragma=synchronous(normal)")
	if err != nil {
		return nil, cannot(err)
	}
	db.SetMaxOpenConns(1)
	for _, q := range []string{
		"CREATE TABLE IF NOT EXISTS answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID",
		"CREATE TABLE IF NOT EXISTS runs (id TEXT PRIMARY KEY, file TEXT NOT NULL, key TEXT NOT NULL, batch TEXT NOT NULL)",
		"CREATE TABLE IF NOT EXISTS cache_name (id INTEGER PRIMARY KEY, name TEXT NOT NULL)",
	} {
		if _, err := db.Exec(q); err != nil {
			return nil, cannot(errors.Join(err, db.Close()))
		}
	}
	return &Store{db}, nil
}

// Close closes the file.
func (s *Store) Close() error { return s.db.Close() }

// CacheName returns the name of the part of the server's cache that belongs to this file. The name
// is random, so a new file has no answers.
func (s *Store) CacheName() (name string, err error) {
	if _, err = s.db.Exec("INSERT INTO cache_name VALUES (1, ?) ON CONFLICT DO NOTHING", randomName()); err == nil {
		err = s.db.QueryRow("SELECT name FROM cache_name").Scan(&name)
	}
	return name, err
}

func (s *Store) hasAnswers() (has bool, err error) {
	err = s.db.QueryRow("SELECT EXISTS (SELECT 1 FROM answers)").Scan(&has)
	return has, err
}

// answer returns an answer of an earlier version, or "". Those versions also kept empty answers.
func (s *Store) answer(key []byte) (text string, err error) {
	err = s.db.QueryRow("SELECT answer FROM answers WHERE key = ?", key).Scan(&text)
	if errors.Is(err, sql.ErrNoRows) || err == nil && strings.TrimSpace(text) == "" {
		return "", nil
	}
	return text, err
}

// begin records the job of a command until end.
func (s *Store) begin(id string, r run) error {
	_, err := s.db.Exec("INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?)", id, r.file, r.key, r.batch)
	return err
}

// begun returns the job of a command that has not ended, or the zero run.
func (s *Store) begun(id string) (r run, err error) {
	err = s.db.QueryRow("SELECT file, key, batch FROM runs WHERE id = ?", id).Scan(&r.file, &r.key, &r.batch)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return r, err
}

func (s *Store) end(id string) error {
	_, err := s.db.Exec("DELETE FROM runs WHERE id = ?", id)
	return err
}

// Token returns a random name for the command that parts describe. Equal commands get the same
// name until one of them calls end.
func (s *Store) Token(parts ...any) (token string, end func() error, err error) {
	id := digest(parts)
	err = s.db.QueryRow("INSERT INTO runs VALUES (?, '', ?, '') ON CONFLICT DO UPDATE SET key = key RETURNING key", id, randomName()).
		Scan(&token)
	return token, func() error { return s.end(id) }, err
}

func randomName() string { return strings.ToLower(rand.Text()) }

// digest returns a hash of values that have a JSON form.
func digest(parts []any) string {
	b, _ := json.Marshal(parts) // They are texts, and JSON that was read.
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}
