package tablerun

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandsShareAStore(t *testing.T) {
	open := func(path string) (*Store, string) {
		s, err := OpenStore(path)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		name, err := s.CacheName()
		require.NoError(t, err)
		return s, name
	}
	path := filepath.Join(t.TempDir(), "sub", "answers.db")
	first, firstName := open(path)
	second, secondName := open(path)
	_, otherName := open(path + "2")
	require.Equal(t, firstName, secondName)
	require.NotEqual(t, firstName, otherName)

	want := run{"file", "key", "batch"}
	require.NoError(t, first.begin("id", want))
	got, err := second.begun("id")
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.NoError(t, second.end("id"))
	got, err = first.begun("id")
	require.NoError(t, err)
	require.Zero(t, got)
}
