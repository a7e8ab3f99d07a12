package tablefile

import (
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"
)

// groupedParquet returns the path of a file with a row group for each value of its column "v".
func groupedParquet(t *testing.T, values ...string) string {
	t.Helper()
	type nested struct{ A, B int }
	type row struct {
		V string `parquet:"v"`
		N nested `parquet:"n"`
	}
	var b bytes.Buffer
	w := parquet.NewGenericWriter[row](&b, parquet.MaxRowsPerRowGroup(1))
	for _, v := range values {
		_, err := w.Write([]row{{V: v}})
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return write(t, "in.parquet", b.Bytes())
}

func lastCells(t *testing.T, path string) (cells []string) {
	t.Helper()
	columns, rows := readAll(t, path, Options{})
	for _, row := range rows {
		cells = append(cells, append(row, "", "")[len(columns)-1]) // A row of a workbook ends with its last value.
	}
	return cells
}

func TestTypesInParquet(t *testing.T) {
	for i, c := range []struct {
		typ    Type
		values []string
		want   parquet.Kind
		read   []string // nil: the values
	}{
		{Integer, []string{"-9223372036854775808", "", "3.0"}, parquet.Int64, []string{"-9223372036854775808", "", "3"}},
		{Number, []string{"1.5", "", "2"}, parquet.Double, nil},
		{Boolean, []string{"true", "", "false"}, parquet.Boolean, nil},
		{Date, []string{"1969-12-31", "", "2026-02-28"}, parquet.Int32, nil},
		{Integer, []string{"1", "", "9223372036854775808"}, parquet.ByteArray, nil},
		{Integer, []string{"007", "2"}, parquet.ByteArray, nil},
		{Integer, []string{"1", "2.5"}, parquet.ByteArray, nil},
		{Number, []string{"1.50", "9007199254740993"}, parquet.ByteArray, nil},
		{Number, []string{"1", "1E999"}, parquet.ByteArray, nil},
		{Boolean, []string{"TRUE", "MAYBE"}, parquet.ByteArray, nil},
		{Date, []string{"2026-02-28", "2026-02-30", ""}, parquet.ByteArray, nil},
	} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			out := rewrite(t, groupedParquet(t, c.values...), Parquet, Added{Name: "x", Type: c.typ}, WriterOptions{})
			if c.read == nil {
				c.read = c.values
			}
			require.Equal(t, c.read, lastCells(t, out))
			b, err := os.ReadFile(out)
			require.NoError(t, err)
			f, err := parquet.OpenFile(bytes.NewReader(b), int64(len(b)))
			require.NoError(t, err)
			require.Equal(t, c.want, f.Root().Column("x").Type().Kind())
			require.Len(t, f.RowGroups(), len(c.values))
		})
	}
}

func TestDatesInWorkbooksAndJSON(t *testing.T) {
	days, date := []string{"2026-02-28", "", "1900-02-28", "SOON"}, Added{Name: "x", Type: Date}
	in := groupedParquet(t, days...)
	created := rewrite(t, in, XLSX, date, WriterOptions{})
	require.Equal(t, days, lastCells(t, created))
	edited := rewrite(t, created, XLSX, Added{Name: "y", Type: Date}, WriterOptions{})
	require.Equal(t, days, lastCells(t, edited))
	for path, cell := range map[string]string{created: `<c r="C2" s="1"><v>46081</v>`, edited: `<c r="D2" s="2"><v>46081</v>`} {
		z, err := zip.OpenReader(path)
		require.NoError(t, err)
		sheet, err := fs.ReadFile(z, "xl/worksheets/sheet1.xml")
		require.NoError(t, errors.Join(err, z.Close()))
		require.Contains(t, string(sheet), cell)
	}

	b, err := os.ReadFile(rewrite(t, in, JSONL, date, WriterOptions{}))
	require.NoError(t, err)
	require.Regexp(t, `(?s)"x":"2026-02-28".*"x":null.*"x":"SOON"`, string(b))
}
