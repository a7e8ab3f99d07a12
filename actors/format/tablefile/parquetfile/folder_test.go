package parquetfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func folderOf(t *testing.T, files map[string][]byte) string {
	dir := t.TempDir()
	for name, b := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	return dir
}

// partOf returns a file with one row, in which the column with the i-th name has the value n + i.
func partOf(n int64, names ...string) []byte {
	f := testFile{top: len(names), rows: 1}
	for i, name := range names {
		f.fields = append(f.fields, leafOf(name, required, typeInt32))
		f.chunks = append(f.chunks, oneValue(typeInt32, le(4, n+int64(i))).chunks...)
	}
	return f.bytes()
}

func TestFolderOfParts(t *testing.T) {
	var all notes
	withoutRows := testFile{fields: []record{leafOf("a", optional, typeInt32, annotated(logicalNull))}}
	r, err := OpenFolder(folderOf(t, map[string][]byte{
		"year=9/zip=007/part-2.parquet":              partOf(10, "a", "b"),
		"year=9/zip=007/part-10.parquet":             partOf(20, "b", "a"),
		"year=10/zip=a%2Fb/a=1/000000_0":             partOf(30, "a", "b"),
		"year=" + hiveNull + "/zip=1/part-0.parquet": partOf(40, "a", "b"),
		"_temporary/0/part-0.parquet":                partOf(50, "a", "b"),
		"year=9/zip=007/.part-2.parquet.crc":         {1},
		"_SUCCESS":                                   nil,
		"0.parquet":                                  withoutRows.bytes(),
		"_metadata":                                  partOf(60, "a", "b"),
		"README.md":                                  []byte("Reviews"),
	}), testLimits, all.add)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b", "year", "zip"}, r.Columns())
	rows, err := readRows(r, 10)
	require.NoError(t, err)
	require.Equal(t, [][]string{{"10", "11", "9", "007"}, {"21", "20", "9", "007"}, {"30", "31", "10", "a/b"}, {"40", "41", "", "1"}}, rows)
	require.Len(t, all, 1)
	require.Contains(t, all[0], "README.md")
	leaves := requireRoundTrip(t, r, rows).table.first.schema.leaves
	require.Equal(t, []int{typeInt64, typeByteArray}, []int{leaves[2].physical, leaves[3].physical})
	require.NoError(t, r.CheckWritable())
	require.Greater(t, r.table.groupBytes, 3*int64(len(r.table.first.footer.get(fileGroups).raw)))
	r.table.groupBytes += footerMax
	require.ErrorContains(t, r.CheckWritable(), "the limit is 128 MiB")
	require.NoError(t, r.Close())
}

func TestFoldersThatAreRefused(t *testing.T) {
	v, int16Part := partOf(1, "v"), oneValue(typeInt32, le(4, 1), converted(16)).bytes()
	integer := func(bits byte) []byte {
		width, signed := field{1, value{kindByte, []byte{bits}}}, field{2, value{kind: kindTrue}}
		return oneValue(typeInt32, le(4, 1), annotated(logicalInteger, width, signed)).bytes()
	}
	withoutArrow := bytes.ReplaceAll(sample(t, "pandas"), []byte(arrowKey), []byte("OTHER:schema"))
	for want, files := range map[string]map[string][]byte{
		"a folder without Parquet files":             {"_SUCCESS": nil, "a.csv": []byte("a,b")},
		"Delta Lake":                                 {"1.parquet": v, "_delta_log/0.json": nil},
		`2.parquet: lacks the column "v"`:            {"1.parquet": v, "2.parquet": partOf(1, "w")},
		`2.parquet: has the column "w"`:              {"1.parquet": v, "2.parquet": partOf(1, "v", "w")},
		`"v" has another type`:                       {"1.parquet": v, "2.parquet": oneValue(typeInt32, le(4, 1), converted(6)).bytes()},
		"2.parquet: the Parquet file is damaged":     {"1.parquet": v, "2.parquet": v[:9]},
		`3.parquet: the column "v" has another type`: {"1.parquet": v, "2.parquet": integer(32), "3.parquet": integer(8)},
		`4.parquet: the column "v" has another type`: {"1.parquet": integer(16), "2.parquet": int16Part, "4.parquet": integer(8)},
		`"took" has another type or unit`:            {"1.parquet": sample(t, "pandas"), "2.parquet": withoutArrow},
		`is partitioned by ["k"]`:                    {"k=1/1.parquet": v, "out.parquet": v},
	} {
		_, err := OpenFolder(folderOf(t, files), testLimits, new(notes).add)
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err))
		require.NotEmpty(t, fault.RemedyOf(err))
	}
}
