package parquetfile

import (
	"bytes"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestSchemasOfPandasAndArrowGetTheNewColumn(t *testing.T) {
	r, err := openBytes(sample(t, "pandas"))
	require.NoError(t, err)
	rows, err := readRows(r, 10)
	require.NoError(t, err)
	require.Equal(t, [][]string{
		{"x", "PT1S", "1969-12", "1969-Q4", "1", "2020-01-01T00:00:00+09:00"},
		{"y", "P1DT3H46M40S", "1970-01", "1970-Q1", "2", "2020-01-02T00:00:00+09:00"},
	}, rows)
	out := requireRoundTrip(t, r, rows).table.first // The zone and the durations need the Arrow schema.
	require.Contains(t, string(out.keyValue("pandas")), `"index_columns": ["when"]`)
	require.Contains(t, string(out.keyValue("pandas")), `"field_name":"answer"`)
	require.True(t, withArrowSchema(out.keyValue(arrowKey), func(_, schema arrowTable) {
		require.Equal(t, "answer", string(schema.tables(schemaFields, 10)[6].text(fieldName)))
		require.Equal(t, out.keyValue("pandas"), schema.tables(schemaMetadata, 10)[0].text(arrowPairValue))
	}))
}

func TestOutputThatEndsInsideARowGroupKeepsTheCategories(t *testing.T) {
	for _, hidden := range []string{arrowKey, "categorical"} { // Each of the two schemas is enough.
		r, err := openBytes(bytes.ReplaceAll(sample(t, "pandas"), []byte(hidden), bytes.Repeat([]byte("x"), len(hidden))))
		require.NoError(t, err)
		rows, err := readRows(r, 1)
		require.NoError(t, err)
		group, err := (&groupCursor{table: requireRoundTrip(t, r, rows).table}).next()
		require.NoError(t, err)
		columns := group.chunks
		require.True(t, columns[0].metadata.get(columnDictionaryOffset).present())
		require.False(t, columns[1].metadata.get(columnDictionaryOffset).present(), "the values of other rows are not copied")
	}
}

func TestJSONSchemasGetTheNewColumns(t *testing.T) {
	e := &edit{rows: 2, sourceRows: 16, changes: []change{{name: "a"}, {name: "n", typ: partitionInteger}}}
	const pandasColumns = `"columns": [{"name":"a","field_name":"a","pandas_type":"unicode","numpy_type":"object","metadata":null}, ` +
		`{"name":"n","field_name":"n","pandas_type":"int64","numpy_type":"int64","metadata":null}]`
	for _, c := range []struct{ key, stored, want string }{
		{"org.apache.spark.sql.parquet.row.metadata", `{"type":"struct","fields":[{"name":"a","type":"date"},{"name":"b"}]}`,
			`{"type":"struct","fields":[{"name":"a","type":"string","nullable":true,"metadata":{}}, {"name":"b"}, ` +
				`{"name":"n","type":"long","nullable":true,"metadata":{}}]}`},
		{"parquet.avro.schema", `{"fields":[]}`,
			`{"fields":[{"name":"a","type":["null","string"],"default":null}, {"name":"n","type":["null","long"],"default":null}]}`},
		{"huggingface", `{"info": {"features": {"z": 1, "a": 2 }}}`,
			`{"info": {"features": {"z": 1, "a": {"dtype":"string","_type":"Value"},"n":{"dtype":"int64","_type":"Value"}}}}`},
		{"pandas", `{"index_columns": [{"kind": "range", "start": 10, "stop": 90, "step": 5}], "columns": [{"name": "a"}]}`,
			`{"index_columns": [{"kind": "range", "start": 10, "stop": 20, "step": 5}], ` + pandasColumns + `}`},
		{"pandas", `{"index_columns": [{"kind": "range", "start": 10, "stop": 15, "step": 1}]}`,
			`{"index_columns": [{"kind": "range", "start": 10, "stop": 15, "step": 1}]}`},
		{"pandas", `{"column_indexes": [{"pandas_type": "int64"}], "columns": []}`,
			`{"column_indexes": [{"pandas_type": "unicode","numpy_type":"object","metadata":null}], ` + pandasColumns + `}`},
		{"pandas", `{"column_indexes": [{"pandas_type": "mixed-integer"}]}`, `{"column_indexes": [{"pandas_type": "mixed-integer"}]}`},
		{"pandas", `{"columns": [`, `{"columns": [`},
		{geoKey, `{"columns":{"g":{"encoding":"WKB"}}}`, `{"columns":{"g":{"encoding":"WKB"}}}`},
		{geoKey, `{"columns":{"a":{"encoding":"WKB"}}}`, ""},
	} {
		require.Equal(t, c.want, string(jsonEditors[c.key](e, []byte(c.stored))), c.key)
	}
	require.Nil(t, (&edit{changes: []change{{name: "two words"}}}).avro([]byte(`{"fields":[]}`)))
	require.Contains(t, string(e.pandas([]byte(`{"column_indexes":[{},{}],"columns":[]}`))), `"name":"(\"a\", '')"`)
}

func TestNumericLabelsOfPandasChangeOnlyForANewColumnAndWithANote(t *testing.T) {
	const stored = `{"column_indexes": [{"pandas_type": "int64"}]}`
	f := oneValue(typeInt32, le(4, 1))
	f.footer = record{{fileKeyValues, listOf(record{{pairKey, text(pandasKey)}, {pairValue, text(stored)}}.encode())}}
	for added, columns := range [][]Column{{{Name: "v"}}, {{Name: "v", Keep: true}, {Name: "answer"}}} {
		var all notes
		r, err := Open(bytes.NewReader(f.bytes()), int64(len(f.bytes())), "t", testLimits, all.add)
		require.NoError(t, err)
		var out bytes.Buffer
		require.NoError(t, NewWriter(&out, r, columns, "").Close())
		require.Len(t, all, added)
		require.Equal(t, added == 0, bytes.Contains(out.Bytes(), []byte(stored)))
	}
}

func TestMetadataOfOnePartIsMadeValidForAllParts(t *testing.T) {
	geo := `{"columns":{"g":{"bbox":[1,1,2,2],"encoding":"WKB","geometry_types":["Point"]}}}`
	require.JSONEq(t, `{"columns":{"g":{"encoding":"WKB","geometry_types":[]}}}`, string((&edit{merged: true}).geo([]byte(geo))))

	part := sample(t, "pandas")
	for want, files := range map[byte]map[string][]byte{8: {"1.parquet": part}, 32: {"1.parquet": part, "2.parquet": part}} {
		r, err := OpenFolder(folderOf(t, files), testLimits, new(notes).add)
		require.NoError(t, err)
		rows, err := readRows(r, 10)
		require.NoError(t, err)
		var bits byte
		withArrowSchema(requireRoundTrip(t, r, rows).table.first.keyValue(arrowKey), func(_, schema arrowTable) {
			kind := schema.tables(schemaFields, 10)[0]
			dictionary := kind.follow(kind.slot(fieldDictionary))
			bits = dictionary.follow(dictionary.slot(dictionaryIndexType)).number(integerBits, 0)
		})
		require.Equal(t, want, bits)
		require.NoError(t, r.Close())
	}
}

func TestPagesBeyondTheMemoryGoToATemporaryFile(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	w := NewWriter(&out, nil, []Column{{Name: "a"}, {Name: "b"}}, dir)
	w.spool.memoryMax, w.columns[0].writer.pageBytes, w.columns[1].writer.pageBytes = 300, 50, 80
	var want [][]string
	for i := range 500 {
		want = append(want, []string{strconv.Itoa(i), strings.Repeat("x", i%3)})
		require.NoError(t, w.Write(Row{Cells: want[i]}))
	}
	require.NotNil(t, w.spool.file)
	require.NoError(t, w.Close())
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
	got, err := readBytes(out.Bytes())
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// failingIO fails at one of its reads and writes.
type failingIO struct {
	io.ReaderAt
	callsLeft int
}

var errStorage = fault.New(fault.Unavailable, "storage", "", "the storage is away")

func (f *failingIO) call() error {
	if f.callsLeft--; f.callsLeft == -1 {
		return errStorage
	}
	return nil
}

func (f *failingIO) ReadAt(b []byte, at int64) (int, error) {
	if err := f.call(); err != nil {
		return 0, err
	}
	return f.ReaderAt.ReadAt(b, at)
}

func (f *failingIO) Write(b []byte) (int, error) { return len(b), f.call() }

func TestEachFailedReadOrWriteIsReportedAsItIs(t *testing.T) {
	b := sample(t, "duckdb")
	for _, limit := range []int{2, 100} {
		for n := 0; ; n++ {
			storage := &failingIO{bytes.NewReader(b), n}
			var rows [][]string
			r, err := Open(storage, int64(len(b)), "t", testLimits, new(notes).add)
			if err == nil {
				rows, err = readRows(r, limit)
			}
			if err == nil {
				err = withAnswers(storage, r, rows)
			}
			if storage.callsLeft >= 0 {
				require.NoError(t, err)
				break
			}
			require.Same(t, errStorage, err, "call %d", n)
		}
	}
}
