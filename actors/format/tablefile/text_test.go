package tablefile

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/charmap"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

type textFile struct{ *strings.Reader }

func (textFile) Close() error { return nil }

// readTextRows reads a whole text.
func readTextRows(text string, o Options) (s *Source, rows []Row, err error) {
	if s, err = OpenFile(textFile{strings.NewReader(text)}, "in", o); err != nil {
		return nil, nil, err
	}
	for {
		row, err := s.Next()
		if errors.Is(err, io.EOF) {
			return s, rows, s.Close()
		}
		if err != nil {
			return nil, nil, errors.Join(err, s.Close())
		}
		rows = append(rows, row)
	}
}

// answerText writes a text in a format, with one answer in a column of each row.
func answerText(t testing.TB, text string, o Options, format, column, answer string) (out string, notes []string) {
	t.Helper()
	s, rows, err := readTextRows(text, o)
	require.NoError(t, err)
	var b strings.Builder
	w, err := Create(&b, format, s, s.Columns(), []Added{{Name: column}}, WriterOptions{})
	require.NoError(t, err)
	for _, row := range rows {
		require.NoError(t, w.Write(row, []string{answer}))
	}
	require.NoError(t, w.Close())
	return b.String(), s.Notes
}

func gzipText(t testing.TB, text string) string {
	var b strings.Builder
	w, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	require.NoError(t, err)
	_, err = io.WriteString(w, text)
	require.NoError(t, errors.Join(err, w.Close()))
	return b.String()
}

