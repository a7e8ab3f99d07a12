package parquetfile

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpoolLeavesNothingReadableOnDisk(t *testing.T) {
	s := spool{dir: t.TempDir()}
	for _, text := range []string{"a confidential answer", "another confidential answer"} {
		at, err := s.add(nil, []byte(text))
		require.NoError(t, err)
		b := make([]byte, at.size)
		_, err = s.file.ReadAt(b, at.offset)
		require.NoError(t, err)
		require.NotContains(t, string(b), "confidential")
		require.NoError(t, s.read(b[3:], at.offset+3))
		require.Equal(t, text[3:], string(b[3:]))
	}
	names, err := os.ReadDir(s.dir)
	require.NoError(t, err)
	require.Empty(t, names)
	require.NoError(t, s.close())
}
