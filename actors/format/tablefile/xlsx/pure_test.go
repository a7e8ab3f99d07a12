package xlsx

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNumberFormats(t *testing.T) {
	for _, c := range []struct{ code, stored, want string }{
		{"General", "0.30000000000000004", "0.3"},
		{"General", "12345678901234567890", "12345678901234567890"},
		{"General", "1.5E+3", "1500"},
		{"General", "-1E-20", "-1e-20"},
		{"General", "n/a", "n/a"},
		{"0.00", "3.14159", "3.14159"},
		{"#,##0", "1234567.5", "1234567.5"},
		{"0.00E+00", "12345", "12345"},
		{"# ?/?", "1.5", "1.5"},
		{"0%", "0.075", "7.5%"},
		{"0.0%", "2", "200%"},
		{`0"%"`, "7", "7%"},
		{`"$"#,##0.00_);[Red]\("$"#,##0.00\)`, "-1234.5", "-$1234.5"},
		{`#,##0.00\ [$€-407]`, "9.99", "9.99 €"},
		{`_-* #,##0_-;\-* #,##0_-`, "12", "12"},
		{`0.0 "days"`, "2.25", "2.25 days"},
		{`General" m"`, "3", "3 m"},
		{`0.0,,"M"`, "2500000", "2500000"},
		{`[>999]0.0"k";0`, "5", "5"},
		{`"yes";;"no"`, "1", "1"},
		{`0.00" CR";0.00" DR"`, "5", "5 CR"},
		{`0.00" CR";0.00" DR"`, "-5", "-5"},
		{`"▲"0.0%;"▼"0.0%`, "-0.05", "-5%"},
		{`"up "0;"down "0;"same"`, "0", "0"},
		{`#\ ##0`, "1234567", "1234567"},
		{`#\ ##0.00\ "zł"`, "1234.5", "1234.5 zł"},
		{`0#\ ##\ ##`, "12345", "01 23 45"},
		{"General", "-1234567890123456", "-1234567890123456"},
		{"h:mm", "1.0625", "PT25H30M0S"},
		{"h:mm", "45000.5", "2023-03-15T12:00:00"},
		{"00000", "1067", "01067"},
		{"00000", "1067.0", "01067"},
		{"00000", "1234567", "1234567"},
		{"00000", "1.5", "1.5"},
		{`000\-00\-0000`, "12345678", "012-34-5678"},
		{"@", "7", "7"},
		{"[Red]0", "7", "7"},
		{"dd/mm/yy", "11416", "1931-04-03"},
		{"mmm", "45000", "2023-03-15"},
		{"d-mmm", "45000.75", "2023-03-15T18:00:00"},
		{`yyyy"年"m"月"d"日"`, "45000", "2023-03-15"},
		{`[$-411]ggge"年"m"月"d"日"`, "45000", "2023-03-15"},
		{"[$-804]aaaa", "45000", "2023-03-15"},
		{"yyyy-mm-dd hh:mm", "45000", "2023-03-15T00:00:00"},
		{"yyyy-mm-dd hh:mm", "45000.99999999", "2023-03-16T00:00:00"},
		{"h:mm AM/PM", "0.333333", "08:00:00"},
		{"mm:ss.000", "0.00001736111", "00:00:01.5"},
		{"[h]:mm", "1.5208333333", "PT36H30M0S"},
		{"h:mm", "-0.25", "-PT6H0M0S"},
		{"d/m/yyyy", "1", "1900-01-01"},
		{"d/m/yyyy", "59", "1900-02-28"},
		{"d/m/yyyy", "60", "1900-02-29"},
		{"d/m/yyyy", "61", "1900-03-01"},
		{"d/m/yyyy", "-1", "1899-12-29"},
		{"d/m/yyyy", "2958465", "9999-12-31"},
		{"d/m/yyyy", "20230315", "20230315"},
	} {
		f := parseFormat(c.code)
		assert.Equal(t, c.want, f.text(c.stored, false), "%s with %s", c.stored, c.code)
	}
}

func TestBuiltinFormats(t *testing.T) {
	text := func(id int, stored string, date1904 bool) string {
		f := builtinFormat(id)
		return f.text(stored, date1904)
	}
	for _, id := range []int{14, 15, 16, 17, 27, 28, 29, 30, 31, 34, 35, 36, 50, 51, 52, 53, 54, 55, 56, 57, 58, 71, 81} {
		assert.Equal(t, "2023-03-15", text(id, "45000", false), "format %d", id)
		assert.Equal(t, "2027-03-16", text(id, "45000", true), "format %d", id)
	}
	for _, id := range []int{18, 19, 20, 21, 32, 33, 34, 35, 45, 47, 55, 56} {
		assert.Equal(t, "18:00:00", text(id, "0.75", false), "format %d", id)
		assert.Equal(t, "18:00:00", text(id, "0.75", true), "format %d", id)
	}
	for _, id := range []int{0, 1, 4, 11, 37, 44, 48, 49} {
		assert.Equal(t, "45000", text(id, "45000", false), "format %d", id)
	}
	assert.Equal(t, "1904-01-01", text(14, "0", true))
}

