package batch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

func TestColumnsOfEarlierVersions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.csv")
	require.NoError(t, os.WriteFile(path, []byte(",a,a\n1,2,3\n"), 0o600))
	source, err := tablefile.Open(path, tablefile.Options{})
	require.NoError(t, err)
	defer source.Close()
	stored := []string{"", "a", "a"}
	require.True(t, adoptColumns(stored, source))
	require.Equal(t, []string{"column_1", "a", "a_2"}, stored)
	require.False(t, adoptColumns([]string{"1", "2", "3"}, source), "another row was the header")
}
