package document

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func read(t *testing.T, name, data string) (Document, error) {
	return Read(t.Context(), strings.NewReader(data), name, Options{})
}

func mustRead(t *testing.T, name, data string) Document {
	t.Helper()
	d, err := read(t, name, data)
	require.NoError(t, err)
	return d
}

func testdata(t testing.TB, name string) string {
	data, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	return string(data)
}

func encoded(t *testing.T, e encoding.Encoding, text string) string {
	data, err := e.NewEncoder().String(text)
	require.NoError(t, err)
	return data
}

func TestCharacterSets(t *testing.T) {
	const chinese, german = "我们的公司在北京，工厂在上海。这是今年的报告。", "Die Größe der Häuser in Zürich ist für alle schön."
	for data, want := range map[string]string{
		"\ufeffa\r\nb\rc\r\n": "a\nb\nc",
		"":                    "",
		encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), chinese): chinese,
		encoded(t, simplifiedchinese.GB18030, chinese):                           chinese,
		encoded(t, charmap.Windows1252, german):                                  german,
	} {
		require.Equal(t, []Page{{Text: want}}, mustRead(t, "a.TXT", data).Pages)
	}
	require.Contains(t, mustRead(t, "a.txt", encoded(t, simplifiedchinese.GB18030, chinese)).Notes[0], "guessed")

	d, err := Read(t.Context(), strings.NewReader("\xe4"), "a.txt", Options{Encoding: "windows-1251"})
	require.NoError(t, err)
	require.Equal(t, Document{Title: "a", Pages: []Page{{Text: "д"}}}, d)
	require.Equal(t, "д", mustRead(t, "a.html", "<meta charset='windows-1251'>\xe4").Pages[0].Text)
}

func TestTitles(t *testing.T) {
	for _, c := range [][3]string{
		{"dir/notes.txt", "# Not Markdown", "notes"},
		{"a.md", "\n# The title #\ntext", "The title"},
		{"a.md", "The title\n===\ntext", "The title"},
		{"a.md", "---\ndate: 1\ntitle: \"The title\"\n---\n# Other", "The title"},
		{"a.md", "---\ndate: 1\n---\n# The title", "The title"},
		{"a.md", "```\n# a comment\n```", "a"},
		{"a.html", "<title> The\ntitle &amp; more</title><h1>Other</h1>", "The title & more"},
		{"a.html", "<svg><title>Icon</title></svg><p>x<h1>The <b>title</b></h1>", "The title"},
	} {
		require.Equal(t, c[2], mustRead(t, c[0], c[1]).Title, c[1])
	}
}

func TestHTML(t *testing.T) {
	for _, c := range [][2]string{
		{"<script>a<b</script><style>p{}</style><nav><p>menu</nav><div role=navigation>menu</div>text", "text"},
		{"<h2>Head</h2>one <b>t</b>wo\n&lt;&nbsp;3<br>next<p>last", "## Head\n\none two < 3\nnext\n\nlast"},
		{"<ol start=3><li>a<ul><li><p>b</ul><li hidden>x<li>c</ol>end", "3. a\n  - b\n4. c\n\nend"},
		{"<p style='display: none'>x<p>a <del>x</del>b<script/>c", "a bc"},
		{"<body style='display:none'><pre>a\n  b</pre>", "a\n  b"},
		{"<table><tr><th>A<th>B<tr><td><td><tr><td>x|y<td><p>1<p>2</table>z", "| A | B |\n| --- | --- |\n| x\\|y | 1 2 |\n\nz"},
		{"<table><tr><td rowspan=2>a<td colspan=2>b<tr><td>c<td>d</table>", "| a | b | |\n| --- | --- | --- |\n| | c | d |"},
		{"<table><tr><td>a<table><tr><td>b<td>c</table><td>d</table>", "| a b c | d |\n| --- | --- |"},
		{strings.Repeat("<div>", 5000) + "deep<script>x</script>", "deep"},
		{"<p> </p>", ""},
	} {
		require.Equal(t, []Page{{Text: c[1]}}, mustRead(t, "a.html", c[0]).Pages, "%.200s", c[0])
	}
	require.Contains(t, mustRead(t, "a.html", "<img src=scan.png>").Pages[0].Unread, "only images")
}

// largeFile claims a size, and fails if it is read.
type largeFile struct{ io.Reader }

func (largeFile) Size() int64 { return FileBytesMax + 1 }

func TestRefusedFiles(t *testing.T) {
	const container = "\xd0\xcf\x11\xe0"
	for _, c := range [][3]string{
		{"a.doc", container, "soffice --convert-to docx"},
		{"a.docx", container, "soffice --convert-to docx"},
		{"a.docx", container + encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "EncryptedPackage"), "password"},
		{"a.pptx", "PK\x03\x04", "soffice --convert-to pdf"},
		{"a.docx", "PK\x03\x04", "damaged"},
		{"a.pdf", "<html>Not found", "does not begin like a PDF"},
		{"a.txt", "\x1f\x8b", "gzip"},
		{"a.txt", "\x7fELF\x00\x00\x00\x00", "zero bytes"},
		{"a.exe", "MZ", "convert it"},
		{"a.png", "", "unknown format"},
		{"a.png", "\x89PNG\r\n\x1a\n", "damaged"},
	} {
		_, err := read(t, c[0], c[1])
		require.ErrorContains(t, err, c[2])
		require.Equal(t, fault.Invalid, fault.KindOf(err), err)
	}
	_, err := Read(t.Context(), largeFile{}, "a.pdf", Options{})
	require.Equal(t, fault.TooLarge, fault.KindOf(err))

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = Read(ctx, strings.NewReader("a"), "a.txt", Options{})
	require.ErrorIs(t, err, context.Canceled)
}

// FuzzRead calls the readers without Read, which would hide their panics.
func FuzzRead(f *testing.F) {
	f.Add([]byte("<title>t</title><h1>a</h1><table><tr><td colspan=2 rowspan=2><ol><li>b</table>"))
	f.Add([]byte(`<p><pPr><numId val="1"/></pPr><r><t>a</t></r></p><tbl><tr><tc><gridSpan val="2"/></tc></tr></tbl>`))
	f.Add([]byte(testdata(f, "white-fax.tif")))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, read := range []func(*reading) error{readHTML, readMarkdown, readImage} {
			r := &reading{ctx: t.Context(), data: bytes.Clone(data)}
			require.True(t, read(r) != nil || len(r.doc.Pages) > 0)
		}
		r := &reading{ctx: t.Context(), data: []byte(docxOf(t, string(data), nil))}
		require.True(t, readDOCX(r) != nil || len(r.doc.Pages) == 1)
	})
}
