package sinkactor_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/dest"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/cluster/testenv"
)

// pgServer is a PostgreSQL server of the test's own, in a folder of its own, with a password.
type pgServer struct {
	t    *testing.T
	bin  string
	dir  string
	port int
	url  string
	as   *syscall.SysProcAttr
}

// startPostgres starts one. Where PostgreSQL is not installed the test is left out, but not in CI.
func startPostgres(t *testing.T) *pgServer {
	s := &pgServer{t: t, bin: filepath.Dir(testenv.Installed(t, "/usr/lib/postgresql/*/bin/initdb", "postgresql"))}
	var err error
	s.dir, err = os.MkdirTemp("", "pg") // the path of a socket has at most 107 bytes
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(s.dir)) })
	password := filepath.Join(s.dir, "password")
	require.NoError(t, os.WriteFile(password, []byte(secretValue), 0o644))
	s.unprivileged()
	s.port = reserve(t).Port()
	s.run("initdb", "-D", s.data(), "-U", "writer", "--auth=scram-sha-256", "--pwfile="+password, "--no-sync", "--no-locale", "-E", "UTF8")
	s.url = fmt.Sprintf("postgres://writer@127.0.0.1:%d/postgres", s.port)
	s.start()
	t.Cleanup(s.stop)
	return s
}

// reserve keeps a port for a server that is stopped and started, until the test ends.
func reserve(t *testing.T) *ports.Reservation {
	r, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r
}

func (s *pgServer) data() string { return filepath.Join(s.dir, "data") }

// unprivileged makes root somebody else, for PostgreSQL does not run as root.
func (s *pgServer) unprivileged() {
	if os.Getuid() != 0 {
		return
	}
	u, err := user.Lookup("nobody")
	require.NoError(s.t, err)
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	require.NoError(s.t, err)
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	require.NoError(s.t, err)
	require.NoError(s.t, os.Chown(s.dir, int(uid), int(gid)))
	s.as = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

func (s *pgServer) run(name string, args ...string) {
	s.t.Helper()
	cmd := exec.Command(filepath.Join(s.bin, name), args...)
	cmd.SysProcAttr, cmd.Dir = s.as, s.dir
	log, err := os.CreateTemp(s.dir, name) // not a pipe: the server would hold it
	require.NoError(s.t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(log.Name())
		server, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		require.NoError(s.t, err, "%s\n%s", text, server)
	}
}

// start returns when it takes connections.
func (s *pgServer) start() {
	s.t.Helper()
	s.run("pg_ctl", "start", "-w", "-t", "120", "-D", s.data(), "-l", filepath.Join(s.dir, "log"),
		"-o", fmt.Sprintf("-p %d -k %s -c listen_addresses=127.0.0.1 -c shared_buffers=16MB", s.port, s.dir))
}

// create makes a database with an encoding, and url and connect lead there.
func (s *pgServer) create(name, encoding string) {
	s.t.Helper()
	c := s.connect()
	defer c.Close(context.Background())
	_, err := c.Exec(context.Background(), fmt.Sprintf("CREATE DATABASE %s ENCODING '%s' TEMPLATE template0", name, encoding))
	require.NoError(s.t, err)
	s.url = fmt.Sprintf("postgres://writer@127.0.0.1:%d/%s", s.port, name)
}

// stop is as if it had crashed.
func (s *pgServer) stop() { s.run("pg_ctl", "stop", "-m", "immediate", "-D", s.data()) }

func (s *pgServer) connect() *pgx.Conn {
	c, err := pgx.ParseConfig(s.url)
	require.NoError(s.t, err)
	c.Password, c.RuntimeParams["client_encoding"] = secretValue, "UTF8"
	conn, err := pgx.ConnectConfig(context.Background(), c)
	require.NoError(s.t, err)
	return conn
}

// TestEncodingsOfDatabases: a text is in a database as it is, and a character that the database cannot hold as JSON escapes it.
func TestEncodingsOfDatabases(t *testing.T) {
	s := startPostgres(t)
	const text = "Zürich £ ñ € 雪 🎿 日本 \x00 \xff \\"
	for encoding, want := range map[string]string{
		"UTF8":      "Zürich £ ñ € 雪 🎿 日本 \uFFFD \uFFFD \\",
		"SQL_ASCII": "Zürich £ ñ € 雪 🎿 日本 \uFFFD \uFFFD \\",
		"LATIN1":    `Zürich £ ñ \u20ac \u96ea \ud83c\udfbf \u65e5\u672c \ufffd \ufffd \`,
		"WIN1252":   `Zürich £ ñ € \u96ea \ud83c\udfbf \u65e5\u672c \ufffd \ufffd \`,
		"EUC_JP":    `Zürich \u00a3 ñ \u20ac 雪 \ud83c\udfbf 日本 \ufffd \ufffd \`,
	} {
		s.create("db_"+strings.ToLower(encoding), encoding)
		d := sink.Definition{Name: "s", URL: s.url, PasswordEnv: secretName}
		require.NoError(t, d.Validate())
		out, err := dest.Policy{Allow: []string{"127.0.0.1"}, Env: env}.Open(t.Context(), &d, "l")
		require.NoError(t, err)
		at := time.Unix(1_700_000_000, 0)
		for _, batch := range [][]string{{"plain"}, {"a", "雪", "雨"}, {"b", "風"}, {"雪", "c"}} { // the last one repeats a row
			items := make([]sinkactor.Item, len(batch))
			for i, id := range batch {
				items[i].Row = flat.Row{TaskID: id, State: "completed", Answer: text, Metadata: `{"k":"雪\""}`, CreatedAt: at, EndedAt: at}
			}
			require.NoError(t, out.Write(t.Context(), "o", items), encoding)
		}
		require.NoError(t, out.Close())

		c := s.connect()
		rows, err := c.Query(t.Context(), "SELECT answer, (metadata::json)::text FROM autoglm_results")
		require.NoError(t, err)
		type pair struct{ Answer, Metadata string }
		all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[pair])
		require.NoError(t, err)
		require.Len(t, all, 7, "%s: no two ids became one", encoding)
		for _, row := range all {
			require.Equal(t, want, row.Answer, encoding)
			var metadata map[string]string
			require.NoError(t, json.Unmarshal([]byte(row.Metadata), &metadata))
			require.Equal(t, map[string]string{"k": "雪\""}, metadata, encoding)
		}
		require.NoError(t, c.Close(t.Context()))
	}
}
