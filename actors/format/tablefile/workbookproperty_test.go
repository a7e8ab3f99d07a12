package tablefile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"
)

var oddBookTexts = []string{
	"Name", "名前", " padded ", "two\nlines", "a<b>&\"c\"", "=SUM(A1)", "tab\there", "😀", "'quoted", "مدينة", "007", "+1", "]]>",
}

// generatedBook is a workbook that another library has written, with what its table means.
type generatedBook struct {
	*excelize.File
	t      *testing.T
	random *rand.Rand

	sheet  string
	header int
	names  []string
	rows   [][]string
}

func (g *generatedBook) cell(row, column int) string {
	name, err := excelize.CoordinatesToCellName(column+1, row)
	require.NoError(g.t, err)
	return name
}

func (g *generatedBook) text() string { return oddBookTexts[g.random.IntN(len(oddBookTexts))] }

// setRandom sets a cell to a value of a random type, and returns the text that it must be read as.
func (g *generatedBook) setRandom(cell string) string {
	set := func(value any, style excelize.Style, want string) string {
		id, err := g.NewStyle(&style)
		require.NoError(g.t, err)
		require.NoError(g.t, g.SetCellValue(g.sheet, cell, value))
		require.NoError(g.t, g.SetCellStyle(g.sheet, cell, cell, id))
		return want
	}
	n := g.random.IntN(9000) + 1
	day := time.Date(1905+g.random.IntN(200), 1, n%365, 0, 0, 0, 0, time.UTC)
	zip := "00000"
	switch g.random.IntN(11) {
	case 0:
		return set(nil, excelize.Style{Font: &excelize.Font{Bold: true}}, "")
	case 1:
		return set(-n, excelize.Style{NumFmt: 3}, fmt.Sprint(-n))
	case 2:
		return set(float64(n)+0.125, excelize.Style{NumFmt: 2}, fmt.Sprint(n, ".125"))
	case 3:
		return set(n%2 == 0, excelize.Style{}, strings.ToUpper(fmt.Sprint(n%2 == 0)))
	case 4:
		return set(day, excelize.Style{NumFmt: 14}, day.Format(time.DateOnly))
	case 5:
		moment := day.Add(time.Duration(n) * time.Second)
		return set(moment, excelize.Style{NumFmt: 22}, moment.Format("2006-01-02T15:04:05"))
	case 6:
		return set(float64(n)/100, excelize.Style{NumFmt: 9}, fmt.Sprint(n, "%"))
	case 7:
		return set(n, excelize.Style{CustomNumFmt: &zip}, fmt.Sprintf("%05d", n))
	case 8:
		require.NoError(g.t, g.SetCellFormula(g.sheet, cell, "1+1"))
		return ""
	case 9:
		runs := []excelize.RichTextRun{{Text: "a ", Font: &excelize.Font{Bold: true}}, {Text: "b"}}
		require.NoError(g.t, g.SetCellRichText(g.sheet, cell, runs))
		return "a b"
	}
	text := g.text()
	return set(text, excelize.Style{}, text)
}

