package document

import (
	"archive/zip"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// docxOf returns a DOCX file with a body, and with more parts by the type of their links.
func docxOf(t *testing.T, body string, linked map[string]string) string {
	files, links := map[string]string{"document.xml": "<w:document><w:body>" + body + "</w:body></w:document>"}, ""
	for kind, content := range linked {
		files[kind+".xml"] = content
		links += `<Relationship Type="x/` + kind + `" Target="` + kind + `.xml"/>`
	}
	files["_rels/document.xml.rels"] = links
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for name, content := range files {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: "word/" + name})
		require.NoError(t, err)
		_, err = io.WriteString(w, content)
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return b.String()
}

func TestDOCXOfLibreOffice(t *testing.T) {
	const want = `# Terms 条款

Pay within thirty days.[^1]

1. Order
  a) by mail
2. Pay
- No cash

| Item | Count | Price |
| --- | --- | --- |
| Total | | 12.50 |

[^1]: Working days.`
	require.Equal(t, Document{Title: "Terms 条款", Pages: []Page{{Text: want}}}, mustRead(t, "a.docx", testdata(t, "terms.docx")))
}

func TestDOCX(t *testing.T) {
	run := func(text string) string { return "<r><t>" + text + "</t></r>" }
	heading := `<p><pPr><pStyle val="mine"/></pPr>` + run("标题") + "</p>"
	body := heading + heading +
		`<p><pPr><tabs><tab/></tabs><pPrChange><pStyle val="1"/></pPrChange></pPr>` + run("a") + `<r><tab/></r><ins>` + run("b") + `</ins>
		<moveFrom>` + run("moved") + `</moveFrom><del><r><footnoteReference id="2"/></r></del><r><instrText>PAGE</instrText></r>
		<r><rPr><vanish/></rPr><t>hidden</t></r><r><rPr><vanish val="0"/></rPr><t>c</t></r></p>
		<p><Choice><p>` + run("box") + `</p></Choice><Fallback><p>` + run("box") + `</p></Fallback></p>`
	d := mustRead(t, "a.docx", docxOf(t, body, map[string]string{
		"styles": `<style styleId="1"><name val="heading 2"/><numId val="5"/><basedOn val="mine"/></style>
			<style styleId="mine"><basedOn val="1"/></style>`,
		"numbering": `<abstractNum abstractNumId="0"><lvl ilvl="0"><start val="10"/><numFmt val="chineseCounting"/><lvlText val="第%1条"/>
			</lvl></abstractNum><num numId="5"><abstractNumId val="0"/></num>`,
		"footnotes": `<footnote id="2"><p>` + run("deleted note") + "</p></footnote>",
		"header":    "<p>" + run("ACME") + "</p>",
	}))
	require.Equal(t, []Page{{Text: "ACME\n\n## 第十条 标题\n\n## 第十一条 标题\n\na\tbc\n\nbox"}}, d.Pages)

	require.Equal(t, []Page{{}}, mustRead(t, "a.docx", docxOf(t, "<p/>", nil)).Pages)
	require.Contains(t, mustRead(t, "a.docx", docxOf(t, "<p><r><drawing/></r></p>", nil)).Pages[0].Unread, "only images")
	deep := strings.Repeat("<tbl><tr><tc>", 5000) + run("deep") + strings.Repeat("</tc></tr></tbl>", 5000)
	require.Equal(t, "| deep |\n| --- |", mustRead(t, "a.docx", docxOf(t, deep, nil)).Pages[0].Text)
}

func TestDOCXAboveLimits(t *testing.T) {
	var bomb bytes.Buffer
	archive := zip.NewWriter(&bomb)
	_, err := archive.CreateRaw(&zip.FileHeader{Name: "word/document.xml", UncompressedSize64: 1 << 40})
	require.NoError(t, err)
	require.NoError(t, archive.Close())
	for want, data := range map[string]string{
		"when it is unpacked": bomb.String(),
		"a tag or a run":      docxOf(t, strings.Repeat(" ", 2*tokenBytesMax), nil),
	} {
		_, err := read(t, "a.docx", data)
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.TooLarge, fault.KindOf(err))
	}
	_, err = read(t, "a.docx", docxOf(t, "<p><r><t>cut off", nil))
	require.ErrorContains(t, err, "damaged")
}

func TestFormatNumber(t *testing.T) {
	require.Equal(t, []string{"XLIV", "bb", "二十", "100", "7"}, []string{formatNumber(44, "upperRoman"), formatNumber(28, "lowerLetter"),
		formatNumber(20, "chineseCountingThousand"), formatNumber(100, "lowerRoman"), formatNumber(7, "decimal")})
}
