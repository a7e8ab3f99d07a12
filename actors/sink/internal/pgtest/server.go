package pgtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/cluster/testenv"
)

// Server is a PostgreSQL server of the test's own, in a folder of its own, with a password.
type Server struct {
	URL string // for the superuser "writer"

	t        *testing.T
	password string
	bin      string
	dir      string
	port     int
	as       *syscall.SysProcAttr
}

// New starts a server. Without PostgreSQL the test is skipped, or fails in CI.
func New(t *testing.T, password string) *Server {
	initdb := testenv.Installed(t, "/usr/lib/postgresql/*/bin/initdb", "postgresql")
	s := &Server{t: t, password: password, bin: filepath.Dir(initdb)}
	var err error
	s.dir, err = os.MkdirTemp("", "pg") // the path of a socket has at most 107 bytes
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(s.dir)) })
	file := filepath.Join(s.dir, "password")
	require.NoError(t, os.WriteFile(file, []byte(password), 0o644))
	s.unprivileged()
	reserved, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, reserved.Close()) })
	s.port = reserved.Port()
	s.run("initdb", "-D", s.data(), "-U", "writer", "--auth=scram-sha-256", "--pwfile="+file, "--no-sync", "--no-locale", "-E", "UTF8")
	s.URL = fmt.Sprintf("postgres://writer@127.0.0.1:%d/postgres", s.port)
	s.Start()
	t.Cleanup(s.Stop)
	return s
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

// unprivileged makes root somebody else, for PostgreSQL does not run as root.
func (s *Server) unprivileged() {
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

func (s *Server) run(name string, args ...string) {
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

// Start returns when it takes connections.
func (s *Server) Start() {
	s.t.Helper()
	s.run("pg_ctl", "start", "-w", "-t", "120", "-D", s.data(), "-l", filepath.Join(s.dir, "log"),
		"-o", fmt.Sprintf("-p %d -k %s -c listen_addresses=127.0.0.1 -c shared_buffers=16MB", s.port, s.dir))
}

// Create makes a database with an encoding, and URL and Connect lead there.
func (s *Server) Create(name, encoding string) {
	s.t.Helper()
	c := s.Connect()
	defer c.Close(context.Background())
	_, err := c.Exec(context.Background(), fmt.Sprintf("CREATE DATABASE %s ENCODING '%s' TEMPLATE template0", name, encoding))
	require.NoError(s.t, err)
	s.URL = fmt.Sprintf("postgres://writer@127.0.0.1:%d/%s", s.port, name)
}

// Stop is as if it had crashed.
func (s *Server) Stop() { s.run("pg_ctl", "stop", "-m", "immediate", "-D", s.data()) }

// Connect connects to URL.
func (s *Server) Connect() *pgx.Conn {
	c, err := pgx.ParseConfig(s.URL)
	require.NoError(s.t, err)
	c.Password, c.RuntimeParams["client_encoding"] = s.password, "UTF8"
	conn, err := pgx.ConnectConfig(context.Background(), c)
	require.NoError(s.t, err)
	return conn
}
