package tablerun

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

func TestATableThatWasEditedMeanwhileIsNotWritten(t *testing.T) {
	dir := t.TempDir()
	store, err := OpenStore(filepath.Join(dir, "answers.db"))
	require.NoError(t, err)
	defer store.Close()
	j := &Job{Path: filepath.Join(dir, "in.csv"), Store: store}
	j.Asks = []columns.Ask{{Question: "{a}", Columns: []tablefile.Added{{Name: "q"}}}}
	k, _, err := j.key(j.Spec(0, "x"))
	require.NoError(t, err)
	require.NoError(t, store.clear())
	require.NoError(t, store.keep(k, "answer"))
	write := func(table string) error {
		require.NoError(t, os.WriteFile(j.Path, []byte(table), 0o600))
		return j.Write(io.Discard, tablefile.CSV, []string{"a", "b"}, columns.Notes{}, tablefile.WriterOptions{})
	}
	require.NoError(t, write("a,b\nx,1\n"))
	for _, table := range []string{"a,b,c\nx,1,2\n", "b,a\n1,x\n", "a\nx\n", "a,b\nx,1\ny,2\n"} {
		require.ErrorContains(t, write(table), "was changed", table)
	}
}
