package textio

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// read returns the columns and the cells of all rows, the columns joined by "|".
func read(t *testing.T, r io.Reader) (columns string, rows []string, err error) {
	t.Helper()
	tr, err := NewReader(r)
	if err != nil {
		return "", nil, err
	}
	for n := 1; ; n++ {
		row, err := tr.Next()
		if err == io.EOF {
			return strings.Join(tr.Columns(), "|"), rows, nil
		}
		if err != nil {
			return strings.Join(tr.Columns(), "|"), rows, err
		}
		require.Equal(t, n, row.Number)
		rows = append(rows, strings.Join(row.Cells, "|"))
	}
}

func TestTables(t *testing.T) {
	for _, tc := range []struct {
		name, text, columns string
		rows                []string
	}{
		{"commas", "id,name\n1,Anna\n2,Ben\n", "id|name", []string{"1|Anna", "2|Ben"}},
		{"semicolons and decimal commas", "Name;Amount\n\"Miller\";12,50\n\"Smith\";7,10\n\"Weber\";1,00\n", "Name|Amount", []string{"Miller|12,50", "Smith|7,10", "Weber|1,00"}},
		{"decimal commas in both columns", "a;b\n1,5;2,5\n3,5;4,5\n", "a|b", []string{"1,5|2,5", "3,5|4,5"}},
		{"bars", "id|name\n1|Anna\n", "id|name", []string{"1|Anna"}},
		{"tabs and commas", "id\tname\n1\tMiller, Ann\n2\tSmith, Bob\n", "id|name", []string{"1|Miller, Ann", "2|Smith, Bob"}},
		{"semicolons within cells", "id,tags\n1,a;b\n2,c;d\n", "id|tags", []string{"1|a;b", "2|c;d"}},
		{"one column", "name\nAnna\nBen\n", "name", []string{"Anna", "Ben"}},
		{"one column of sentences", "comment\nGood, fast\nBad, slow\n", "comment", []string{"Good, fast", "Bad, slow"}},
		{"one column, a comma in it", "comment\nGood\nBad,slow\nOK\n", "comment", []string{"Good", "Bad,slow", "OK"}},
		{"CRLF", "id,name\r\n1,Anna\r\n2,Ben\r\n", "id|name", []string{"1|Anna", "2|Ben"}},
		{"CR", "id,name\r1,Anna\r2,Ben\r", "id|name", []string{"1|Anna", "2|Ben"}},
		{"CR CR LF", "id,name\r\r\n1,Anna\r\r\n2,Ben\r\r\n", "id|name", []string{"1|Anna", "2|Ben"}},
		{"no last line ending", "id,name\n1,Anna", "id|name", []string{"1|Anna"}},
		{"byte order marks", "\ufeffid,name\n1,Anna\n", "id|name", []string{"1|Anna"}},

		{"line break in a cell", "id;name;note\n1;Anna;\"Line one\nline two\"\n2;Ben;ok\n", "id|name|note", []string{"1|Anna|Line one\nline two", "2|Ben|ok"}},
		{"line break in the header", "Nr;\"Name\r\n(voll)\";Betrag\r\n1;Zoë;12,50\r\n", "Nr|Name\n(voll)|Betrag", []string{"1|Zoë|12,50"}},
		{"blanks around quotes", "id,name,note\n1,Anna, \"Line one\nline two\" \n2,Ben,ok\n", "id|name|note", []string{"1|Anna|Line one\nline two", "2|Ben|ok"}},
		{"doubled quotes", "id,said\n1,\"She said \"\"no\"\"\"\n2,\"\"\n3,\"\"\"\"\n", "id|said", []string{`1|She said "no"`, "2|", `3|"`}},
		{"quoted word first", "id,text\n1,\"Great\" product\n2,bad\n3,\"OK\" I guess\n4,fine\n", "id|text", []string{`1|"Great" product`, "2|bad", `3|"OK" I guess`, "4|fine"}},
		{"quoted words, then a quoted cell", "a,b\n\"Great\" product,\"ok\"\n1,2\n", "a|b", []string{`"Great" product|ok`, "1|2"}},
		{"separator in quoted words", "a,b\n\"Great, really\" product,5\n1,2\n", "a|b", []string{`"Great, really" product|5`, "1|2"}},
		{"quotation in a quoted cell", "a,b\n\"He said \"hi, there\" to me\",2\n1,2\n", "a|b", []string{`He said "hi, there" to me|2`, "1|2"}},
		{"inches", "size,n\n5\",1\n6\",2\n", "size|n", []string{`5"|1`, `6"|2`}},
		{"quotes that nothing closes", "id,size\n1,\"5 inch\n2,\"6 inch\n3,\"7 inch\n", "id|size", []string{`1|"5 inch`, `2|"6 inch`, `3|"7 inch`}},
		{"quotes of two TSV cells", "id\ttitle\n1\t\"Hi there\n2\tplain\n3\tyou\" too\n4\tend\n", "id|title", []string{`1|"Hi there`, "2|plain", `3|you" too`, "4|end"}},
		{"quotes at the ends of TSV lines", "id\ttitle\n1\t\"Hi there\n2\tyou\"\n3\tend\n", "id|title", []string{`1|"Hi there`, `2|you"`, "3|end"}},
		{"TSV of a spreadsheet", "id\ttitle\n1\t\"Line one\nline two\"\n2\t\"a\tb\nc\"\n", "id|title", []string{"1|Line one\nline two", "2|a\tb\nc"}},

		{"Excel names the separator", "sep=;\nid;name\n1;Anna\n", "id|name", []string{"1|Anna"}},
		{"Excel names the separator in quotes", "\"sep=,\"\r\nid,name\r\n1,Anna\r\n", "id|name", []string{"1|Anna"}},
		{"Excel names the separator, then a title", "sep=|\nSales\nid|name\n1|Anna\n", "id|name", []string{"1|Anna"}},
		{"title", "Sales 2026\nid,name\n1,Anna\n2,Ben\n", "id|name", []string{"1|Anna", "2|Ben"}},
		{"title and empty rows of a spreadsheet", "Sales 2026;;\r\n;;\r\nCountry;2025;2026\r\nDE;5;6\r\nFR;7;8\r\n", "Country|2025|2026", []string{"DE|5|6", "FR|7|8"}},
		{"titles of two cells", "Report:,Sales,,\nDate:,2026-01-31,,\n,,,\nid,name,city,amount\n1,Anna,Bern,5\n", "id|name|city|amount", []string{"1|Anna|Bern|5"}},
		{"no name for the index", ",0\n0,Anna\n1,Ben\n", "|0", []string{"0|Anna", "1|Ben"}},
		{"no name for the first column", "\"age\",\"city\"\n\"1\",31,\"Bern\"\n\"2\",32,\"Rome\"\n", "age|city", []string{"1|31|Bern", "2|32|Rome"}},
		{"copied out of a chat", "```csv\nid,name\n1,Anna\n```\n", "id|name", []string{"1|Anna"}},
		{"one column, copied out of a chat", "```\nname\nAnna\n```", "name", []string{"Anna"}},
		{"Markdown", "| id | name |\n|:---|---:|\n| 1 | - |\n| 2 | Ben |\n", "| id | name |", []string{"| 1 | - |", "| 2 | Ben |"}},
		{"the shell of PostgreSQL", " id | name \n----+------\n  1 | Anna\n  2 | Ben\n", " id | name ", []string{"  1 | Anna", "  2 | Ben"}},
		{"the shell of MySQL", "+----+------+\n| id | name |\n+----+------+\n|  1 | Anna |\n+----+------+\n", "| id | name |", []string{"|  1 | Anna |"}},
		{"dashes in a CSV", "id,name\n--,--\n1,Anna\n", "id|name", []string{"--|--", "1|Anna"}},
		{"a sum at the end", "id,name,amount\n1,Anna,5\n2,Ben,6\n,,11\n", "id|name|amount", []string{"1|Anna|5", "2|Ben|6", "||11"}},
		{"empty rows", "\n\nid,name\n,\n1,Anna\n\n \n2,Ben\n,\n,", "id|name", []string{"1|Anna", "2|Ben"}},
		{"rows of other lengths", "a,b,c\n1,2\n1,2,3,4\n1,2,3\n", "a|b|c", []string{"1|2", "1|2|3|4", "1|2|3"}},

		{"JSON Lines", "{\"b\":1,\"a\":\"x\"}\n\n{\"a\":null,\"c\":[1, 2],\"b\":12345678901234567890}\n", "b|a|c", []string{"1|x", "12345678901234567890||[1, 2]"}},
		{"JSON Lines put together", "\ufeff{\"a\":1.10}\r\n\ufeff{\"a\":2}", "a", []string{"1.10", "2"}},
		{"JSON Lines of lists", "[1,2]\n[3]\n", "", []string{"[1,2]", "[3]"}},
		{"JSON list", "[\n {\"a\": 1, \"b\": {\"c\": [] }},\n {\"b\": true}\n]\n", "a|b", []string{`1|{"c":[]}`, "|true"}},
		{"braces in CSV", "{id},{name}\n1,Anna\n", "{id}|{name}", []string{"1|Anna"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, r := range []io.Reader{strings.NewReader(tc.text), iotest.OneByteReader(strings.NewReader(tc.text)), iotest.DataErrReader(strings.NewReader(tc.text))} {
				columns, rows, err := read(t, r)
				require.NoError(t, err)
				require.Equal(t, tc.columns, columns)
				require.Equal(t, tc.rows, rows)
			}
		})
	}
}

