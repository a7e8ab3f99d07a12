package parquetfile

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// FuzzFile checks that any file is either refused as the caller's fault, or read. What was read can
// be written with a new column, and the output has the same cells.
func FuzzFile(f *testing.F) {
	for _, c := range append(valueCases(), layoutCases()...) {
		f.Add(c.file.bytes())
	}
	for _, c := range refusals() {
		if c.kind == fault.Invalid && len(c.file) < 1000 { // The others are slow.
			f.Add(c.file)
		}
	}
	f.Add(sample(f, "pandas"))
	f.Add(sample(f, "duckdb"))
	type encodings struct {
		Delta  int64    `parquet:"a,delta"`
		Prefix string   `parquet:"b,delta"`
		Length *string  `parquet:"c"`
		Dict   []string `parquet:"d,dict"`
		Split  float32  `parquet:"e,split"`
		Bool   bool     `parquet:"f"`
	}
	for version := 1; version <= 2; version++ {
		var b bytes.Buffer
		rows := []encodings{{1, "ab", new("x"), []string{"p", "q"}, 0.5, true}, {-900, "ac", nil, nil, 2, false}, {Length: new("yz")}}
		require.NoError(f, parquet.Write(&b, rows, parquet.DataPageVersion(version)))
		f.Add(withoutChecksums(f, b.Bytes()))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var rows [][]string
		r, err := openBytes(b)
		if err == nil {
			rows, err = readRows(r, 20)
		}
		if err != nil {
			require.Contains(t, []fault.Kind{fault.Invalid, fault.TooLarge}, fault.KindOf(err), "%v", err)
			require.NotEmpty(t, fault.RemedyOf(err))
			return
		}
		for i, n := range r.table.fields() {
			for _, cells := range rows {
				if n.shape != shapeLeaf && cells[i] != "" {
					require.True(t, json.Valid([]byte(cells[i])), "%q", cells[i])
				}
			}
		}
		// Damage behind the rows that were read, or a stored schema that fits only in part, may
		// make the output differ.
		if len(rows) < 20 && r.table.first.keyValue(arrowKey) == nil && r.table.first.keyValue(geoKey) == nil {
			requireRoundTrip(t, r, rows)
			requireRoundTrip(t, r, rows[:len(rows)/2])
		} else if err := withAnswers(&bytes.Buffer{}, r, rows); err != nil {
			require.Contains(t, []fault.Kind{fault.Invalid, fault.TooLarge}, fault.KindOf(err), "%v", err)
		}
	})
}

// withoutChecksums rebuilds a file, so that the fuzzer's changes to pages reach the decoders.
func withoutChecksums(t testing.TB, b []byte) []byte {
	r, err := openBytes(b)
	require.NoError(t, err)
	g, err := r.groups.next()
	require.NoError(t, err)
	f := testFile{rows: g.rows, footer: record{{fileSchema, g.file.footer.get(fileSchema)}}}
	for i, leaf := range g.file.schema.leaves {
		c := testChunk{physical: leaf.physical, values: g.chunks[i].values}
		for pages := newPageReader(g.file, g.chunks[i], leaf); pages.left > 0; {
			p, err := pages.next()
			require.NoError(t, err)
			c.pages = append(append(c.pages, p.header.with(field{id: pageChecksum}).encode().raw...), b[p.body:pages.at]...)
		}
		f.chunks = append(f.chunks, c)
	}
	return f.bytes()
}
