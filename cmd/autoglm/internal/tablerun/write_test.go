package tablerun

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// readJob returns a job that has read a table.
func readJob(t *testing.T, text string) *Job {
	j := &Job{Path: filepath.Join(t.TempDir(), "in"), Note: func(string) {},
		Table: &batch.Table{Questions: []batch.Question{{Column: "q", Question: "{a}"}}}}
	var err error
	j.Questions, err = j.Table.Parse()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(j.Path, []byte(text), 0o600))
	require.NoError(t, j.readCells())
	j.answers, err = newSpool()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, j.Close()) })
	return j
}

func TestATableThatWasEditedMeanwhileIsNotWritten(t *testing.T) {
	j := readJob(t, "a,b\nx,1\n")
	write := func(table string) error {
		require.NoError(t, os.WriteFile(j.Path, []byte(table), 0o600))
		return j.Write(io.Discard, tablefile.CSV, columns.Notes{}, tablefile.WriterOptions{})
	}
	require.NoError(t, write("a,b\nx,1\n"))
	for _, table := range []string{"a,b,c\nx,1,2\n", "b,a\n1,x\n", "a\nx\n", "a,b\nx,1\ny,2\n", "a,b\ny,1\n", "a,b\n"} {
		require.ErrorContains(t, write(table), "was changed", table)
	}
}

func TestTheServerReadsTheCellsAsTheyAre(t *testing.T) {
	texts := []string{"", " ", "a\r\nb\rc\n", `"x",;|` + "\t", `\u0041\`, "\x00\x1b$B\x7f", "\ufeff\ufffd\u2028\u0085", "北京😀",
		"```", "null", `{"0":1}`, "Ã©"}
	tables := []string{"{}\n{}\n" + `{"a":1.10,"":null}` + "\n" + `{"A":[1, 2]}`}
	var all strings.Builder
	for _, text := range texts {
		line, err := json.Marshal(map[string]string{"a": text, text: text})
		require.NoError(t, err)
		all.Write(append(line, '\n'))
		tables = append(tables, string(line))
	}
	read := func(path string) (rows [][]string) {
		source, err := tablefile.Open(path, tablefile.Options{})
		require.NoError(t, err)
		defer source.Close()
		for {
			row, err := source.Next()
			if err != nil {
				require.ErrorIs(t, err, io.EOF)
				return append(rows, source.Columns())
			}
			rows = append(rows, row.Cells)
		}
	}
	for _, table := range append(tables, all.String()) {
		j := readJob(t, table)
		r, err := j.cells.reader()
		require.NoError(t, err)
		uploaded, err := io.ReadAll(r)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(j.Path+".csv", uploaded, 0o600))
		require.Equal(t, read(j.Path), read(j.Path+".csv"), table)
	}
}