func TestTablesWithoutRows(t *testing.T) {
	for text, want := range map[string]string{
		"": "the table is empty", "\n \n": "the table is empty", "[]": "the table is empty",
		"id,name\n": "no rows below the header", "id,name": "no rows below the header", "id,name\n,\n\n": "no rows below the header", "sep=;\nid;name\n": "no rows below the header",
		"{\n \"a\": 1\n}\n":        "the data is a single JSON object, which has no rows",
		"{\"a\":1}\n{\"a\":}\n":    "row 2: line 2 is not valid JSON: invalid character '}' looking for beginning of value",
		"[{\"a\":1},\n{\"a\":2}x]": "the data starts like JSON, but is not valid JSON",
		"{\"a\":1,}\n{\"a\":2}":    "the data starts like JSON, but is not valid JSON",
	} {
		_, _, err := read(t, strings.NewReader(text))
		require.EqualError(t, err, want, text)
	}
}

// TestSeveralLists: what follows a JSON list is not left out silently.
func TestSeveralLists(t *testing.T) {
	_, rows, err := read(t, strings.NewReader("[\n{\"a\": 1}\n]\n[\n{\"a\": 2}\n]\n"))
	require.EqualError(t, err, "row 2: unexpected data after the JSON list")
	require.Len(t, rows, 1)
}

