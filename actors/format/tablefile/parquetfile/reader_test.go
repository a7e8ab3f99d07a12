package parquetfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

type readCase struct {
	file testFile
	want string // the cells of the only column, with a line for each row
}

func valueCases() []readCase {
	unit := func(utc byte, member int) []field {
		return []field{{1, value{kind: utc}}, {2, record{{member, record{}.encode()}}.encode()}}
	}
	decimal := func(scale int) field { return annotated(logicalDecimal, field{1, i32(scale)}, field{2, i32(30)}) }
	double := func(f float64) []byte { return le(8, int64(math.Float64bits(f))) }
	bigEndianLine := []byte("\x00\x00\x00\x00\x02\x00\x00\x00\x01\x3f\xf0\x00\x00\x00\x00\x00\x00\x40\x04\x00\x00\x00\x00\x00\x00")
	emptyPoint := slices.Concat([]byte{1}, le(4, wkbPoint), double(math.NaN()), double(math.NaN()))
	bson := slices.Concat(le(4, 0), []byte("\x02s\x00\x03\x00\x00\x00hi\x00\x04a\x00"), le(4, 0), []byte("\x100\x00\x07\x00\x00\x00"),
		[]byte("\x0a1\x00\x00\x09t\x00"), le(8, 1500), []byte("\x13d\x00"), le(8, 150, 6174<<49), []byte{0})
	return []readCase{
		{oneValue(typeInt32, le(4, -1), converted(13)), "4294967295"},
		{oneValue(typeInt64, le(8, -1), annotated(logicalInteger, field{2, value{kind: kindFalse}})), "18446744073709551615"},
		{oneValue(typeInt64, le(8, 253402214400e6), converted(10)), "9999-12-31T00:00:00Z"},
		{oneValue(typeInt64, le(8, -1), annotated(logicalTimestamp, unit(kindFalse, 3)...)), "1969-12-31T23:59:59.999999999"},
		{oneValue(typeInt64, le(8, 253402300800e3), annotated(logicalTimestamp, unit(kindTrue, 1)...)), "+10000-01-01T00:00:00Z"},
		{oneValue(typeInt96, append(le(8, 12*3600e9+1), le(4, 2459216)...)), "2021-01-01T12:00:00.000000001"},
		{oneValue(typeInt96, append(le(8, 0), le(4, 5373484)...)), "9999-12-31T00:00:00"},
		{oneValue(typeInt32, le(4, -719162), converted(6)), "0001-01-01"},
		{oneValue(typeInt32, le(4, 3723500), converted(7)), "01:02:03.5"},
		{oneValue(typeInt64, le(8, 3600e6), annotated(logicalTime, unit(kindTrue, 2)...)), "01:00:00Z"},
		{oneValue(typeInt64, le(8, -90061e6), converted(8)), "-P1DT1H1M1S"},
		{oneValue(typeFixed, le(4, 14, 3, 4500), converted(21)), "P1Y2M3DT4.5S"},
		{oneValue(typeFixed, le(4, 0, 0, 0), converted(21)), "PT0S"},
		{oneValue(typeInt32, le(4, -5), converted(5), field{elementScale, i32(3)}), "-0.005"},
		{oneValue(typeByteArray, []byte{0xfb, 0x32}, decimal(2)), "-12.30"},
		{oneValue(typeInt64, le(8, 12), decimal(-2)), "1200"},
		{oneValue(typeFixed, le(2, 0x2e66), annotated(logicalFloat16)), "0.1"},
		{oneValue(typeFixed, le(2, 0x7bff), annotated(logicalFloat16)), "65504"},
		{oneValue(typeFixed, le(2, 0x7e00), annotated(logicalFloat16)), "NaN"},
		{oneValue(typeDouble, double(1e300)), "1e+300"},
		{oneValue(typeDouble, double(math.Inf(-1))), "-Infinity"},
		{oneValue(typeByteArray, []byte("é\n")), "é\n"},
		{oneValue(typeByteArray, []byte{0, 1}), "AAE="},
		{oneValue(typeByteArray, []byte{0xff}, converted(convertedUTF8)), "/w=="},
		{oneValue(typeByteArray, bigEndianLine, annotated(logicalGeography)), "LINESTRING (1 2.5)"},
		{oneValue(typeByteArray, slices.Concat([]byte{1}, le(4, wkbCollection, 1), emptyPoint), annotated(logicalGeometry)),
			"GEOMETRYCOLLECTION (POINT EMPTY)"},
		{oneValue(typeByteArray, []byte{1, 2}, annotated(logicalGeometry)), "AQI="},
		{oneValue(typeByteArray, bson, converted(20)), `{"s":"hi","a":[7,null],"t":"1970-01-01T00:00:01.5Z","d":1.50}`},
	}
}

