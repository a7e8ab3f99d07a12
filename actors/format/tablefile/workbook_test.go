package tablefile

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// bookParts has the parts of a workbook by name.
type bookParts map[string]string

const (
	firstSheetPart = "xl/worksheets/sheet1.xml"
	workbookPart   = "xl/workbook.xml"
	typesPart      = "[Content_Types].xml"
	linksPart      = "xl/_rels/workbook.xml.rels"
)

func linkXML(id, kind, target string) string {
	return fmt.Sprintf(`<Relationship Id="%s" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/%s" Target="%s"/>`,
		id, kind, target)
}

// bookOf returns a workbook with the sheets S1, S2 and so on. Style 1 is a date.
func bookOf(sheets ...string) bookParts {
	b := bookParts{
		typesPart: `<Types><Override PartName="/xl/workbook.xml" ` +
			`ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/></Types>`,
		"_rels/.rels":   "<Relationships>" + linkXML("r", "officeDocument", workbookPart) + "</Relationships>",
		"xl/styles.xml": `<styleSheet><cellXfs><xf/><xf numFmtId="14"/></cellXfs></styleSheet>`,
	}
	var list, links string
	for i, sheet := range sheets {
		name := fmt.Sprintf("worksheets/sheet%d.xml", i+1)
		b["xl/"+name] = sheet
		list += fmt.Sprintf(`<sheet name="S%d" r:id="r%[1]d"/>`, i+1)
		links += linkXML(fmt.Sprint("r", i+1), "worksheet", name)
	}
	b[workbookPart] = `<workbook xmlns:r="r"><sheets>` + list + `</sheets></workbook>`
	b[linksPart] = "<Relationships>" + links + "</Relationships>"
	return b
}

// sheetXML returns a sheet. Rows are separated by "|" and cells by ",". A cell that starts with a
// space or ">" is the rest of its tag and its content. tail follows the rows.
func sheetXML(rows, tail string) string {
	out := "<worksheet><sheetData>"
	for r, row := range strings.Split(rows, "|") {
		out += fmt.Sprintf(`<row r="%d">`, r+1)
		for c, text := range strings.Split(row, ",") {
			if text == "" {
				continue
			}
			if text[0] != ' ' && text[0] != '>' {
				text = ` t="inlineStr"><is><t>` + text + "</t></is>"
			}
			out += fmt.Sprintf(`<c r="%c%d"%s</c>`, 'A'+c, r+1, text)
		}
		out += "</row>"
	}
	return out + "</sheetData>" + tail + "</worksheet>"
}

func mergesXML(refs ...string) string {
	return `<mergeCells><mergeCell ref="` + strings.Join(refs, `"/><mergeCell ref="`) + `"/></mergeCells>`
}

// with returns the workbook with a replacement in a part. An empty old text sets the whole part.
func (b bookParts) with(part, old, text string) bookParts {
	b = maps.Clone(b)
	if old != "" {
		text = strings.Replace(b[part], old, text, 1)
	}
	b[part] = text
	return b
}

func (b bookParts) withTable(attributes string) bookParts {
	return b.with("xl/worksheets/_rels/sheet1.xml.rels", "", "<Relationships>"+linkXML("t", "table", "../table.xml")+"</Relationships>").
		with("xl/table.xml", "", `<table displayName="T" `+attributes+`><autoFilter ref="A1:B2"/><tableColumns count="2">`+
			`<tableColumn id="1" name="a"/><tableColumn id="7" name="b"/></tableColumns></table>`)
}

func (b bookParts) pack(t *testing.T) []byte {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(b)) {
		w, err := z.Create(name)
		require.NoError(t, err)
		_, err = io.WriteString(w, b[name])
		require.NoError(t, err)
	}
	require.NoError(t, z.Close())
	return out.Bytes()
}

// unpackBook returns the parts of a workbook, which must be well-formed.
func unpackBook(t *testing.T, data []byte) bookParts {
	z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	require.NoError(t, err)
	b := bookParts{}
	for _, f := range z.File {
		r, err := f.Open()
		require.NoError(t, err)
		content, err := io.ReadAll(r)
		require.NoError(t, err)
		if b[f.Name] = string(content); strings.HasSuffix(f.Name, ".xml") {
			require.NoError(t, xml.Unmarshal(content, new(struct{})), f.Name)
		}
	}
	return b
}

