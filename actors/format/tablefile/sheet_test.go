package tablefile

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func write(t *testing.T, name string, b []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, b, 0o600))
	return path
}

// readAll returns the columns and the cells of all rows.
func readAll(t *testing.T, path string, o Options) (columns []string, rows [][]string) {
	t.Helper()
	s, err := Open(path, o)
	require.NoError(t, err)
	defer s.Close()
	for {
		r, err := s.Next()
		if errors.Is(err, io.EOF) {
			return s.Columns(), rows
		}
		require.NoError(t, err)
		rows = append(rows, r.Cells)
	}
}

// rewrite adds a column, whose values are those of the first one in capitals.
func rewrite(t *testing.T, path, format string, added Added, o WriterOptions) string {
	t.Helper()
	s, err := Open(path, Options{})
	require.NoError(t, err)
	columns, _ := readAll(t, path, Options{})
	var b bytes.Buffer
	w, err := Create(&b, format, s, columns, []Added{added}, o)
	require.NoError(t, err)
	for {
		r, err := s.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		require.NoError(t, w.Write(r, []string{strings.ToUpper(r.Cells[0])}))
	}
	require.NoError(t, w.Close())
	require.NoError(t, s.Close())
	return write(t, "out."+format, b.Bytes())
}

var people = "Name;City;Größe\nJosé;Zürich;1,80\n\"Mül\"\"ler; Anna\";Köln;1,65\n"

// TestTextsAsTheyAreSaved: eight encodings and separators, and the lines that programs put above a table, give the same cells.
func TestTextsAsTheyAreSaved(t *testing.T) {
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(people)
	require.NoError(t, err)
	latin, err := charmap.Windows1252.NewEncoder().String(people)
	require.NoError(t, err)
	want := [][]string{{"José", "Zürich", "1,80"}, {`Mül"ler; Anna`, "Köln", "1,65"}}
	for name, text := range map[string]string{
		"UTF-8": people, "UTF-8 with a mark": "\ufeff" + people, "UTF-16": utf16, "windows-1252": latin, "sep=": "sep=;\n" + people,
		"tabs": "Name\tCity\tGröße\nJosé\tZürich\t1,80\n\"Mül\"\"ler; Anna\"\tKöln\t1,65\n", "CRLF": strings.ReplaceAll(people, "\n", "\r\n"), "a title": "Our people\n\n" + people,
	} {
		t.Run(name, func(t *testing.T) {
			columns, rows := readAll(t, write(t, "people.csv", []byte(text)), Options{})
			require.Equal(t, []string{"Name", "City", "Größe"}, columns)
			require.Equal(t, want, rows)
		})
	}
}

func TestChineseIsDetected(t *testing.T) {
	text := "姓名,城市,说明\n" + strings.Repeat("王小明,北京,他在一家软件公司工作，喜欢读书和旅行\n李雷,上海,这是一个关于数据清洗的表格\n", 20)
	gbk, err := simplifiedchinese.GBK.NewEncoder().String(text)
	require.NoError(t, err)
	columns, rows := readAll(t, write(t, "people.csv", []byte(strings.Repeat("a,b,c\n", 0)+gbk)), Options{})
	require.Equal(t, []string{"姓名", "城市", "说明"}, columns)
	require.Equal(t, []string{"王小明", "北京", "他在一家软件公司工作，喜欢读书和旅行"}, rows[0])
	_, rows = readAll(t, write(t, "people.csv", []byte(gbk)), Options{Encoding: "gbk"})
	require.Equal(t, "李雷", rows[1][0])
}