// layoutCases has the forms of lists and maps that only older writers produce, and rare codecs.
func layoutCases() []readCase {
	// Two rows: two items, and none.
	numbers := func(def int) testChunk {
		data := slices.Concat(levelsOf(0, 1, 0), levelsOf(def, def, 0), le(4, 1, 2))
		return testChunk{physical: typeInt32, values: 3, pages: pageOf(3, data)}
	}
	nested := func(leaves int, fields ...record) testFile {
		return testFile{fields: fields, rows: 2, chunks: slices.Repeat([]testChunk{numbers(1)}, leaves)}
	}
	list, n := groupOf("v", required, 1, converted(3)), leafOf("n", required, typeInt32)
	acrossPages := nested(1, leafOf("v", repeated, typeInt32))
	acrossPages.chunks[0].pages = slices.Concat(pageOf(1, slices.Concat(levelsOf(0), levelsOf(1), le(4, 1))), pageOf(0, nil),
		pageOf(2, slices.Concat(levelsOf(1, 0), levelsOf(1, 0), le(4, 2))))
	bitPacked := field{pageV1, record{{headerValues, i32(3)}, {v1DefinitionEncoding, i32(encodingBitPacked)}}.encode()}
	compressed := func(codec int, data []byte) testFile {
		f := oneValue(typeInt32, nil)
		f.chunks[0].codec, f.chunks[0].pages = codec, pageOf(1, data, field{pageBytes, i32(4)})
		return f
	}
	block := append([]byte{0x40}, le(4, 7)...)
	var frame bytes.Buffer
	w := lz4.NewWriter(&frame)
	_, _ = w.Write(le(4, 7)) // The case fails if the frame is incomplete.
	_ = w.Close()
	variant := testFile{rows: 1, fields: []record{
		groupOf("v", required, 2, annotated(logicalVariant)),
		leafOf("metadata", required, typeByteArray), leafOf(variantValue, required, typeByteArray),
	}, chunks: slices.Concat(oneValue(typeByteArray, []byte("\x01\x01\x00\x01k")).chunks,
		oneValue(typeByteArray, []byte("\x02\x01\x00\x00\x0a\x03\x02\x00\x02\x05\x0c\xff\x09hi")).chunks)}
	return []readCase{
		{nested(1, leafOf("v", repeated, typeInt32)), "[1,2]\n[]"},
		{acrossPages, "[1,2]\n[]"},
		{nested(1, list, leafOf("array", repeated, typeInt32)), "[1,2]\n[]"},
		{nested(1, list, groupOf("bag", repeated, 1), n), "[1,2]\n[]"},
		{nested(1, list, groupOf("array", repeated, 1), n), `[{"n":1},{"n":2}]` + "\n[]"},
		{nested(1, list, groupOf("v_tuple", repeated, 1), n), `[{"n":1},{"n":2}]` + "\n[]"},
		{nested(2, list, groupOf("item", repeated, 2), n, leafOf("m", required, typeInt32)), `[{"n":1,"m":1},{"n":2,"m":2}]` + "\n[]"},
		{nested(2, groupOf("v", required, 1, converted(2)), groupOf("map", repeated, 2), n, n), `{"1":1,"2":2}` + "\n{}"},
		{nested(1, groupOf("v", required, 1, converted(1)), groupOf("key_value", repeated, 1), n), "[1,2]\n[]"},
		{testFile{fields: []record{leafOf("v", optional, typeInt32)}, rows: 3, chunks: []testChunk{
			{physical: typeInt32, values: 3, pages: pageOf(3, append([]byte{0b10100000}, le(4, 1, 2)...), bitPacked)},
		}}, "1\n\n2"},
		{compressed(codecLZ4Raw, block), "7"},
		{compressed(codecLZ4, block), "7"},
		{compressed(codecLZ4, append([]byte{0, 0, 0, 4, 0, 0, 0, 5}, block...)), "7"},
		{compressed(codecLZ4, frame.Bytes()), "7"},
		{variant, `{"k":[-1,"hi"]}`},
	}
}

func TestValuesAndLayouts(t *testing.T) {
	for _, c := range append(valueCases(), layoutCases()...) {
		t.Run(c.want, func(t *testing.T) {
			r, err := openBytes(c.file.bytes())
			require.NoError(t, err)
			rows, err := readRows(r, 10)
			require.NoError(t, err)
			require.Equal(t, c.want, strings.Join(slices.Concat(rows...), "\n"))
			for n := range len(rows) + 1 {
				requireRoundTrip(t, r, rows[:n])
			}
		})
	}
}