func TestShiftFormula(t *testing.T) {
	for formula, want := range map[string]string{
		"A1+$A1+A$1+$A$1":               "B3+$A3+B$1+$A$1",
		"SUM(A1:B2)+SUM($A$1:A1)":       "SUM(B3:C4)+SUM($A$1:B3)",
		"SUM(A:A,$B:C,1:2,$3:4)":        "SUM(B:B,$B:D,3:4,$3:6)",
		`"A1""A1"&A1`:                   `"A1""A1"&B3`,
		"'Q1 A1'!A1+Q1!A1+Jan:Dec!Z9":   "'Q1 A1'!B3+Q1!B3+Jan:Dec!AA11",
		"LOG10(A1)*1E5*1.5E+3+rate_A1":  "LOG10(B3)*1E5*1.5E+3+rate_A1",
		"Sales[[#This Row],[Q1]]+A1+PI": "Sales[[#This Row],[Q1]]+B3+PI",
		"[1]Data!A1+数据A1":               "[1]Data!B3+数据A1",
	} {
		assert.Equal(t, want, shiftFormula(formula, 2, 1))
	}
}

func TestGuessHeader(t *testing.T) {
	// Each character is a row: a digit counts its cells, "n" has four with numbers, "T" is a merged
	// title, and "." is empty.
	for layout, want := range map[string]int{
		"333": 1, "1.333": 3, "1122": 3, "12": 2, "1121": 1, "112": 1, "1131": 1, "1.211": 3, "T211": 2, "15111": 2,
		"2nn": 1, "244": 2, "1nn": 2, "455": 1,
	} {
		var rows []rowShape
		for i, c := range layout {
			switch c {
			case '.':
			case 'T':
				rows = append(rows, rowShape{number: i + 1, filled: 1, title: true})
			case 'n':
				rows = append(rows, rowShape{number: i + 1, filled: 4, numeric: true})
			default:
				rows = append(rows, rowShape{number: i + 1, filled: int(c - '0')})
			}
		}
		assert.Equal(t, want, rows[guessHeader(rows)].number, layout)
	}
}

func TestScannerReturnsEveryByte(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	doc := "\ufeff<?xml version='1.0'?>\r\n<x:a xmlns:r='n' b = 'c>d' r:id=\"&lt;1\"><!-- <e> --><e/><![CDATA[<]]>" + long + "</x:a >\n"
	s := newScanner(iotest.OneByteReader(strings.NewReader(doc)))
	var copied strings.Builder
	var tags []string
	for s.next() {
		copied.Write(s.raw)
		if s.kind == startTag {
			tags = append(tags, string(s.name)+" "+s.attr("b")+" "+s.attr(":id"))
		}
	}
	require.NoError(t, s.err)
	require.Equal(t, doc, copied.String())
	require.Equal(t, []string{"a c>d <1", "e  "}, tags)
}

func TestScannerRefusesInvalidXML(t *testing.T) {
	for _, doc := range []string{
		"", "text", "<a>", "<a></b>", "</a>", "<a><b", "<a b='></a>", "<!DOCTYPE a><a/>", "<>",
		strings.Repeat("<a>", depthMax+1) + strings.Repeat("</a>", depthMax+1),
	} {
		s := newScanner(strings.NewReader(doc))
		for more := true; more; {
			more = s.next()
		}
		assert.Error(t, s.err, "%.20s", doc)
	}
}

func TestOnlyAmbiguousTextsAreEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"shirt_x1024.jpg": "shirt_x1024.jpg", "_x1024": "_x1024", "_x1024_": "_x005F_x1024_", "_x1024\x01": "_x005F_x1024_x0001_",
	} {
		assert.Equal(t, want, escape(text))
		assert.Equal(t, text, string(unescape([]byte(want))))
	}
}

func TestLongTextIsCutWithAMark(t *testing.T) {
	fits := strings.Repeat("字", TextMax)
	text, cut := fitted(fits)
	require.False(t, cut)
	require.Equal(t, fits, text)
	text, cut = fitted(strings.Repeat("😀", 20_000))
	require.True(t, cut)
	require.InDelta(t, TextMax-1, Length(text), 1)
	require.True(t, strings.HasSuffix(text, "😀 [cut: the text has 40000 characters, and a cell holds 32767]"))
}