// memoryBook is a File in memory.
type memoryBook struct{ *bytes.Reader }

func (memoryBook) Close() error { return nil }

func openBook(data []byte, o Options) (*Source, error) {
	o.Flags = true
	return OpenFile(memoryBook{bytes.NewReader(data)}, "in.xlsx", o)
}

func bookRows(t *testing.T, s *Source) (rows []Row) {
	for {
		row, err := s.Next()
		if errors.Is(err, io.EOF) {
			return rows
		}
		require.NoError(t, err)
		rows = append(rows, row)
	}
}

// bookText returns the columns and rows in the notation of sheetXML, and the notes.
func bookText(t *testing.T, data []byte, o Options) (table, notes string) {
	s, err := openBook(data, o)
	require.NoError(t, err)
	table = strings.Join(s.Columns(), ",")
	for _, row := range bookRows(t, s) {
		table += "|" + strings.Join(row.Cells, ",")
	}
	return table, strings.Join(s.Notes, "\n")
}

// fillBook writes a table as a workbook, with one of values for each of its first rows.
func fillBook(t *testing.T, data []byte, name string, added Added, values ...string) (out []byte, notes string) {
	s, err := openBook(data, Options{})
	require.NoError(t, err)
	var b bytes.Buffer
	w, err := Create(&b, XLSX, s, s.Columns(), []Added{added}, WriterOptions{Name: name})
	require.NoError(t, err)
	for i, row := range bookRows(t, s)[:len(values)] {
		require.NoError(t, w.Write(row, values[i:i+1]))
	}
	require.NoError(t, w.Close())
	return b.Bytes(), strings.Join(s.Notes, "\n")
}

