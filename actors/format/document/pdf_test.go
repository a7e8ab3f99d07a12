package document

import (
	"fmt"
	"image"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// pdfOf returns a PDF with the content of its pages. PDFium rebuilds the missing table of objects.
func pdfOf(pages ...string) string {
	const font = "/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>"
	kids, objects := "", ""
	for i, content := range pages {
		kids += fmt.Sprintf("%d 0 R ", 10+2*i)
		objects += fmt.Sprintf("%d 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 72 144]/Resources<<%s>>/Contents %d 0 R>>endobj\n",
			10+2*i, font, 11+2*i)
		objects += fmt.Sprintf("%d 0 obj<</Length %d>>stream\n%s\nendstream endobj\n", 11+2*i, len(content), content)
	}
	return fmt.Sprintf("%%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Count %d/Kids[%s]>>endobj\n%s"+
		"trailer<</Root 1 0 R>>", len(pages), kids, objects)
}

func TestPDF(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles PDFium")
	}
	const text, black = "BT/F 9 Tf 5 5 Td(Stamp)Tj ET ", " cm BI/W 1/H 1/BPC 8/CS/G/F/AHx ID 00> EI"
	t.Run("Chinese text from LibreOffice", func(t *testing.T) {
		want := Document{Title: "年度报告", Pages: []Page{{Number: 1, Text: "公司在北京。"}, {Number: 2}, {Number: 3, Text: "长江工厂有三百人。"}}}
		require.Equal(t, want, mustRead(t, "download", testdata(t, "chinese.pdf")))
	})
	t.Run("scans", func(t *testing.T) {
		d, images := readScans(t, "a.pdf", pdfOf("72 0 0 72 0 0"+black, text+"72 0 0 144 0 0"+black, text+"9 0 0 9 0 99"+black,
			"9 9 30 30 re f", "1 g 9 9 30 30 re f"))
		require.Equal(t, []Page{{1, "", unreadScan}, {2, "Stamp", unreadScan}, {3, "Stamp", ""},
			{4, "", unreadDrawing}, {5, "", ""}}, d.Pages)
		require.Len(t, images, 3)
		require.Equal(t, image.Pt(200, 400), images[0].Bounds().Max)
		require.Equal(t, []bool{true, false}, []bool{isWhite(images[0], 100, 100), isWhite(images[0], 100, 300)})
	})
	t.Run("a missing page", func(t *testing.T) {
		d := mustRead(t, "a.pdf", strings.Replace(pdfOf(text), "/Count 1", "/Count 2", 1))
		require.Equal(t, []Page{{1, "Stamp", ""}, {2, "", unreadDamaged}}, d.Pages)
	})
	t.Run("refused files", func(t *testing.T) {
		for want, data := range map[string]string{
			"password":    testdata(t, "protected.pdf"),
			"damaged":     testdata(t, "chinese.pdf")[:300],
			"10000 pages": strings.Replace(pdfOf(text), "/Count 1", "/Count 999999", 1),
		} {
			_, err := read(t, "a.pdf", data)
			require.ErrorContains(t, err, want)
		}
	})
	t.Run("a page that takes hours", func(t *testing.T) {
		slow := pdfOf("/DeviceRGB cs " + strings.Repeat("0 0 m 9000 9000 l 0 9000 l f ", 200_000))
		slow = strings.Replace(slow, "72 144", "9000 9000", 1)
		for range readersMax + 1 { // Each stopped reading must free its place.
			_, err := Read(t.Context(), strings.NewReader(slow), "a.pdf", Options{Timeout: 50 * time.Millisecond})
			require.ErrorContains(t, err, "takes more than 50ms")
			require.Equal(t, fault.TooLarge, fault.KindOf(err))
		}
		require.Equal(t, "Stamp", mustRead(t, "a.pdf", pdfOf(text)).Pages[0].Text)
	})
}

func TestTextOfPDF(t *testing.T) {
	require.Equal(t, "工人 office\nexample", cleanPDFText("\u2f2f\u2f08 o\ufb03ce\r\nexam\ufffeple"))
	require.True(t, isGarbled("\x01\x03 \ue000a"))
	require.False(t, isGarbled("\uf0b7 a bullet"))
	require.False(t, isGarbled(""))
}