// TestCellsStay: with a new column every other cell is what it was, in each format and between them.
func TestCellsStay(t *testing.T) {
	book := excelize.NewFile()
	require.NoError(t, book.SetSheetRow("Sheet1", "A1", &[]any{"People of 2026"}))
	require.NoError(t, book.SetSheetRow("Sheet1", "A3", &[]any{"Name", "City", "Born"}))
	require.NoError(t, book.SetSheetRow("Sheet1", "A4", &[]any{"josé", "@not a formula", 1980}))
	require.NoError(t, book.SetSheetRow("Sheet1", "A5", &[]any{"007", "", 1981.5}))
	var xlsx, pq bytes.Buffer
	require.NoError(t, book.Write(&xlsx))
	type person struct {
		Name string    `parquet:"Name"`
		City *string   `parquet:"City,optional"`
		Born time.Time `parquet:"Born,timestamp(millisecond)"`
		Tags []string  `parquet:"Tags,list"`
		N    int64     `parquet:"A"`
	}
	city := "Köln"
	require.NoError(t, parquet.Write(&pq, []person{{"josé", &city, time.Date(1980, 1, 2, 3, 4, 5, 0, time.UTC), []string{"a", "b"}, 7}, {"007", nil, time.Time{}, nil, -1}}))
	for name, b := range map[string][]byte{
		"a.csv": []byte("Name;City\njosé;\"=a;b\"\n007;\n"), "a.tsv": []byte("Name\tCity\njosé\tx y\n"), "one.csv": []byte("Name\njosé\n\"a, b\"\n"), "a.jsonl": []byte(`{"Name":"josé","City":{"zip":[1,2]},"Extra":1}` + "\n" + `{"Name":"007","Extra":null}` + "\n"),
		"a.xlsx": xlsx.Bytes(), "a.parquet": pq.Bytes(),
	} {
		for _, to := range Formats() {
			t.Run(name+" to "+to, func(t *testing.T) {
				path := write(t, name, b)
				columns, rows := readAll(t, path, Options{})
				got, after := readAll(t, rewrite(t, path, to, Added{Name: "Upper"}, WriterOptions{}), Options{})
				require.Equal(t, append(columns, "Upper"), got)
				require.Len(t, after, len(rows))
				for i := range rows {
					want := append(append([]string{}, rows[i]...), make([]string, len(columns)-len(rows[i]))...)
					want = append(want, strings.ToUpper(rows[i][0]))
					have := append(append([]string{}, after[i]...), make([]string, len(want)-len(after[i]))...)
					require.Equal(t, want, have)
				}
			})
		}
	}
}

// TestAFormatStaysWhole: what a table has beyond texts is kept where the format is the same.
func TestAFormatStaysWhole(t *testing.T) {
	b, err := os.ReadFile(rewrite(t, write(t, "a.jsonl", []byte(`{"b":"x","a":{"n":[1,2.50]},"t":true}`)), JSONL, Added{Name: "n", Bare: true}, WriterOptions{}))
	require.NoError(t, err)
	require.Equal(t, `{"b":"x","a":{"n":[1,2.50]},"t":true,"n":"X"}`+"\n", string(b))

	book := excelize.NewFile()
	require.NoError(t, book.SetSheetRow("Sheet1", "A1", &[]any{"n", "twice"}))
	require.NoError(t, book.SetCellValue("Sheet1", "A2", 2))
	require.NoError(t, book.SetCellFormula("Sheet1", "B2", "A2*2"))
	_, err = book.NewSheet("Other")
	require.NoError(t, err)
	var x bytes.Buffer
	require.NoError(t, book.Write(&x))
	out, err := excelize.OpenFile(rewrite(t, write(t, "a.xlsx", x.Bytes()), XLSX, Added{Name: "more"}, WriterOptions{}))
	require.NoError(t, err)
	defer out.Close()
	f, err := out.GetCellFormula("Sheet1", "B2")
	require.NoError(t, err)
	require.Equal(t, "A2*2", f)
	require.Equal(t, []string{"Sheet1", "Other"}, out.GetSheetList())

	type row struct {
		Z int64   `parquet:"z"`
		A float64 `parquet:"a"`
	}
	var p bytes.Buffer
	require.NoError(t, parquet.Write(&p, []row{{1, 0.5}, {2, 1.5}}))
	type more struct {
		Z    int64   `parquet:"z"`
		A    float64 `parquet:"a"`
		More string  `parquet:"more,optional"`
	}
	rows, err := parquet.ReadFile[more](rewrite(t, write(t, "a.parquet", p.Bytes()), Parquet, Added{Name: "more"}, WriterOptions{}))
	require.NoError(t, err)
	require.Equal(t, []more{{1, 0.5, "1"}, {2, 1.5, "2"}}, rows)
}

func TestAColumnIsReplaced(t *testing.T) {
	path := write(t, "a.csv", []byte("name,city\nx,Rome\n"))
	for _, format := range Formats() {
		columns, rows := readAll(t, rewrite(t, path, format, Added{Name: "name"}, WriterOptions{}), Options{})
		require.Equal(t, []string{"name", "city"}, columns, format)
		require.Equal(t, [][]string{{"X", "Rome"}}, rows, format)
	}
}