func TestRowsKnowTheirLines(t *testing.T) {
	r, err := NewReader(strings.NewReader("Sales\r\n\r\nid;note\r\n1;\"a\r\nb\"\r\n;\r\n2;c"))
	require.NoError(t, err)
	require.Equal(t, "id;note\n", r.Header())
	for _, want := range []struct {
		row  Row
		text string
	}{{Row{1, 4, []string{"1", "a\nb"}}, "1;\"a\nb\"\n"}, {Row{2, 7, []string{"2", "c"}}, "2;c"}} {
		row, err := r.Next()
		require.NoError(t, err)
		require.Equal(t, want.row, row)
		require.Equal(t, want.text, r.Text())
	}
}

// rows makes a table of n rows as it is read.
type rows struct {
	n, at int
	rest  []byte
}

func (r *rows) Read(p []byte) (int, error) {
	for len(r.rest) < len(p) && r.at < r.n {
		r.at++
		r.rest = append(strconv.AppendInt(r.rest, int64(r.at), 10), ";\"Line one\nline two\";12,50\r\n"...)
	}
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// TestManyRowsTakeTheMemoryOfOne: 16 MB go through, and the heap stays below a quarter of that.
func TestManyRowsTakeTheMemoryOfOne(t *testing.T) {
	const n = 500_000
	r, err := NewReader(io.MultiReader(strings.NewReader("id;note;amount\r\n"), &rows{n: n}))
	require.NoError(t, err)
	var most uint64
	for i := 1; i <= n; i++ {
		row, err := r.Next()
		require.NoError(t, err)
		if row.Number != i || row.Line != 2*i || row.Cells[0] != strconv.Itoa(i) || row.Cells[2] != "12,50" {
			t.Fatalf("row %d: %+v", i, row)
		}
		if i%(n/8) == 0 {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			most = max(most, m.HeapAlloc)
		}
	}
	_, err = r.Next()
	require.ErrorIs(t, err, io.EOF)
	require.Less(t, most, uint64(4<<20))
}

func TestRowsHaveALimit(t *testing.T) {
	long := strings.Repeat("x", RowMax)
	_, rows, err := read(t, strings.NewReader("a,b\n1,2\n"+long+"\n3,4\n"))
	require.EqualError(t, err, "row 2: line 3 begins a row of more than 16777216 bytes")
	require.Len(t, rows, 1)
	r, err := NewReader(strings.NewReader("a,b\n1,\"2\n" + long))
	require.NoError(t, err)
	row, err := r.Next()
	require.NoError(t, err)
	require.Equal(t, []string{"1", `"2`}, row.Cells, "a quote that nothing closes within a row's bytes")
	_, _, err = read(t, strings.NewReader(`[{"a":1},"`+long+long))
	require.ErrorContains(t, err, "more than 16777216 bytes")
	broken := errors.New("broken")
	_, _, err = read(t, io.MultiReader(strings.NewReader("a,b\n1,2\n"), iotest.ErrReader(broken)))
	require.ErrorIs(t, err, broken)
}

// FuzzReader: every text ends, in bounded time, and cut into pieces it gives the same rows.
func FuzzReader(f *testing.F) {
	for _, s := range []string{"a,b\n1,\"2\n", "sep=;\na;b\r1;\"\"x\"", "{\"a\":1}\n{}", "[{},1]", "a\t\"b\n1\t2\"\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		columns, rows, err := read(t, bytes.NewReader(b))
		columns2, rows2, err2 := read(t, iotest.HalfReader(bytes.NewReader(b)))
		require.Equal(t, err == nil, err2 == nil)
		require.Equal(t, columns, columns2)
		require.Equal(t, rows, rows2)
	})
}

// BenchmarkReader: hostile quotes cost no more than others.
func BenchmarkReader(b *testing.B) {
	for name, row := range map[string]string{"plain": "1,Anna,Bern,12.50\n", "quoted": "1,\"Anna \"\"A\"\"\",\"Bern\",12.50\n", "stray": "\"a\"b,\"\"x,\"\"x,\"\"\"x\n"} {
		b.Run(name, func(b *testing.B) {
			text := "a,b,c,d\n" + strings.Repeat(row, 50_000)
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				r, err := NewReader(strings.NewReader(text))
				for err == nil {
					_, err = r.Next()
				}
				if err != io.EOF {
					b.Fatal(err)
				}
			}
		})
	}
}