func TestUnknownTypeIsNotedAndKept(t *testing.T) {
	const future = 2555
	b := oneValue(typeInt32, le(4, 7), annotated(future, field{1, text("x")})).bytes()
	var all notes
	r, err := Open(bytes.NewReader(b), int64(len(b)), "t", testLimits, all.add)
	require.NoError(t, err)
	require.Len(t, all, 1)
	require.Contains(t, all[0], `"v" has an unknown Parquet type`)
	out := requireRoundTrip(t, r, [][]string{{"7"}})
	require.Equal(t, r.table.first.schema.elements[1], out.table.first.schema.elements[1])
}

func TestVariantsAndGeometriesOfDuckDB(t *testing.T) {
	rows, err := readBytes(sample(t, "duckdb"))
	require.NoError(t, err)
	require.Equal(t, "MULTIPOLYGON Z (((0 0 1, 1 0 1, 0 0 1)), EMPTY)", rows[0][0])
	require.JSONEq(t, `{"a":1,"b":["x",null]}`, rows[0][1])
	require.JSONEq(t, `{"a":"text","z":"2020-01-02"}`, rows[1][1])
	require.Equal(t, "[1.50,2.25]", rows[2][1])
	require.Empty(t, rows[3][1])
}

func TestFileWithoutRows(t *testing.T) {
	f := oneValue(typeInt32, nil)
	f.rows, f.chunks[0] = 0, testChunk{}
	r, err := openBytes(f.bytes())
	require.NoError(t, err)
	rows, err := readRows(r, 1)
	require.NoError(t, err)
	require.Empty(t, rows)
	require.Equal(t, []string{"v", "answer"}, requireRoundTrip(t, r, nil).Columns())
}

type refusal struct {
	file []byte
	kind fault.Kind
	want string
}

func refusals() []refusal {
	changed := func(change func(f *testFile, c *testChunk)) []byte {
		f := oneValue(typeInt32, le(4, 7))
		change(&f, &f.chunks[0])
		return f.bytes()
	}
	withPage := func(changes ...field) []byte {
		return changed(func(_ *testFile, c *testChunk) { c.pages = pageOf(1, le(4, 7), changes...) })
	}
	good, n := withPage(), leafOf("n", required, typeInt32)
	const nulls = 300_000_000
	run := func(start ...byte) []byte { // The level 1 follows the given runs.
		b := append(binary.AppendUvarint(start, nulls<<1), 1)
		return append(le(4, int64(len(b))), b...)
	}
	longList := testFile{
		fields: []record{groupOf("v", required, 1, converted(3)), groupOf("list", repeated, 1), leafOf("element", optional, typeInt32)},
		rows:   1, chunks: []testChunk{{physical: typeInt32, values: nulls, pages: pageOf(nulls, append(run(2, 0), run()...))}},
	}
	encoder, _ := zstdEncoder() // Its options are constants.
	zeros := pageOf(1, encoder.EncodeAll(make([]byte, 1<<20), nil), field{pageBytes, i32(1 << 20)})
	manyPages := testFile{
		top: 5, fields: slices.Repeat([]record{n}, 5), rows: 1, chunks: slices.Repeat([]testChunk{{typeInt32, codecZstd, 1, zeros}}, 5),
	}
	hugeDictionary := field{pageDictionary, record{{headerValues, i32(1 << 30)}}.encode()}
	longName := groupOf(strings.Repeat("x", 1<<20), required, 200)
	return []refusal{
		{testFile{fields: append([]record{longName}, slices.Repeat([]record{n}, 200)...)}.bytes(), fault.Invalid, "names of its columns"},
		{good[:len(good)-1], fault.Invalid, "it has no footer"},
		{append(le(4, 1<<30), "....\xff\xff\xff\x7fPAR1"...), fault.Invalid, "footer is longer than the file"},
		{[]byte("PAR1\x19\xfc\xff\xff\xff\x7f\x06\x00\x00\x00PAR1"), fault.Invalid, "footer cannot be decoded"},
		{append(slices.Clone(good[:len(good)-4]), magicEncrypted...), fault.Invalid, "is encrypted"},
		{changed(func(f *testFile, _ *testChunk) { f.footer = record{{fileEncryption, record{}.encode()}} }), fault.Invalid, "encrypted"},
		{changed(func(f *testFile, _ *testChunk) { f.footer = record{{fileRows, i64(2)}} }), fault.Invalid, "says 2 rows"},
		{changed(func(_ *testFile, c *testChunk) { c.codec = codecLZO }), fault.Invalid, "LZO"},
		{changed(func(_ *testFile, c *testChunk) { c.codec = codecSnappy }), fault.Invalid, "cannot be decompressed"},
		{changed(func(_ *testFile, c *testChunk) { c.physical = typeFloat }), fault.Invalid, "wrong position or type"},
		{changed(func(_ *testFile, c *testChunk) { c.pages = pageOf(1, []byte{7}) }), fault.Invalid, "values that cannot be decoded"},
		{changed(func(_ *testFile, c *testChunk) { c.values, c.pages = 2, pageOf(2, le(4, 1, 2)) }), fault.Invalid, "more values than"},
		{withPage(field{pageChecksum, i32(1)}), fault.Invalid, "wrong checksum"},
		{withPage(field{pageCompressedBytes, i32(1 << 30)}), fault.Invalid, "impossible size"},
		{withPage(field{pageType, i32(dictionaryPage)}, hugeDictionary), fault.Invalid, "dictionary that cannot be decoded"},
		{withPage(field{pageV1, record{{headerValues, i32(1)}, {headerEncoding, i32(77)}}.encode()}), fault.Invalid, "encoding number 77"},
		{withPage(field{pageBytes, i32(1 << 30)}), fault.TooLarge, "a page of 1024 MiB; the limit is 4 MiB"},
		{manyPages.bytes(), fault.TooLarge, "more than 4 MiB at once"},
		{longList.bytes(), fault.TooLarge, "row 1 has more than 1 MiB"},
		{oneValue(typeByteArray, make([]byte, 500), converted(5)).bytes(), fault.TooLarge, "more than 1000 digits"},
		{testFile{fields: append(slices.Repeat([]record{groupOf("a", required, 1)}, depthMax), n)}.bytes(), fault.TooLarge, "100 levels"},
		{testFile{top: 201, fields: slices.Repeat([]record{n}, 201)}.bytes(), fault.TooLarge, "has 201 columns"},
		{testFile{top: 2000, fields: slices.Repeat([]record{n}, 2000)}.bytes(), fault.TooLarge, "2001 fields and groups"},
	}
}