func generateBook(t *testing.T, seed uint64) *generatedBook {
	g := &generatedBook{File: excelize.NewFile(), t: t, random: rand.New(rand.NewPCG(seed, 0)), sheet: "Q1 & <数据>"}
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	date1904 := seed%4 == 0
	require.NoError(t, g.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: &date1904}))
	require.NoError(t, g.SetSheetName("Sheet1", g.sheet))
	_, err := g.NewSheet("Other")
	require.NoError(t, err)
	require.NoError(t, g.SetCellValue("Other", "B2", g.text()))
	width, height := 3+g.random.IntN(4), 4+g.random.IntN(8)
	if g.header = 1 + 2*g.random.IntN(2); g.header > 1 {
		require.NoError(t, g.SetCellValue(g.sheet, "A1", "Title"))
		require.NoError(t, g.MergeCell(g.sheet, "A1", g.cell(1, width+3)))
	}
	for column, i := range g.random.Perm(len(oddBookTexts))[:width] {
		g.names = append(g.names, oddBookTexts[i])
		require.NoError(t, g.SetCellValue(g.sheet, g.cell(g.header, column), oddBookTexts[i]))
	}
	for i := range height {
		row := []string{fmt.Sprint("row ", i)}
		require.NoError(t, g.SetCellValue(g.sheet, g.cell(g.header+1+i, 0), row[0]))
		for column := 1; column < width; column++ {
			row = append(row, g.setRandom(g.cell(g.header+1+i, column)))
		}
		g.rows = append(g.rows, row)
	}
	whole := g.cell(g.header, 0) + ":" + g.cell(g.header+height, width-1)
	switch seed % 3 {
	case 0:
		require.NoError(t, g.AddTable(g.sheet, &excelize.Table{Range: whole}))
		return g
	case 1:
		require.NoError(t, g.AutoFilter(g.sheet, whole, nil))
	}
	for i := 0; i+1 < height; i += 2 + g.random.IntN(2) { // Ranges can reach beyond the last column.
		left := 1 + g.random.IntN(width-1)
		right, top := left+g.random.IntN(3), g.header+1+i
		for column := left; column <= min(right, width-1); column++ {
			g.rows[i][column], g.rows[i+1][column] = "", ""
		}
		require.NoError(t, g.MergeCell(g.sheet, g.cell(top, left), g.cell(top+1, right)))
		require.NoError(t, g.SetCellStr(g.sheet, g.cell(top, left), "merged"))
		g.rows[i][left], g.rows[i+1][left] = "merged", "merged"
	}
	return g
}

// TestGeneratedWorkbooksKeepEverythingElse reads generated workbooks and adds a column. Without the
// new cells and the wider ranges, the output must be the input byte for byte. WORKBOOK_SAMPLES can
// name a folder that gets the files, for checks with other programs.
func TestGeneratedWorkbooksKeepEverythingElse(t *testing.T) {
	newCell := regexp.MustCompile(`(?s)<c r="([A-Z]+)\d+"( s="\d+")? t="inlineStr"><is><t xml:space="preserve">new.*?</c>`)
	newTableColumn := regexp.MustCompile(`<tableColumn id="\d+" name="new[^>]*/>| count="\d+"`)
	rightEdge := regexp.MustCompile(`(<(?:dimension|autoFilter|table)\b[^>]* ref=")[^"]*|(!\$A\$\d+):\$[A-Z]+`)
	normal := func(part string) string {
		return rightEdge.ReplaceAllString(newTableColumn.ReplaceAllString(newCell.ReplaceAllString(part, ""), ""), "$1$2")
	}
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := generateBook(t, seed)
			in, err := g.WriteToBuffer()
			require.NoError(t, err)
			s, err := openBook(in.Bytes(), Options{})
			require.NoError(t, err)
			require.Equal(t, g.names, s.Columns())
			rows := bookRows(t, s)
			require.Len(t, rows, len(g.rows))
			texts := []string{"new " + g.text()} // the name and the values of the new column
			for i, row := range rows {
				require.Equal(t, g.rows[i], slices.Concat(row.Cells, make([]string, len(g.names)-len(row.Cells))))
				texts = append(texts, fmt.Sprint("new ", i, g.text()))
			}

			out, _ := fillBook(t, in.Bytes(), "out.xlsx", Added{Name: texts[0]}, texts[1:]...)
			before, after := unpackBook(t, in.Bytes()), unpackBook(t, out)
			require.Len(t, after, len(before))
			for name, part := range before {
				require.Equal(t, normal(part), normal(after[name]), name)
			}
			f, err := excelize.OpenReader(bytes.NewReader(out))
			require.NoError(t, err)
			defer f.Close()
			column := newCell.FindStringSubmatch(after[firstSheetPart])[1]
			for i, want := range texts {
				got, err := f.GetCellValue(g.sheet, fmt.Sprint(column, g.header+i)) // It follows merged ranges.
				require.NoError(t, err)
				require.Equal(t, want, got)
			}
			if seed%3 < 2 {
				require.Contains(t, fmt.Sprint(after), fmt.Sprintf(`<autoFilter ref="A%d:%s%d"`, g.header, column, g.header+len(rows)))
			}
			if dir := os.Getenv("WORKBOOK_SAMPLES"); dir != "" {
				require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(seed, "-in.xlsx")), in.Bytes(), 0o600))
				require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(seed, "-out.xlsx")), out, 0o600))
			}
		})
	}
}