func TestTextIsReadAndGuessesAreStated(t *testing.T) {
	polish, err := charmap.Windows1250.NewEncoder().String("name\nŁukasz\n")
	require.NoError(t, err)
	packer, err := zstd.NewWriter(nil)
	require.NoError(t, err)
	const tags = "Tags\nred;small\nblue;large\n"
	for name, c := range map[string]struct {
		text       string
		o          Options
		want, note string // want has the columns and the rows
	}{
		"plain":            {"a,b\n1,2\n", Options{}, "a|b 1|2", ""},
		"title":            {"Sales\n\na,b\n1,2\n", Options{}, "a|b 1|2", "row 3 is taken as the header"},
		"header row":       {"x,y\n\na;b\n1;2\n", Options{HeaderRow: 3}, "a|b 1|2", ""},
		"row below sep=":   {"sep=;\nx\na;b\n1;2\n", Options{HeaderRow: 2}, "a|b 1|2", ""},
		"numbers as names": {"1,Ann\n2,Bo\n", Options{Flags: true}, "1|Ann 2|Bo", "--no-header"},
		"no header":        {"1,Ann\n2,Bo\n3,Cy,x\n", Options{NoHeader: true}, "column_1|column_2|column_3 1|Ann 2|Bo 3|Cy|x", ""},
		"one column":       {tags, Options{Wanted: []string{"tags"}}, "Tags red;small blue;large", ""},
		"one column, told": {tags, Options{HeaderRow: 1}, "Tags red;small blue;large", ""},
		"odd names":        {"a,,a,a_2\n1,2,3,4\n", Options{}, "a|column_2|a_3|a_2 1|2|3|4", `column 3 is called "a_3"`},
		"guessed charset":  {"name\nZo\xeb M\xfcller\n", Options{}, "name Zoë Müller", `"Zoë", "Müller"; if that is wrong, use encoding:`},
		"named charset":    {polish, Options{Encoding: "cp1250"}, "name Łukasz", ""},
		"unused charset":   {"name\nZoë\n", Options{Encoding: "gbk"}, "name Zoë", "is not used"},
		"stray quote":      {"a,b\n\"5,x\n", Options{}, `a|b "5|x`, "line 2 has a quote"},
		"gzip":             {gzipText(t, "a\nx\n"), Options{}, "a x", ""},
		"zstd":             {string(packer.EncodeAll([]byte(`{"a":1}`), nil)), Options{}, "a 1", ""},
		"late key":         {`{"a":1}` + "\n" + `{"b":[2]}`, Options{}, "a|b 1 |[2]", ""},
		"repeated key":     {`{"a":1,"a":2}`, Options{}, "a 2", "more than once"},
		"indented objects": {"{\n \"a\": 1\n}\n{\n \"a\": 2\n}\n", Options{}, "a 1 2", ""},
		"pandas":           {`{"a":{"0":"x","1":null},"b":{"0":1,"1":2}}`, Options{}, "a|b x|1 |2", "pandas"},
		"pandas, filtered": {`{"a":{"3":"x","7":"y"}}`, Options{}, "index|a 3|x 7|y", "pandas"},
		"one nested row":   {`{"a":{"x":1},"b":{"y":2}}`, Options{}, `a|b {"x":1}|{"y":2}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, rows, err := readTextRows(c.text, c.o)
			require.NoError(t, err)
			got := strings.Join(s.Columns(), "|")
			for _, row := range rows {
				got += " " + strings.Join(row.Cells, "|")
			}
			require.Equal(t, c.want, got)
			require.Contains(t, strings.Join(s.Notes, "\n"), c.note)
			require.Equal(t, c.note == "", len(s.Notes) == 0, "%q", s.Notes)
		})
	}
}

func TestTextRefusalsNameCauseAndRemedy(t *testing.T) {
	var keys, lines strings.Builder
	for i := range ColumnsMax + 1 {
		fmt.Fprintf(&keys, `"k%d":1,`, i)
		fmt.Fprintf(&lines, "{\"k%d\":1}\n", i)
	}
	packed := gzipText(t, strings.Repeat("a,b\n", 1000))
	for want, c := range map[string]struct {
		text string
		o    Options
	}{
		"row 2 cannot be the header":  {"a\n\nb\n", Options{HeaderRow: 2}},
		"row 9 cannot be the header":  {"a\nb\n", Options{HeaderRow: 9}},
		"count rows from 1":           {"a\nb\n", Options{HeaderRow: -1}},
		"use either":                  {"a\nb\n", Options{HeaderRow: 1, NoHeader: true}},
		"JSON has no header row":      {`{"a":1}`, Options{NoHeader: true}},
		"JSON has no NaN":             {`{"a":NaN}` + "\n", Options{}},
		"line 2 is not valid JSON":    {`{"a":1}` + "\n" + `{"a":`, Options{}},
		"row 1 is not a JSON object":  {`["a","b"]`, Options{}},
		"the file is incomplete":      {`[{"a":1},{"a"`, Options{}},
		`orient="records"`:            {"{\n \"a\": [1]\n}", Options{}},
		"line 3 is not valid gbk":     {"a\nb\n\xff\xff\n", Options{Encoding: "gbk"}},
		"line 200003 has the byte":    {"a\nü\n" + strings.Repeat("b\n", 200_000) + "\xff\n", Options{}},
		"cannot be unpacked":          {packed[:len(packed)-6], Options{}},
		"not a text, but a PDF":       {gzipText(t, "%PDF-1.4"), Options{}},
		"many zero bytes":             {"ARROW1\x00\x00\xff\xff", Options{}},
		"each row has few of them":    {lines.String(), Options{}},
		"xz -dc":                      {"\xfd7zXZ\x00", Options{}},
		"more than 200 times":         {gzipText(t, strings.Repeat("a", 60<<20)), Options{}},
		"has more than 16384 columns": {strings.Repeat("a,", 2*ColumnsMax) + "\n1\n", Options{}},
		"more than 16384 columns":     {"{" + keys.String() + `"z":1}`, Options{}},
	} {
		t.Run(want, func(t *testing.T) {
			_, _, err := readTextRows(c.text, c.o)
			require.Contains(t, []fault.Kind{fault.Invalid, fault.TooLarge}, fault.KindOf(err), "%v", err)
			require.NotEmpty(t, fault.RemedyOf(err))
			require.Contains(t, err.Error()+fault.RemedyOf(err), want)
		})
	}
}

func TestTextComesBackUnchanged(t *testing.T) {
	for name, c := range map[string]struct {
		text, format, column, answer, want string
		o                                  Options
	}{
		"quotes and line ends": {text: "\"a\";b\r\n\"007\"; \"\r\n\"x\r\ny\";=1\r\n", format: CSV, column: "q", answer: "v",
			want: "\"a\";b;q\r\n\"007\";\" \"\"\";v\r\n\"x\r\ny\";=1;v\r\n"},
		"titles and empty rows": {text: "Sales\n\na,b\n1,2\n\n,\n3,4\n", format: CSV, column: "q", answer: "v",
			want: "Sales\n\na,b,q\n1,2,v\n\n,,\n3,4,v\n"},
		"odd names":  {text: ",a,a\n1,2,3\n", format: CSV, column: "a_2", answer: "v", want: ",a,a\n1,2,v\n"},
		"no header":  {text: "1,2\n", o: Options{NoHeader: true}, format: TSV, column: "q", answer: "v", want: "1\t2\tv\n"},
		"kept cell":  {text: "a\n- x\n", format: CSV, column: "a", answer: "- x", want: "a\n- x\n"},
		"formula":    {text: "a\nx\n", format: CSV, column: "q", answer: "=1", want: "a,q\nx,'=1\n"},
		"from JSON":  {text: `{"=a":"=1","b":"@me"}`, format: CSV, column: "q", answer: "-1e-7", want: "'=a,b,q\n'=1,@me,-1e-7\n"},
		"kept type":  {text: `{"a":5}`, format: JSONL, column: "a", answer: "5", want: `{"a":5}` + "\n"},
		"a list":     {text: `[{"a":1},{"a":2}]`, format: JSON, column: "a", answer: "v", want: "[\n{\"a\":\"v\"},\n{\"a\":\"v\"}\n]\n"},
		"empty list": {text: `[]`, format: JSON, column: "a", want: "[]\n"},
	} {
		t.Run(name, func(t *testing.T) {
			out, _ := answerText(t, c.text, c.o, c.format, c.column, c.answer)
			require.Equal(t, c.want, out)
		})
	}
}

func TestOutputNames(t *testing.T) {
	for name, format := range map[string]string{"a.csv": TSV, "a.JSON": JSON, "a.txt": JSONL, "a.dat": XLSX, "": Parquet} {
		require.NoError(t, CheckName(name, format), name)
	}
	for name, format := range map[string]string{"a.xlsx": CSV, "a.jsonl": JSON, "a.csv.gz": CSV, "a.xls": XLSX, "a.ods": ""} {
		require.NotEmpty(t, fault.RemedyOf(CheckName(name, format)), name)
	}
	require.Equal(t, "a.b", Stem("a.b.csv.gz"))
}

func TestNamesMatchWithAnyWhiteSpace(t *testing.T) {
	columns := []string{"Unit\nprice", "net\u00a0 sum ", "name", "Name", "单\u3000价"}
	var index Index
	index.Extend(columns)
	for name, want := range map[string]int{"unit price": 0, "Net sum": 1, "Name": 3, "NAME": 2, "单价": 4, "price": -1} {
		require.Equal(t, want, index.Find(name), name)
		require.Equal(t, want, Find(columns, name), name)
	}
}

func TestNotesAreBounded(t *testing.T) {
	var s Source
	names, err := s.nameColumns(strings.Split(strings.Repeat("a,", ColumnsMax-1)+"a", ","), 0)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprint("a_", ColumnsMax), names[ColumnsMax-1])
	require.Len(t, s.Notes, similarNotesMax+1)
	require.Contains(t, s.Notes[similarNotesMax], "omitted")
}

// TestRandomTextsKeepTheirCells writes random tables with the standard library, adds a column, and
// reads the result with the standard library.
func TestRandomTextsKeepTheirCells(t *testing.T) {
	parts := []string{"", "", "a", "a", "007", "-2.5e-7", "=1", " ", "\"", ",", ";", "\t", "|", "\n", "ü", "名", "\u2028", "\\", "{", "'"}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		text := func() string {
			return parts[r.IntN(len(parts))] + parts[r.IntN(len(parts))] + parts[r.IntN(len(parts))]
		}
		table, objects := make([][]string, 2+r.IntN(8)), []map[string]any{}
		width := 2 + r.IntN(5)
		for i := range table {
			table[i] = []string{fmt.Sprint("r", i)}
			object := map[string]any{}
			for range width - 1 {
				cell := text()
				if strings.Contains(cell, "\n") { // In TSV, quotes around both can be ordinary characters.
					cell = strings.ReplaceAll(cell, "\t", "")
				}
				table[i] = append(table[i], cell)
				object[text()] = []any{text(), r.Float64(), nil, true, []any{text()}, map[string]any{text(): 1.0}}[r.IntN(6)]
			}
			objects = append(objects, object)
		}

		var in bytes.Buffer
		separator, format := rune(",;\t|"[r.IntN(4)]), CSV
		if separator == '\t' {
			format = TSV
		}
		fmt.Fprintf(&in, "sep=%c\n", separator) // Cells that are full of separators leave no room for a guess.
		w := csv.NewWriter(&in)
		w.Comma, w.UseCRLF = separator, r.IntN(2) == 0
		require.NoError(t, w.WriteAll(table))
		out, _ := answerText(t, in.String(), Options{HeaderRow: 1}, format, "q", "q")
		reader := csv.NewReader(strings.NewReader(out))
		reader.Comma = separator
		got, err := reader.ReadAll()
		require.NoError(t, err, "seed %d", seed)
		for i := range table {
			table[i] = append(table[i], "q")
		}
		require.Equal(t, table, got, "seed %d", seed)

		list, err := json.Marshal(objects)
		require.NoError(t, err)
		lines, _ := answerText(t, string(list), Options{}, JSONL, "q", "old")
		out, _ = answerText(t, lines, Options{}, JSON, "q", "new")
		var after []map[string]any
		require.NoError(t, json.Unmarshal([]byte(out), &after), "seed %d", seed)
		for _, object := range objects {
			maps.Copy(object, map[string]any{"q": "new"})
		}
		require.Equal(t, objects, after, "seed %d", seed)
	}
}

// fuzzText checks that a text is refused with a remedy, or written in a form that the standard
// library reads. Seeds select the reader.
func fuzzText(f *testing.F, seeds ...string) {
	for i, seed := range seeds {
		f.Add(seed, uint8(i))
	}
	f.Fuzz(func(t *testing.T, text string, header uint8) {
		if strings.HasPrefix(text, "PK") || strings.HasPrefix(text, "PAR1") {
			t.Skip("not a text")
		}
		o := []Options{{}, {}, {}, {HeaderRow: 1}, {HeaderRow: 2}, {NoHeader: true}, {Wanted: []string{"a"}}}[header%7]
		s, rows, err := readTextRows(text, o)
		if err != nil {
			require.NotEmpty(t, fault.RemedyOf(err), "%v", err)
			require.NotContains(t, err.Error(), "the file is damaged", "a panic")
			return
		}
		out, _ := answerText(t, text, o, JSON, "new column", "v")
		var objects []map[string]json.RawMessage
		require.NoError(t, json.Unmarshal([]byte(out), &objects))
		require.Len(t, objects, len(rows))
		if s.IsJSON() {
			return
		}
		out, _ = answerText(t, text, o, TSV, "new column", "v")
		reader := csv.NewReader(strings.NewReader(out))
		reader.Comma, reader.FieldsPerRecord = '\t', -1
		records, err := reader.ReadAll()
		require.NoError(t, err)
		require.GreaterOrEqual(t, len(records), len(rows))
	})
}

func FuzzDelimited(f *testing.F) {
	fuzzText(f, "a,b\n1,\"2\n", "sep=;\nT\na;a\r1;\"\"x\"", "a\t\"b\n1\t2\"\n", "a\nx;y\nz;w\n",
		"```\n|a|\n|--|\n|\xfc|\n```", "\xff\xfea\x00")
}

func FuzzJSON(f *testing.F) {
	fuzzText(f, "{\"a\":1}\n{\"b\":[{}]}", `[{"a":"\u00fc","a":null},{}]`, `{"a":{"0":1,"2":[]},"b":{"0":"x","2":null}}`)
}

func FuzzCompressed(f *testing.F) {
	packer, err := zstd.NewWriter(nil)
	require.NoError(f, err)
	fuzzText(f, gzipText(f, "a,b\n1,2\n"), string(packer.EncodeAll([]byte(`{"a":1}`), nil)), "BZh11AY&SY")
}