func TestWorkbookIsRead(t *testing.T) {
	plain := bookOf(sheetXML("a,b|1,2", ""))
	two := bookOf(sheetXML("a|1", ""), sheetXML("b|2", ""))
	dated := bookOf(sheetXML(`d| s="1"><v>11416</v>`, ""))
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().
		String(`<?xml version="1.0" encoding="UTF-16"?>` + sheetXML("名|é", ""))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		book       bookParts
		o          Options
		want, note string
	}{
		"date":      {book: dated, want: "d|1931-04-03"},
		"1904 date": {book: dated.with(workbookPart, "<sheets>", `<workbookPr date1904="true"/><sheets>`), want: "d|1935-04-04"},
		"style with a fallback": {book: dated.with("xl/styles.xml", "<xf/>",
			"<mc:AlternateContent><mc:Choice><xf/></mc:Choice><mc:Fallback><xf/></mc:Fallback></mc:AlternateContent>"),
			want: "d|1931-04-03"},
		"ISO date": {book: bookOf(sheetXML(`d| s="1" t="d"><v>2024-02-29T00:00:00Z</v>`, "")), want: "d|2024-02-29"},
		"types": {book: bookOf(sheetXML(`a,b,c| t="b"><v>0</v>, t="e"><v>#N/A</v>, t="str"><f>x</f><v>x_x000A_&#233;</v>`, "")),
			want: "a,b,c|FALSE,#N/A,x\né"},
		"rich text": {book: bookOf(sheetXML(`a| t="s"><v>1</v>`, "")).
			with("xl/sharedStrings.xml", "", `<sst><si/><si><r><t>東</t></r><r><t>京</t></r><rPh><t>トウ</t></rPh></si></sst>`), want: "a|東京"},
		"UTF-16": {book: bookOf(utf16), want: "名|é"},
		"merged rows": {book: bookOf(sheetXML("a,b|x,1|,2|,|,4|,5", mergesXML("A2:A5"))),
			want: "a,b|x,1|x,2|x,4|,5", note: "merged over rows, such as A2:A5"},
		"header of two rows": {book: bookOf(sheetXML("name,address|,city,zip|x,y,z", mergesXML("A1:A2", "B1:C1"))),
			want: "name,city,zip|x,y,z", note: "row 2 is taken as the header"},
		"title":            {book: bookOf(sheetXML("title||a,b|1,2", "")), want: "a,b|1,2", note: "--header-row N"},
		"note beside data": {book: bookOf(sheetXML("a|1|2,note|3", "")), want: "a,column_2|1|2,note|3"},
		"header of a filter": {book: bookOf(sheetXML("by,me|a,b|1,2", `<autoFilter ref="A2:B3"/>`)),
			want: "a,b|1,2", note: "row 2 is taken"},
		"index of pandas": {book: bookOf(sheetXML(",a|><v>0</v>,x|><v>1</v>,y", "")), want: "column_1,a|0,x|1,y"},
		"header far down": {book: bookOf(sheetXML(strings.Repeat("|", 30)+"a|1", "")), want: "a|1"},
		"header row":      {book: bookOf(sheetXML("x,y|a,b|1,2", "")), o: Options{HeaderRow: 2}, want: "a,b|1,2"},
		"no header":       {book: plain, o: Options{NoHeader: true}, want: "column_1,column_2|a,b|1,2"},
		"duplicate names": {book: bookOf(sheetXML("a,a|1,2", "")), want: "a,a_2|1,2", note: "more than once"},
		"totals": {book: bookOf(sheetXML("a,b|1,2|sum,2", "")).withTable(`ref="A1:B3" totalsRowCount="1"`),
			want: "a,b|1,2", note: "totals"},
		"formula without value": {book: bookOf(sheetXML("a,b|1,><f>A2</f><v></v>", "")),
			want: "a,b|1", note: "without a stored value are read as empty cells (1, the first in B2)"},
		"formula with empty text": {book: bookOf(sheetXML(`a,b|1, t="str"><f>""</f><v></v>`, "")), want: "a,b|1"},
		"formula never calculated": {book: bookOf(sheetXML("a,b|1,><f>A2</f><v>0</v>", "")).
			with(workbookPart, "</sheets>", `</sheets><calcPr fullCalcOnLoad="1"/>`), want: "a,b|1,0", note: "never calculated"},
		"hidden sheet":       {book: two.with(workbookPart, `"S1"`, `"S1" state="veryHidden"`), want: "b|2", note: "S1 (hidden)"},
		"named hidden sheet": {book: two.with(workbookPart, `"S1"`, `"S1" state="hidden"`), o: Options{Sheet: "s1"}, want: "a|1"},
		"empty first sheet":  {book: two.with(firstSheetPart, "", sheetXML("", "")), want: "b|2", note: `the sheet "S2" is read`},
		"chart sheet":        {book: two.with(linksPart, `/worksheet"`, `/chartsheet"`), want: "b|2"},
	} {
		t.Run(name, func(t *testing.T) {
			table, notes := bookText(t, c.book.pack(t), c.o)
			require.Equal(t, c.want, table)
			require.Contains(t, notes, c.note)
			require.Equal(t, c.note == "", notes == "", notes)
		})
	}
}

func TestWorkbookNamesTheSheetWithAColumn(t *testing.T) {
	data := bookOf(sheetXML("a|1", ""), sheetXML("b|1", ""), sheetXML("title||b,c|1,2", "")).pack(t)
	for wanted, hint := range map[string]string{
		"a": "", "C": `the sheet "S3" has that column: use --sheet "S3"`,
		"z": "if the names are in another row or missing, use --header-row N or --no-header",
	} {
		s, err := openBook(data, Options{Wanted: []string{wanted}})
		require.NoError(t, err)
		assert.Equal(t, hint, s.Hint)
	}
}

