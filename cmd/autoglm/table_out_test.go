package main

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATableKeepsItsFormatAndItsLinkWhenItIsReplaced(t *testing.T) {
	x := newTables(t)
	for name, c := range map[string]struct{ in, want string }{
		"lines.json": {`{"a":1}` + "\n" + `{"a":2}` + "\n", `{"a":1,"q":"1"}` + "\n" + `{"a":2,"q":"2"}` + "\n"},
		"tabs.txt":   {"a\tb\n1\t2\n", "a\tb\tq\n1\t2\t1\n"},
	} {
		in, link := x.file(name, c.in), filepath.Join(x.dir, "link-"+name)
		require.NoError(t, os.Symlink(in, link))
		x.must(link, "--ask", "q={a}", "--out", link)
		written, err := os.ReadFile(in)
		require.NoError(t, err)
		require.Equal(t, c.want, string(written))
	}
}

func TestAnOutputDoesNotReplaceAPipe(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(name, 0o600))
	reader, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	defer reader.Close()
	require.NoError(t, writeWhole(name, func(w io.Writer) error { _, err := io.WriteString(w, "a\n"); return err }))
	read, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.Equal(t, "a\n", string(read))
}

func TestAnOutputThatCannotBeSyncedReplacesNothing(t *testing.T) {
	name := filepath.Join(t.TempDir(), "only.csv")
	require.NoError(t, os.WriteFile(name, []byte("old"), 0o600))
	require.Error(t, writeWhole(name, func(w io.Writer) error { return w.(io.Closer).Close() })) // Sync fails on a closed file.
	kept, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, "old", string(kept))
}