func TestRefusalsNameTheCauseAndTakeLittleMemory(t *testing.T) {
	for _, c := range refusals() {
		t.Run(c.want, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := readBytes(c.file)
			runtime.ReadMemStats(&after)
			require.ErrorContains(t, err, c.want)
			require.ErrorContains(t, err, "t.parquet")
			require.Equal(t, c.kind, fault.KindOf(err))
			require.NotEmpty(t, fault.RemedyOf(err))
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20))
		})
	}
}

// TestPagesAcrossReads has pages whose header and data arrive in different reads of the file.
func TestPagesAcrossReads(t *testing.T) {
	c := testChunk{physical: typeByteArray}
	var want [][]string
	for size := 1; size < 2*readAheadMax; size += 1 + size/4 {
		v := strings.Repeat("x", size)
		data := slices.Concat(levelsOf(1), le(4, int64(size)), []byte(v))
		c.pages = append(c.pages, pageOf(1, data, field{pageChecksum, i32(int(int32(crc32.ChecksumIEEE(data))))})...)
		c.values, want = c.values+1, append(want, []string{v})
	}
	r, err := openBytes(testFile{fields: []record{leafOf("v", optional, typeByteArray)}, rows: c.values, chunks: []testChunk{c}}.bytes())
	require.NoError(t, err)
	rows, err := readRows(r, len(want)+1)
	require.NoError(t, err)
	require.Equal(t, want, rows)
	requireRoundTrip(t, r, rows)
}

func TestEachCodecReadsWhatItWrites(t *testing.T) {
	for _, codec := range []int64{codecSnappy, codecGzip, codecBrotli, codecLZ4, codecZstd, codecLZ4Raw} {
		for _, want := range [][]byte{[]byte("ab"), bytes.Repeat([]byte("text "), 10_000)} {
			stored, err := compress(codec, nil, want)
			require.NoError(t, err)
			got := make([]byte, len(want)+1)
			require.False(t, decompress(codec, got, stored), "codec %d fills a page that is too large", codec)
			require.False(t, decompress(codec, got[:len(want)-1], stored), "codec %d fills a page that is too small", codec)
			require.True(t, decompress(codec, got[:len(want)], stored), "codec %d", codec)
			require.Equal(t, want, got[:len(want)])
		}
	}
}

func TestDetect(t *testing.T) {
	for head, want := range map[string]bool{
		"PAR1\x15": true, "PARE\x15\x04": true, "PARE\x2e\x00\x00\x00": true, "PAR1\x2e\x00\x00\x00": true,
		"PAR1,PAR2\n": false, "PARENT,CHILD": false, "PAR1": false, "": false,
	} {
		require.Equal(t, want, Detect([]byte(head)), "%q", head)
	}
}

func TestIntegersOf128BitsFromPolars(t *testing.T) {
	rows, err := readBytes(sample(t, "polars"))
	require.NoError(t, err)
	extremes := []string{"-170141183460469231731687303715884105728", "340282366920938463463374607431768211455"}
	require.Equal(t, [][]string{{"258", "258"}, extremes}, rows)
}