func TestWorkbookIsRefused(t *testing.T) {
	plain := bookOf(sheetXML("a|1|2", ""))
	changed := func(old, text string) []byte { return plain.with(firstSheetPart, old, text).pack(t) }
	container := func(stream string) []byte {
		b := append([]byte("\xd0\xcf\x11\xe0"), make([]byte, 508)...)
		b[30] = 9
		return append(b, strings.Join(strings.Split(stream, ""), "\x00")...)
	}
	shared := bookOf(sheetXML("a", "")).with("xl/sharedStrings.xml", "", "<sst><si><t>"+strings.Repeat("x", 30_000)+"</t></si></sst>")
	withRows := func(rows string) []byte {
		return shared.with(firstSheetPart, "</sheetData>", rows+"</sheetData>").pack(t)
	}
	const sharedCell = `<c t="s"><v>0</v></c>`
	limits := Options{PackedMax: 1e6, UnpackedMax: 1e6}
	for want, c := range map[string]struct {
		data []byte
		o    Options
	}{
		"binary Excel workbook":              {data: plain.with("_rels/.rels", ".xml", ".bin").with("xl/workbook.bin", "", "x").pack(t)},
		"encrypted with a password":          {data: container("EncryptedPackage")},
		"of the old format":                  {data: container("Workbook")},
		"zip archive is incomplete":          {data: plain.pack(t)[:900]},
		"the XML is incomplete":              {data: changed("</sheetData></worksheet>", "")},
		"row 1 is stored after row 3":        {data: changed("</sheetData>", `<row r="1"/></sheetData>`)},
		`"XFE3" is invalid`:                  {data: changed("A3", "XFE3")},
		"more than 16384 cells":              {data: changed("</row>", strings.Repeat("<c/>", 16384)+"</row>")},
		"which does not exist":               {data: changed("</row>", sharedCell+"</row>")},
		`the sheet "S1" is missing`:          {data: plain.with(linksPart, "sheet1", "other").pack(t)},
		"all sheets of the workbook":         {data: changed("", sheetXML("", ""))},
		"all visible sheets":                 {data: plain.with(workbookPart, `"S1"`, `"S1" state="hidden"`).pack(t)},
		"only formulas without":              {data: changed("", sheetXML("><f>1</f>", ""))},
		`has no sheet "x"`:                   {plain.pack(t), Options{Sheet: "x"}},
		"the header row 9":                   {plain.pack(t), Options{HeaderRow: 9}},
		"row 2 has more than 16 MiB of text": {data: withRows("<row>" + strings.Repeat(sharedCell, 1000) + "</row>")},
		"10 MB when they are decoded":        {withRows(strings.Repeat("<row>"+sharedCell+"</row>", 1000)), limits},
	} {
		t.Run(want, func(t *testing.T) {
			_, err := openBook(c.data, c.o)
			require.ErrorContains(t, err, want)
			require.Contains(t, []fault.Kind{fault.Invalid, fault.TooLarge}, fault.KindOf(err))
			require.NotEmpty(t, fault.RemedyOf(err))
		})
	}
}