func TestSpreadsheetsRunNoAnswer(t *testing.T) {
	for in, want := range map[string]string{"": "", "x": "x", "=1+1": "'=1+1", "@x": "'@x", "+49 (30) 123-4": "+49 (30) 123-4", "-5.5": "-5.5", "-x": "'-x", "+1+cmd": "'+1+cmd"} {
		require.Equal(t, want, textio.EscapeFormula(in))
	}
	path := rewrite(t, write(t, "a.csv", []byte("name\n=1+1\n")), XLSX, Added{Name: "more"}, WriterOptions{})
	book, err := excelize.OpenFile(path)
	require.NoError(t, err)
	defer book.Close()
	for _, cell := range []string{"A2", "B2"} {
		f, err := book.GetCellFormula("Sheet1", cell)
		require.NoError(t, err)
		require.Empty(t, f)
		v, err := book.GetCellValue("Sheet1", cell)
		require.NoError(t, err)
		require.Equal(t, "=1+1", v)
	}
}

func TestWhatIsNoTable(t *testing.T) {
	for text, want := range map[string]string{
		"%PDF-1.4": "a PDF document", "a,b\n1,2,3\n": "line 2 has 3 cells, and the header has 2 columns", "": "empty",
	} {
		s, err := Open(write(t, "a.csv", []byte(text)), Options{})
		if err == nil {
			_, err = s.Next()
		}
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err))
		require.NotEmpty(t, fault.RemedyOf(err))
	}
	_, err := Open(filepath.Join(t.TempDir(), "none.csv"), Options{})
	require.ErrorContains(t, err, "no such file")
}

// TestLimitsOfWorkbooks: one that is too large is refused by the list of its files, before any of them is unpacked.
func TestLimitsOfWorkbooks(t *testing.T) {
	pack := func(names int, bytesOfOne int) []byte {
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for i := range names {
			w, err := z.Create(fmt.Sprintf("xl/%06d", i))
			require.NoError(t, err)
			_, err = w.Write(make([]byte, bytesOfOne))
			require.NoError(t, err)
		}
		require.NoError(t, z.Close())
		return b.Bytes()
	}
	for want, b := range map[string][]byte{
		"more than 1 MB when it is unpacked": pack(3, 400_000), "the limit for workbooks is 1 MB": pack(10_000, 0), "too many files": pack(20_000, 0), "cannot be read as a table": pack(1, 0),
	} {
		packed := int64(10e6)
		if strings.HasPrefix(want, "the limit") {
			packed = 1e6
		}
		o := Options{PackedMax: packed, UnpackedMax: 1e6, Sheet: "x"}
		_, err := Open(write(t, "a.xlsx", b), o)
		require.ErrorContains(t, err, want)
		if want != "cannot be read as a table" {
			require.Equal(t, fault.TooLarge, fault.KindOf(err))
			require.Contains(t, fault.RemedyOf(err), "CSV or Parquet")
		}
	}
	lying := pack(1, 64<<20)
	for at := range lying { // the list says that the file has 16 bytes
		if bytes.HasPrefix(lying[at:], []byte("PK\x01\x02")) {
			copy(lying[at+24:], []byte{16, 0, 0, 0})
		}
	}
	path := write(t, "a.xlsx", lying)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Open(path, Options{PackedMax: 1e6, UnpackedMax: 1e6})
	runtime.ReadMemStats(&after)
	require.ErrorContains(t, err, "cannot be read as a table")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(16<<20), "it is not unpacked beyond what the list says")
}

// BenchmarkRewrite measures rows a second, in each format.
func BenchmarkRewrite(b *testing.B) {
	var text strings.Builder
	text.WriteString("name,city\n")
	for i := range 10_000 {
		fmt.Fprintf(&text, "person %d,Rome\n", i)
	}
	path := filepath.Join(b.TempDir(), "a.csv")
	require.NoError(b, os.WriteFile(path, []byte(text.String()), 0o600))
	for _, format := range Formats() {
		b.Run(format, func(b *testing.B) {
			for b.Loop() {
				s, err := Open(path, Options{})
				require.NoError(b, err)
				w, err := Create(io.Discard, format, s, []string{"name", "city"}, []Added{{Name: "x"}}, WriterOptions{})
				require.NoError(b, err)
				for {
					r, err := s.Next()
					if errors.Is(err, io.EOF) {
						break
					}
					require.NoError(b, errors.Join(err, w.Write(r, []string{"v"})))
				}
				require.NoError(b, errors.Join(w.Close(), s.Close()))
			}
			b.ReportMetric(10_000*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}
