package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var testLimits = Limits{Columns: 200, RowBytes: 1 << 20, PagesBytes: 4 << 20}

// testFile describes a file with one row group, which may break the rules of the format.
type testFile struct {
	fields []record // depth first, without the root
	top    int      // children of the root; 0: one
	rows   int64
	chunks []testChunk
	footer record // replaces fields of the footer
}

type testChunk struct {
	physical, codec int
	values          int64
	pages           []byte
}

func (f testFile) bytes() []byte {
	out := []byte(magic)
	var elements, chunks list
	elements.push(groupOf("t", required, max(f.top, 1)).encode())
	for _, e := range f.fields {
		elements.push(e.encode())
	}
	for _, c := range f.chunks {
		metadata := record{
			{columnType, i32(c.physical)}, {columnCodec, i32(c.codec)}, {columnValues, i64(c.values)},
			{columnCompressedBytes, i64(int64(len(c.pages)))}, {columnDataOffset, i64(int64(len(out)))},
		}
		chunks.push(record{{chunkMetadata, metadata.encode()}}.encode())
		out = append(out, c.pages...)
	}
	group := record{{groupChunks, chunks.encode()}, {groupRows, i64(f.rows)}}.encode()
	footer := record{{fileVersion, i32(1)}, {fileSchema, elements.encode()}, {fileRows, i64(f.rows)}, {fileGroups, listOf(group)}}
	encoded := footer.with(f.footer...).encode().raw
	return append(binary.LittleEndian.AppendUint32(append(out, encoded...), uint32(len(encoded))), magic...)
}

func leafOf(name string, repetition, physical int, more ...field) record {
	return record{{elementType, i32(physical)}, {elementRepetition, i32(repetition)}, {elementName, text(name)}}.with(more...)
}

func groupOf(name string, repetition, children int, more ...field) record {
	return record{{elementRepetition, i32(repetition)}, {elementName, text(name)}, {elementChildren, i32(children)}}.with(more...)
}

func converted(n int) field { return field{elementConverted, i32(n)} }

func annotated(kind int, arguments ...field) field {
	return field{elementLogical, record{{kind, record(arguments).encode()}}.encode()}
}

// pageOf returns a plain data page. changes replace fields of its header.
func pageOf(values int, data []byte, changes ...field) []byte {
	details := record{
		{headerValues, i32(values)}, {headerEncoding, i32(encodingPlain)},
		{v1DefinitionEncoding, i32(encodingRLE)}, {v1RepetitionEncoding, i32(encodingRLE)},
	}
	header := record{
		{pageType, i32(dataPageV1)}, {pageBytes, i32(len(data))}, {pageCompressedBytes, i32(len(data))}, {pageV1, details.encode()},
	}
	return append(header.with(changes...).encode().raw, data...)
}

func levelsOf(levels ...int) []byte {
	var w levelWriter
	for _, level := range levels {
		w.add(level)
	}
	return w.moveTo(nil, 1)
}

// le returns numbers of a width in little-endian order.
func le(width int, numbers ...int64) (b []byte) {
	for _, n := range numbers {
		b = append(b, binary.LittleEndian.AppendUint64(nil, uint64(n))[:width]...)
	}
	return b
}

// oneValue returns a file with one required column "v" and one row.
func oneValue(physical int, v []byte, more ...field) testFile {
	switch physical {
	case typeByteArray:
		v = append(le(4, int64(len(v))), v...)
	case typeFixed:
		more = append(slices.Clone(more), field{elementTypeLength, i32(len(v))})
	}
	return testFile{
		fields: []record{leafOf("v", required, physical, more...)}, rows: 1,
		chunks: []testChunk{{physical: physical, values: 1, pages: pageOf(1, v)}},
	}
}

type notes []string

func (n *notes) add(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

func openBytes(b []byte) (*Reader, error) {
	return Open(bytes.NewReader(b), int64(len(b)), "t.parquet", testLimits, new(notes).add)
}

// readRows returns up to limit rows.
func readRows(r *Reader, limit int) (rows [][]string, err error) {
	for len(rows) < limit {
		row, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return rows, err
		}
		rows = append(rows, row.Cells)
	}
	return rows, nil
}

func readBytes(b []byte) ([][]string, error) {
	r, err := openBytes(b)
	if err != nil {
		return nil, err
	}
	return readRows(r, 1<<20)
}

// withAnswers writes rows of r with a new column "answer".
func withAnswers(w io.Writer, r *Reader, rows [][]string) error {
	var columns []Column
	for _, name := range r.Columns() {
		columns = append(columns, Column{Name: name, Keep: true})
	}
	out := NewWriter(w, r, append(columns, Column{Name: "answer"}), "")
	for _, cells := range rows {
		_ = out.Write(Row{Cells: append(slices.Clone(cells), "yes")}) // Close returns the error too.
	}
	return out.Close()
}

// requireRoundTrip adds a column to the given rows of r, and returns the output after reading it.
func requireRoundTrip(t testing.TB, r *Reader, rows [][]string) *Reader {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, withAnswers(&out, r, rows))
	limits := r.table.limits
	limits.Columns, limits.RowBytes, limits.PagesBytes = limits.Columns+1, limits.RowBytes+8, 1<<30
	again, err := Open(bytes.NewReader(out.Bytes()), int64(out.Len()), "out.parquet", limits, new(notes).add)
	require.NoError(t, err)
	got, err := readRows(again, len(rows)+1)
	require.NoError(t, err)
	require.Len(t, got, len(rows))
	for i, cells := range rows {
		require.Equal(t, append(slices.Clone(cells), "yes"), got[i])
	}
	return again
}

func sample(t testing.TB, name string) []byte {
	b, err := os.ReadFile("testdata/" + name + ".parquet")
	require.NoError(t, err)
	return b
}