func TestWorkbookIsEdited(t *testing.T) {
	plain := bookOf(sheetXML("a,b|1,2", ""))
	filtered := bookOf(sheetXML("a,b|1,2", `<autoFilter ref="A1:B2"><sortState ref="A2:B2"/></autoFilter>`)).with(workbookPart, "</sheets>",
		`</sheets><definedNames><definedName name="_xlnm._FilterDatabase" localSheetId="0">S1!$A$1:$B$2</definedName></definedNames>`)
	for name, c := range map[string]struct {
		book       bookParts
		added      Added
		values     []string
		want, note string
		has        map[string]string // a text in each part that changes, besides the sheet
	}{
		"merged columns": {book: bookOf(sheetXML("a,b|1,2", mergesXML("B1:C1", "B2:C2"))), want: "a,b,column_3,q|1,2,,x"},
		"merged title":   {book: bookOf(sheetXML("title|a,b|1,2", mergesXML("A1:H1"))), want: "a,b,q|1,2,x", note: "header"},
		"empty cell in the last column": {book: bookOf(sheetXML("a,b|1,2", "")).with(firstSheetPart, "</row></sheetData>",
			`<c r="XFD2" s="1"/></row></sheetData>`),
			want: "a,b,q|1,2,x",
			has:  map[string]string{firstSheetPart: `</c><c r="XFD2" s="1"/>`}},
		"array that spills": {book: bookOf(sheetXML(`a,b|1,><f t="array" ref="B2:C2">x</f><v>2</v>`, "")),
			want: "a,b,column_3,q|1,2,,x"},
		"filter": {book: filtered, want: "a,b,q|1,2,x",
			has: map[string]string{
				firstSheetPart: `<autoFilter ref="A1:C2"><sortState ref="A2:C2"/>`, workbookPart: ">S1!$A$1:$C$2</definedName>",
			}},
		"table": {book: plain.withTable(`ref="A1:B2"`), added: Added{Name: "q\n\"<"}, want: "a,b,q\n\"<|1,2,x",
			has: map[string]string{"xl/table.xml": `ref="A1:C2"><autoFilter ref="A1:C2"/><tableColumns count="3">` +
				`<tableColumn id="1" name="a"/><tableColumn id="7" name="b"/>` +
				`<tableColumn id="8" name="q_x000a_&quot;&lt;"/></tableColumns>`}},
		"table with a note further right": {book: bookOf(sheetXML("a,b|1,2,,note", "")).withTable(`ref="A1:B2"`),
			want: "a,b,q,column_4|1,2,x,note", has: map[string]string{"xl/table.xml": `count="3"`}},
		"table with a note beside it": {book: bookOf(sheetXML("a,b|1,2,note", "")).withTable(`ref="A1:B2"`),
			want: "a,b,column_3,q|1,2,note,x", note: "the cells beside it are in use"},
		"table with the name in other case": {book: plain.withTable(`ref="A1:B2"`), added: Added{Name: "B"},
			want: "a,b,B|1,2,x", note: "differ in more than case"},
		"table further down": {book: bookOf(sheetXML("x,y|1,2"+strings.Repeat("|", 3)+"a,b", "")).withTable(`ref="B5:C6"`),
			want: "x,y,column_3,q|1,2,,x|a,b", note: `not part of the table "T"`},
		"hidden columns": {book: plain.with(firstSheetPart, "<sheetData>", `<cols><col min="2" max="9" hidden="1"/></cols><sheetData>`),
			want: "a,b,q|1,2,x", has: map[string]string{firstSheetPart: `<col min="2" max="2" hidden="1"/>` +
				`<col min="3" max="3" width="20"/><col min="4" max="9" hidden="1"/>`}},
		"hidden columns with an end tag": {
			book: plain.with(firstSheetPart, "<sheetData>", `<cols><col min="3" max="4" hidden="true"></col></cols><sheetData>`),
			want: "a,b,q|1,2,x",
			has:  map[string]string{firstSheetPart: `<col min="3" max="3" width="20"/><col min="4" max="4" hidden="true"/></cols>`}},
		"style of the column": {book: plain.with(firstSheetPart, "<sheetData>", `<cols><col min="3" max="9" style="5"/></cols><sheetData>`),
			want: "a,b,q|1,2,x", has: map[string]string{firstSheetPart: `<c r="C2" s="5" `}},
		"style of the row": {book: plain.with(firstSheetPart, `<row r="2"`, `<row r="2" s="6" customFormat="1"`),
			want: "a,b,q|1,2,x", has: map[string]string{firstSheetPart: `<c r="C2" s="6" `}},
		"dimension without a range": {book: plain.with(firstSheetPart, "<sheetData>", `<dimension ref="A1"/><sheetData>`),
			want: "a,b,q|1,2,x", has: map[string]string{firstSheetPart: `<dimension ref="A1:C2"/>`}},
		"prefixed elements": {book: bookOf(strings.NewReplacer("</", "</x:", "<", "<x:").Replace(sheetXML("a|1", ""))),
			want: "a,q|1,x", has: map[string]string{firstSheetPart: `<x:c r="B2" t="inlineStr"><x:is><x:t `}},
		"number in a date cell": {book: bookOf(sheetXML(`a| s="1"><v>9</v>`, "")), added: Added{Name: "a", Bare: true},
			values: []string{"5"}, want: "a|5",
			has: map[string]string{workbookPart: `</sheets><calcPr fullCalcOnLoad="1"/></workbook>`}},
		"boolean":            {book: plain, added: Added{Name: "q", Bare: true}, values: []string{"true"}, want: "a,b,q|1,2,TRUE"},
		"control characters": {book: plain, values: []string{" \x1b_x0041_\r\n"}, want: "a,b,q|1,2, \x1b_x0041_\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.added.Name == "" {
				c.added.Name = "q"
			}
			if c.values == nil {
				c.values = []string{"x"}
			}
			out, notes := fillBook(t, c.book.pack(t), "", c.added, c.values...)
			require.Contains(t, notes, c.note)
			table, _ := bookText(t, out, Options{})
			require.Equal(t, c.want, table)
			after := unpackBook(t, out)
			require.Len(t, after, len(c.book))
			for part, before := range c.book {
				if text, changes := c.has[part]; changes || part == firstSheetPart {
					require.Contains(t, after[part], text)
				} else {
					require.Equal(t, before, after[part])
				}
			}
		})
	}
}

