package tablefile

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding"
	"github.com/stretchr/testify/require"
)

// parquetLeaf generates values of one type, with the text that a question must show.
type parquetLeaf struct {
	node     parquet.Node
	isString bool // in JSON
	generate func(r *rand.Rand) (v any, text string)
}

var oddParquetTexts = []string{"", " ", "a.b", "名前", "a\nb", `"q"\`, "=1+1", "{x}", "🙂", "a,b", strings.Repeat("long ", 60)}

func parquetLeaves() []parquetLeaf {
	instant := func(r *rand.Rand) time.Time { return time.UnixMilli(r.Int64N(315537897600e3) - 62135596800e3).UTC() } // years 1 to 9999
	number := func(node parquet.Node, f func(r *rand.Rand) any) parquetLeaf {
		return parquetLeaf{node, false, func(r *rand.Rand) (any, string) { v := f(r); return v, fmt.Sprint(v) }}
	}
	decimal := func(digits int, physical parquet.Type, stored func(n int32) any) parquetLeaf {
		return parquetLeaf{parquet.Decimal(2, digits, physical), false, func(r *rand.Rand) (any, string) {
			n := r.Int32N(2_000_001) - 1_000_000
			return stored(n), fmt.Sprintf("%.2f", float64(n)/100)
		}}
	}
	odd := func(r *rand.Rand) (any, string) { s := oddParquetTexts[r.IntN(len(oddParquetTexts))]; return s, s }
	const local = "2006-01-02T15:04:05.999999999"
	return []parquetLeaf{
		number(parquet.Leaf(parquet.BooleanType), func(r *rand.Rand) any { return r.IntN(2) == 0 }),
		number(parquet.Int(8), func(r *rand.Rand) any { return int32(int8(r.Uint32())) }),
		number(parquet.Int(32), func(r *rand.Rand) any { return int32(r.Uint32()) }),
		number(parquet.Int(64), func(r *rand.Rand) any { return int64(r.Uint64()) >> r.IntN(64) }),
		number(parquet.Uint(32), func(r *rand.Rand) any { return r.Uint32() }),
		number(parquet.Uint(64), func(r *rand.Rand) any { return r.Uint64() }),
		number(parquet.Leaf(parquet.FloatType), func(r *rand.Rand) any { return float32(r.IntN(20000)-10000) / 100 }),
		number(parquet.Leaf(parquet.DoubleType), func(r *rand.Rand) any { return 1 + r.Float64()*1000 }),
		decimal(9, parquet.Int32Type, func(n int32) any { return n }),
		decimal(18, parquet.Int64Type, func(n int32) any { return int64(n) }),
		decimal(9, parquet.FixedLenByteArrayType(4), func(n int32) any { return [4]byte(binary.BigEndian.AppendUint32(nil, uint32(n))) }),
		{parquet.String(), true, odd},
		{parquet.Enum(), true, odd},
		{parquet.JSON(), false, func(r *rand.Rand) (any, string) { s := fmt.Sprintf(`{"n":%d}`, r.IntN(9)); return s, s }},
		{parquet.Leaf(parquet.ByteArrayType), true, func(r *rand.Rand) (any, string) {
			b := []byte{0xff, byte(r.Uint32())}
			return b, base64.StdEncoding.EncodeToString(b)
		}},
		{parquet.UUID(), true, func(r *rand.Rand) (any, string) {
			id := uuid.NewMD5(uuid.Nil, []byte{byte(r.Uint32())})
			return [16]byte(id), id.String()
		}},
		{parquet.Date(), true, func(r *rand.Rand) (any, string) {
			t := instant(r).Truncate(24 * time.Hour)
			return int32(t.Unix() / 86400), t.Format(time.DateOnly)
		}},
		{parquet.TimeAdjusted(parquet.Nanosecond, false), true, func(r *rand.Rand) (any, string) {
			n := r.Int64N(86400e9)
			return n, time.Unix(0, n).UTC().Format("15:04:05.999999999")
		}},
		{parquet.Timestamp(parquet.Millisecond), true, func(r *rand.Rand) (any, string) {
			t := instant(r)
			return t.UnixMilli(), t.Format(time.RFC3339Nano)
		}},
		{parquet.TimestampAdjusted(parquet.Microsecond, false), true, func(r *rand.Rand) (any, string) {
			t := instant(r)
			return t.UnixMicro(), t.Format(local)
		}},
		{parquet.Leaf(parquet.Int96Type), true, func(r *rand.Rand) (any, string) {
			day, nanos := r.Int64N(50000), r.Int64N(86400e9)
			text := time.Unix(day*86400, nanos).UTC().Format(local)
			return deprecated.Int96{uint32(nanos), uint32(nanos >> 32), uint32(day + 2440588)}, text
		}},
	}
}

// parquetType is a random type. emit adds the entries of one value to its leaves, and returns JSON.
type parquetType struct {
	node   parquet.Node
	leaves int
	emit   func(to [][]parquet.Value, rep, def, depth int) string
}

func randomParquetType(r *rand.Rand, leaf parquetLeaf, nesting int) parquetType {
	quote := func(s string) string { b, _ := json.Marshal(s); return string(b) } // A string encodes.
	absent := func(to [][]parquet.Value, rep, def int) {
		for i := range to {
			to[i] = append(to[i], parquet.NullValue().Level(rep, def, 0))
		}
	}
	items := func(to [][]parquet.Value, rep, def, depth int, item func(i, rep int) string) string {
		texts := make([]string, r.IntN(4))
		if len(texts) == 0 {
			absent(to, rep, def)
		}
		for i := range texts {
			texts[i], rep = item(i, rep), depth+1
		}
		return strings.Join(texts, ",")
	}
	var t parquetType
	if nesting == 0 {
		kind := leaf.node.Type().Kind()
		choices := []encoding.Encoding{&parquet.Plain, &parquet.RLEDictionary}
		choices = append(choices, map[parquet.Kind][]encoding.Encoding{
			parquet.Int32: {&parquet.DeltaBinaryPacked}, parquet.Int64: {&parquet.DeltaBinaryPacked},
			parquet.Float: {&parquet.ByteStreamSplit}, parquet.Double: {&parquet.ByteStreamSplit},
			parquet.ByteArray:         {&parquet.DeltaByteArray, &parquet.DeltaLengthByteArray},
			parquet.FixedLenByteArray: {&parquet.DeltaByteArray},
		}[kind]...)
		if kind == parquet.Boolean { // pyarrow reads no dictionary of booleans.
			choices = choices[:1]
		}
		t = parquetType{parquet.Encoded(leaf.node, choices[r.IntN(len(choices))]), 1, func(to [][]parquet.Value, rep, def, _ int) string {
			v, text := leaf.generate(r)
			if to[0] = append(to[0], parquet.ValueOf(v).Level(rep, def, 0)); leaf.isString {
				return quote(text)
			}
			return text
		}}
	} else {
		a, b := randomParquetType(r, leaf, nesting-1), randomParquetType(r, leaf, 0)
		t = []parquetType{
			{parquet.Group{"a b": a.node, "é": b.node}, a.leaves + 1, func(to [][]parquet.Value, rep, def, depth int) string {
				return `{"a b":` + a.emit(to[:a.leaves], rep, def, depth) + `,"é":` + b.emit(to[a.leaves:], rep, def, depth) + "}"
			}},
			{parquet.List(a.node), a.leaves, func(to [][]parquet.Value, rep, def, depth int) string {
				return "[" + items(to, rep, def, depth, func(_, rep int) string { return a.emit(to, rep, def+1, depth+1) }) + "]"
			}},
			{parquet.Map(parquet.Int(64), a.node), a.leaves + 1, func(to [][]parquet.Value, rep, def, depth int) string {
				return "{" + items(to, rep, def, depth, func(i, rep int) string {
					to[0] = append(to[0], parquet.ValueOf(int64(i)).Level(rep, def+1, 0))
					return quote(strconv.Itoa(i)) + ":" + a.emit(to[1:], rep, def+1, depth+1)
				}) + "}"
			}},
		}[r.IntN(3)]
	}
	if r.IntN(3) == 0 {
		return t
	}
	return parquetType{parquet.Optional(t.node), t.leaves, func(to [][]parquet.Value, rep, def, depth int) string {
		if r.IntN(4) == 0 {
			absent(to, rep, def)
			return "null"
		}
		return t.emit(to, rep, def+1, depth)
	}}
}

// randomParquet returns a file that parquet-go wrote, with its names and the texts of its cells.
func randomParquet(t *testing.T, r *rand.Rand, codec compress.Codec) (file []byte, names []string, cells [][]string) {
	group, types := parquet.Group{}, map[string]parquetType{}
	for i, leaf := range slices.Repeat(parquetLeaves(), 2) {
		name := oddParquetTexts[r.IntN(len(oddParquetTexts))] + strconv.Itoa(i)
		types[name] = randomParquetType(r, leaf, i%2*r.IntN(4))
		group[name], names = types[name].node, append(names, name)
	}
	slices.Sort(names)
	var b bytes.Buffer
	w := parquet.NewGenericWriter[any](&b, parquet.NewSchema("generated", group), parquet.Compression(codec),
		parquet.DataPageVersion(1+r.IntN(2)), parquet.PageBufferSize(64<<r.IntN(7)), parquet.MaxRowsPerRowGroup(10+r.Int64N(50)),
		parquet.KeyValueMetadata("owner", "Zoë"))
	for range 2 + r.IntN(70) {
		var row parquet.Row
		var texts []string
		column := 0
		for _, name := range names {
			leaves := make([][]parquet.Value, types[name].leaves)
			text := types[name].emit(leaves, 0, 0, 0)
			if text == "null" || text[0] == '"' { // A cell shows neither as JSON.
				var s string
				require.NoError(t, json.Unmarshal([]byte(text), &s))
				text = s
			}
			for _, values := range leaves {
				for _, v := range values {
					row = append(row, v.Level(v.RepetitionLevel(), v.DefinitionLevel(), column))
				}
				column++
			}
			texts = append(texts, text)
		}
		_, err := w.WriteRows([]parquet.Row{row})
		require.NoError(t, err)
		cells = append(cells, texts)
	}
	require.NoError(t, w.Close())
	return b.Bytes(), names, cells
}

// storedParquet returns what parquet-go finds in a file: for each top-level field its type, and the
// levels and bytes of its values in the first rows.
func storedParquet(t *testing.T, b []byte, rows int) map[string][]string {
	f, err := parquet.OpenFile(bytes.NewReader(b), int64(len(b)))
	require.NoError(t, err)
	all := map[string][]string{"metadata": {fmt.Sprint(f.Metadata().KeyValueMetadata)}}
	for _, field := range f.Schema().Fields() {
		all[field.Name()] = []string{parquet.NewSchema("", parquet.Group{"": field}).String()}
	}
	r, paths := parquet.NewGenericReader[any](f, f.Schema()), f.Schema().Columns()
	defer r.Close()
	for range rows {
		row := make([]parquet.Row, 1)
		n, err := r.ReadRows(row)
		require.Equal(t, 1, n, "%v", err)
		for _, v := range row[0] {
			name := paths[v.Column()][0]
			all[name] = append(all[name], fmt.Sprintf("%d %d %x", v.RepetitionLevel(), v.DefinitionLevel(), v.Bytes()))
		}
	}
	return all
}

// addToParquet writes the first rows of a table with added columns, whose values each returns.
func addToParquet(t testing.TB, w io.Writer, path string, rows int, added []Added, each func(row Row) (values []string)) {
	s, err := Open(path, Options{})
	require.NoError(t, err)
	out, err := Create(w, Parquet, s, s.Columns(), added, WriterOptions{})
	require.NoError(t, err)
	for ; rows > 0 && err == nil; rows-- {
		var row Row
		if row, err = s.Next(); err == nil {
			err = out.Write(row, each(row))
		}
	}
	require.NoError(t, errors.Join(err, out.Close(), s.Close()))
}

const comparePyarrow = `
import glob, sys
import pyarrow.parquet as pq
paths: list[str] = glob.glob(sys.argv[1] + "/*.in")
assert paths
for path in paths:
    before, after = pq.ParquetFile(path).read(), pq.ParquetFile(path[:-2] + "out").read()
    assert after.drop(["new"]).equals(before.slice(0, len(after)), check_metadata=True), path
    assert set(after["new"].to_pylist()) == {"yes"}, path
`

// TestParquetProperty generates tables with all types, nestings, encodings, codecs and odd names.
// The model must see the right texts, and a new column must change nothing else.
func TestParquetProperty(t *testing.T) {
	dir := t.TempDir()
	codecs := []compress.Codec{&parquet.Uncompressed, &parquet.Snappy, &parquet.Gzip, &parquet.Brotli, &parquet.Zstd, &parquet.Lz4Raw}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, codec := rand.New(rand.NewPCG(seed, 0)), codecs[seed%6]
			in, names, cells := randomParquet(t, r, codec)
			if seed >= 6 {
				cells = cells[:1+r.IntN(len(cells)-1)]
			}
			path := filepath.Join(dir, fmt.Sprint(seed))
			require.NoError(t, os.WriteFile(path+".in", in, 0o600))
			var out bytes.Buffer
			var got [][]string
			addToParquet(t, &out, path+".in", len(cells), []Added{{Name: "new"}}, func(row Row) []string {
				got = append(got, row.Cells)
				return []string{"yes"}
			})
			require.Equal(t, cells, got)
			require.NoError(t, os.WriteFile(path+".out", out.Bytes(), 0o600))
			columns, rows := readAll(t, path+".out", Options{})
			require.Equal(t, append(names, "new"), columns)
			require.Len(t, rows, len(cells))
			for i, row := range rows {
				require.Equal(t, append(cells[i], "yes"), row)
			}
			if codec != &parquet.Lz4Raw { // parquet-go misreads some of its pages.
				after := storedParquet(t, out.Bytes(), len(cells))
				delete(after, "new")
				require.Equal(t, storedParquet(t, in, len(cells)), after)
			}
		})
	}
	t.Run("pyarrow", func(t *testing.T) {
		if exec.Command("python3", "-c", "import pyarrow").Run() != nil {
			t.Skip("pyarrow is not installed")
		}
		out, err := exec.Command("python3", "-c", comparePyarrow, dir).CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
}

func TestReplacedParquetColumnKeepsNullsAndEmptyTexts(t *testing.T) {
	type row struct {
		Text *string `parquet:"text"`
		N    int     `parquet:"n"`
	}
	var in, out bytes.Buffer
	require.NoError(t, parquet.Write(&in, []row{{new("a"), 1}, {new(""), 2}, {nil, 3}}))
	addToParquet(t, &out, write(t, "a.parquet", in.Bytes()), 3, []Added{{Name: "text"}}, func(row Row) []string {
		return []string{strings.ToUpper(row.Cells[0])}
	})
	got, err := parquet.Read[row](bytes.NewReader(out.Bytes()), int64(out.Len()))
	require.NoError(t, err)
	require.Equal(t, []row{{new("A"), 1}, {new(""), 2}, {nil, 3}}, got)
}

func TestOutputInsideAParquetFolderIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, parquet.WriteFile(filepath.Join(dir, "part-0.parquet"), []struct{ N int }{{1}}))
	s, err := Open(dir, Options{})
	require.NoError(t, err)
	defer s.Close()
	for _, name := range []string{dir, filepath.Join(dir, "part-0.parquet"), filepath.Join(dir, "new", "out.parquet")} {
		require.ErrorContains(t, s.CheckOutput(Output{Name: name, Format: Parquet}), "would change the folder")
	}
	require.NoError(t, s.CheckOutput(Output{Name: dir + ".parquet", Format: Parquet}))
}

// BenchmarkParquetAddColumn reads 1,000,000 rows and writes them with a new column.
func BenchmarkParquetAddColumn(b *testing.B) {
	type row struct {
		ID    int64     `parquet:"id"`
		Text  string    `parquet:"text"`
		City  string    `parquet:"city,dict"`
		Price float64   `parquet:"price"`
		At    time.Time `parquet:"at,timestamp(microsecond)"`
	}
	rows := make([]row, 1_000_000)
	for i := range rows {
		rows[i] = row{int64(i), fmt.Sprint("review number ", i), fmt.Sprint("city ", i%500), float64(i) / 100, time.Unix(int64(i)*977, 0)}
	}
	path := filepath.Join(b.TempDir(), "a.parquet")
	require.NoError(b, parquet.WriteFile(path, rows, parquet.Compression(&parquet.Snappy)))
	for b.Loop() {
		addToParquet(b, io.Discard, path, len(rows), []Added{{Name: "answer"}}, func(row Row) []string { return row.Cells[2:3] })
	}
	b.ReportMetric(float64(len(rows)*b.N)/b.Elapsed().Seconds(), "rows/s")
}
