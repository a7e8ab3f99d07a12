package dest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// asNobody runs f without root's right to write everywhere.
func asNobody(_ *testing.T, f func()) {
	if os.Getuid() != 0 {
		f()
		return
	}
	const nobody = 65534
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // for good: the thread ends with this goroutine
		_, _, _ = syscall.RawSyscall(syscall.SYS_SETFSUID, nobody, 0, 0)
		f()
	}()
	<-done
}

// TestTry: what cannot be written to is found out when a sink is created, with its cause and what to do; nothing is left of the test.
func TestTry(t *testing.T) {
	base := t.TempDir()
	mine, open := filepath.Join(base, "mine"), filepath.Join(base, "open")
	for _, dir := range []string{mine, open} {
		require.NoError(t, os.Mkdir(dir, 0o755))
	}
	require.NoError(t, errors.Join(os.Chmod(filepath.Dir(base), 0o755), os.Chmod(base, 0o755), os.Chmod(mine, 0o555), os.Chmod(open, 0o777)))
	require.NoError(t, os.WriteFile(filepath.Join(open, "text"), []byte("this is a text and not a database at all"), 0o666))
	require.NoError(t, os.Chmod(filepath.Join(open, "text"), 0o666))
	p := Policy{AllowedDirs: []string{base}}
	for _, c := range []struct{ url, cause, remedy string }{
		{"file://" + open, "", ""},
		{"file://" + open + "/new/deep", "", ""},
		{"sqlite://" + open + "/r.db", "", ""},
		{"file://" + mine, "permission denied", "give the user that runs autoglm write access"},
		{"file://" + mine + "/new", "permission denied", "give the user that runs autoglm write access"},
		{"sqlite://" + mine + "/r.db", "open", "give the user that runs autoglm write access"},
		{"file://" + open + "/text/new", "", "move the file with this name"},
		{"sqlite://" + open + "/none/r.db", "no such file", "create the folder first"},
		{"sqlite://" + open + "/text", "not a database", "use another file"},
	} {
		asNobody(t, func() {
			d := sink.Definition{Name: "s", URL: c.url}
			if err := d.Validate(); err != nil {
				t.Error(err)
				return
			}
			err := p.Try(t.Context(), &d)
			if c.remedy == "" {
				if err != nil {
					t.Errorf("%s: %v", c.url, err)
				}
				return
			}
			if fault.KindOf(err) != fault.Refused {
				t.Errorf("%s: %v", c.url, err)
				return
			}
			for part, of := range map[string]string{c.cause: err.Error(), c.remedy: fault.RemedyOf(err)} {
				if !strings.Contains(of, part) {
					t.Errorf("%s: %q is not in %q", c.url, part, of)
				}
			}
		})
	}
	var left []string
	require.NoError(t, filepath.WalkDir(open, func(_ string, e fs.DirEntry, err error) error {
		if !e.IsDir() {
			left = append(left, e.Name())
		}
		return err
	}))
	require.Equal(t, []string{"r.db", "text"}, left)
}

// TestTryLooksAtTheTable: one that has other columns would take no result.
func TestTryLooksAtTheTable(t *testing.T) {
	dir := t.TempDir()
	p := Policy{AllowedDirs: []string{dir}}
	d := sink.Definition{Name: "s", URL: "sqlite://" + dir + "/r.db"}
	require.NoError(t, d.Validate())
	require.NoError(t, p.Try(t.Context(), &d))
	out, err := p.openSQLite(t.Context(), &sink.Target{Path: dir + "/r.db"}, &d)
	require.NoError(t, err)
	_, err = out.(*sqlite).db.Exec("CREATE TABLE other (task_id TEXT PRIMARY KEY)")
	require.NoError(t, errors.Join(err, out.Close()))
	d.Table = "other"
	err = p.Try(t.Context(), &d)
	require.Equal(t, fault.Refused, fault.KindOf(err))
	require.Contains(t, fault.RemedyOf(err), "another table")
}

func TestRemediesOfFiles(t *testing.T) {
	for err, want := range map[error]string{syscall.EROFS: "ReadWritePaths", syscall.EACCES: "write access", syscall.EPERM: "write access", syscall.ENOSPC: "free space", syscall.EDQUOT: "quota", syscall.ENOTDIR: "file with this name",
		syscall.ENOENT: "create the folder"} {
		require.Contains(t, remedyFiles(&fs.PathError{Op: "open", Path: "x", Err: err}), want, "%v", err)
	}
	require.Empty(t, remedyFiles(errors.New("x")))
	for _, state := range []string{"28P01", "3D000", "42501", "42703", "25006", "53100", untranslatable} {
		require.NotEmpty(t, remedyPostgres(state), state)
	}
	require.Empty(t, remedyPostgres("57P01"))
}