func TestWorkbookKeepsColumnsThatTheCallerDoesNotList(t *testing.T) {
	s, err := openBook(bookOf(sheetXML("a|1,note", "")).pack(t), Options{HeaderRow: 1})
	require.NoError(t, err)
	var out bytes.Buffer
	w, err := Create(&out, XLSX, s, []string{"a"}, []Added{{Name: "q"}}, WriterOptions{})
	require.NoError(t, err)
	require.NoError(t, errors.Join(w.Write(bookRows(t, s)[0], []string{"note"}), w.Close()))
	table, _ := bookText(t, out.Bytes(), Options{HeaderRow: 1})
	require.Equal(t, "a,column_2,q|1,note,note", table)
}

func TestReplacingACellKeepsTheFormulasThatItShares(t *testing.T) {
	const follower = `><f t="shared" si="0"/><v>2</v>`
	const leader = `><f t="shared" si="0" ref="B2:C4">A2&amp;$A$1</f><v>2</v>`
	book := bookOf(sheetXML("a,b,c|1,"+leader+","+follower+"|1,"+follower+"|1,"+follower, "")).
		with("xl/calcChain.xml", "", `<calcChain><c r="B2"/></calcChain>`).
		with(linksPart, "</Rel", linkXML("c", "calcChain", "calcChain.xml")+"</Rel").
		with(typesPart, "</Types>", `<Override PartName="/xl/calcChain.xml" ContentType="x"/></Types>`)
	out, _ := fillBook(t, book.pack(t), "", Added{Name: "b"}, "new", "2")
	sheet := unpackBook(t, out)[firstSheetPart]
	for cell, source := range map[string]string{"C2": "B2", "B3": "A3", "B4": "A4"} {
		assert.Contains(t, sheet, fmt.Sprintf(`<c r="%s"><f>%s&amp;$A$1</f><v>2</v></c>`, cell, source))
	}
	require.NotContains(t, sheet, "shared")
	require.NotContains(t, fmt.Sprint(unpackBook(t, out)), "calcChain")
}

func TestOldValuesOfFormulasAreReported(t *testing.T) {
	in := bookOf(sheetXML("a,b|abc,><f>LEN(A2)</f><v>3</v>", "")).pack(t)
	for column, stale := range map[string]bool{"a": true, "b": false, "new": false} {
		out, written := fillBook(t, in, "", Added{Name: column}, "x")
		_, read := bookText(t, out, Options{})
		assert.Equal(t, stale, strings.Contains(written, "keep their old values"), column)
		assert.Equal(t, stale, strings.Contains(read, "may have old values"), column)
	}
}

func TestCopiedPartsHaveNoOldZip64Fields(t *testing.T) {
	const zip64Field = "\x01\x00\x08\x00oldplace"
	var in bytes.Buffer
	z := zip.NewWriter(&in)
	book := bookOf(sheetXML("a|1", ""))
	for name, content := range book {
		w, err := z.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Extra: []byte(zip64Field)})
		require.NoError(t, err)
		_, err = io.WriteString(w, content)
		require.NoError(t, err)
	}
	require.NoError(t, z.Close())
	out, _ := fillBook(t, in.Bytes(), "", Added{Name: "q"}, "x")
	require.NotContains(t, string(out), zip64Field)
	require.Equal(t, book[workbookPart], unpackBook(t, out)[workbookPart])
}

func TestWorkbookFitsItsExtension(t *testing.T) {
	plain := bookOf(sheetXML("a|1", ""))
	template := plain.with(typesPart, "sheet.main", "template.main")
	for name, want := range map[string]string{
		"o.xlsx": "spreadsheetml.sheet.main", "o.XLSM": "sheet.macroEnabled.main", "o.xltx": "spreadsheetml.template.main",
		"o.xltm": "template.macroEnabled.main",
	} {
		require.Equal(t, XLSX, FormatOf(name))
		for _, in := range [][]byte{[]byte("a\n1\n"), plain.pack(t), template.pack(t)} {
			out, _ := fillBook(t, in, name, Added{Name: "q"}, "x")
			require.Contains(t, unpackBook(t, out)[typesPart], want)
		}
	}
	out, _ := fillBook(t, template.pack(t), "", Added{Name: "q"}, "x")
	s, err := openBook(out, Options{})
	require.NoError(t, err)
	require.Equal(t, "xltx", s.Extension(XLSX))
	require.Equal(t, CSV, s.Extension(CSV))
}

