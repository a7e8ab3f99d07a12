package xlsx

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func ignoreNote(string, ...any) {}

// packParts returns a workbook with the parts of a new one, some of which are added or replaced.
func packParts(t testing.TB, parts [][2]string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, p := range append(fixedParts(kinds[0]), parts...) {
		w, err := z.CreateHeader(&zip.FileHeader{Name: p[0]})
		require.NoError(t, err)
		_, err = io.WriteString(w, p[1])
		require.NoError(t, err)
	}
	require.NoError(t, z.Close())
	return b.Bytes()
}

func openFirstSheet(data []byte, header int) (*Sheet, error) {
	a, err := OpenArchive(bytes.NewReader(data), int64(len(data)), "in.xlsx", Limits{Packed: 4e6, Unpacked: 4e6, Row: 1 << 20})
	if err != nil {
		return nil, err
	}
	b, err := Open(a)
	if err != nil {
		return nil, err
	}
	return b.Sheet(0, header, ignoreNote)
}

// checkEdit requires that a workbook is refused with a remedy, or that an edit of it has the new
// values and all the old ones.
func checkEdit(t *testing.T, data []byte, replace bool) {
	refused := func(err error) bool {
		if err != nil && !errors.Is(err, ErrEmpty) {
			require.Contains(t, []fault.Kind{fault.Invalid, fault.TooLarge}, fault.KindOf(err), "%v", err)
			require.NotEmpty(t, fault.RemedyOf(err), "%v", err)
		}
		return err != nil
	}
	s, err := openFirstSheet(data, GuessHeader)
	if refused(err) {
		return
	}
	column := Column{Name: "new", Replaces: -1}
	if replace {
		column.Replaces = s.Width - 1
	}
	plan, err := s.Plan("", []Column{column}, ignoreNote)
	if refused(err) {
		return
	}
	var out bytes.Buffer
	editor, err := plan.Edit(&out, ignoreNote)
	if refused(err) {
		return
	}
	at, want := plan.places[0], map[int][]string{}
	for {
		number, texts, err := s.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if refused(err) || refused(editor.Write(number, []Value{{Text: "<answer>"}})) {
			return
		}
		want[number] = append(texts, make([]string, max(at+1-len(texts), 0))...)
		want[number][at] = "<answer>"
	}
	if refused(editor.Close()) {
		return
	}
	again, err := openFirstSheet(out.Bytes(), s.HeaderRow)
	if fault.KindOf(err) == fault.TooLarge {
		return
	}
	require.NoError(t, err)
	again.main = s.main // The same row is the totals row, although the table has become wider.
	for range len(want) {
		number, texts, err := again.Next()
		if fault.KindOf(err) == fault.TooLarge {
			return
		}
		require.NoError(t, err)
		require.Equal(t, want[number], texts)
	}
}

const fuzzSheet = `<worksheet><dimension ref="A1:B4"/><cols><col min="3" max="9" hidden="1"/></cols><sheetData>
<row r="1"><c r="A1" t="s"><v>0</v></c><c r="B1" t="inlineStr"><is><t>b&amp;_x000A_</t></is></c></row>
<row r="2" spans="1:2"><c s="1"><v>45000.5</v></c><c><f t="shared" si="0" ref="B2:B4">A2*2</f><v>1</v></c><c r="E2"/></row>
<row><c r="B3" t="b"><f t="shared" si="0"/><v>1</v></c></row><row r="4"><c r="B4"><f t="shared" si="0"/></c></row>
</sheetData><autoFilter ref="A1:B4"/><mergeCells><mergeCell ref="A2:A3"/></mergeCells></worksheet>`

// FuzzParts changes the XML. Changes to a whole archive rarely get past its checksums.
func FuzzParts(f *testing.F) {
	for _, replace := range []bool{false, true} {
		f.Add(fuzzSheet, `<sst><si><r><t>a</t></r><rPh><t>x</t></rPh></si></sst>`, `[$-409]d/m/yy h:mm:ss.0;0.0%`,
			`<table ref="A1:B4" totalsRowCount="1"><tableColumns><tableColumn id="1" name="a"/></tableColumns></table>`, replace)
	}
	f.Fuzz(func(t *testing.T, sheet, texts, format, table string, replace bool) {
		checkEdit(t, packParts(t, [][2]string{
			{"xl/worksheets/sheet1.xml", sheet}, {"xl/sharedStrings.xml", texts}, {"xl/table.xml", table},
			{"xl/worksheets/_rels/sheet1.xml.rels", `<Relationships><Relationship Type="table" Target="../table.xml"/></Relationships>`},
			{"xl/styles.xml", `<styleSheet><numFmts><numFmt numFmtId="164" formatCode='` + format + `'/></numFmts>` +
				`<cellXfs><xf/><xf numFmtId="164"/></cellXfs></styleSheet>`},
		}), replace)
	})
}

func FuzzArchive(f *testing.F) {
	f.Add(packParts(f, [][2]string{{"xl/worksheets/sheet1.xml", fuzzSheet}, {"xl/sharedStrings.xml", `<sst><si><t>a</t></si></sst>`}}))
	f.Add(append([]byte("\xd0\xcf\x11\xe0"), make([]byte, 600)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		IsEncrypted(bytes.NewReader(data))
		checkEdit(t, data, false)
	})
}

func FuzzEscape(f *testing.F) {
	for _, text := range []string{"a<&>\"", "\x00\x1b\r\n\t", "_x0041_", "_x0041\x01", "_x005F_x0041_", "😀\uffff", "&amp;"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if utf8.ValidString(text) {
			require.Equal(t, text, string(cellText(appendDecoded(nil, []byte(escape(text))))))
		}
	})
}