func TestWorkbookOutputIsRefusedInAdvance(t *testing.T) {
	macros := bookOf(sheetXML("a|1", "")).with("xl/vbaProject.bin", "", "x").
		with(linksPart, "</Rel", linkXML("v", "vbaProject", "vbaProject.bin")+"</Rel")
	damaged := bookOf(sheetXML("a|1", "")).with("A.png", "", "x").with("B.png", "", "x").pack(t)
	damaged[bytes.Index(damaged[1:], []byte("PK\x03\x04"))+1] = 0
	for want, data := range map[string][]byte{
		"damaged: B.png":                 damaged,
		"extension .xlsm":                macros.pack(t),
		"merged cells in B2:B3":          bookOf(sheetXML("a,q|1,2|3", mergesXML("B2:B3"))).pack(t),
		"merged cells in A2:B2":          bookOf(sheetXML("a,q|1", mergesXML("A2:B2"))).pack(t),
		"an array formula in B2:B3":      bookOf(sheetXML(`a,q|1,><f t="array" ref="B2:B3">x</f><v>1</v>`, "")).pack(t),
		"the header of a table in B3:C3": bookOf(sheetXML("x,q|1,2|,a,b", "")).withTable(`ref="B3:C4"`).pack(t),
		"no 1 free columns":              bookOf(sheetXML("a|1|footer", mergesXML("A3:XFD3"))).pack(t),
		"row 2 has more than the 32767 characters that a cell holds in column \"b\"": []byte("a,b\n1,2\n3," + strings.Repeat("x", 32768)),
	} {
		s, err := openBook(data, Options{})
		require.NoError(t, err)
		rows := len(bookRows(t, s))
		err = s.CheckOutput(Output{Name: "o.xlsx", Format: XLSX, Columns: s.Columns(), Added: []Added{{Name: "q"}}, Rows: rows})
		assert.ErrorContains(t, err, want)
	}
}

func TestLongAnswerInAWorkbookIsReported(t *testing.T) {
	for _, in := range [][]byte{[]byte("a\n1\n"), bookOf(sheetXML("a|1", "")).pack(t)} {
		out, notes := fillBook(t, in, "", Added{Name: "q"}, strings.Repeat("x", 40_000))
		require.Contains(t, notes, "the cell B2 is cut")
		table, _ := bookText(t, out, Options{})
		require.Contains(t, table, "x [cut: the text has 40000 characters")
	}
}

func TestNewWorkbookKeepsTextsThatLookLikeNumbers(t *testing.T) {
	const cells = "007,1.50,NaN,+Inf,1e3,-0,12345678901234567,0.0000000001,-122.419415501234"
	out, _ := fillBook(t, []byte("a,b,c,d,e,f,g,h,i\n"+cells+"\n"), "", Added{Name: "q"}, "")
	table, _ := bookText(t, out, Options{})
	require.Equal(t, "a,b,c,d,e,f,g,h,i,q|"+cells, table)
	require.Equal(t, 1, strings.Count(unpackBook(t, out)[firstSheetPart], "<v>"), "only the last cell is a number")
}

// fullDisk fails after a number of bytes.
type fullDisk struct{ left int }

func (d *fullDisk) Write(b []byte) (int, error) {
	if d.left -= len(b); d.left < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

func TestWorkbookWriterReturnsWriteErrors(t *testing.T) {
	for _, in := range [][]byte{[]byte("a\n1\n"), bookOf(sheetXML("a|1", "")).pack(t)} {
		s, err := openBook(in, Options{})
		require.NoError(t, err)
		w, err := Create(&fullDisk{100}, XLSX, s, s.Columns(), []Added{{Name: "q"}}, WriterOptions{})
		if err == nil {
			err = errors.Join(w.Write(bookRows(t, s)[0], []string{"x"}), w.Close())
		}
		require.ErrorIs(t, err, io.ErrShortWrite)
	}
}
