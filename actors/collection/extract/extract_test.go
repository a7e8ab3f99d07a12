package extract

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
)

func TestSplit(t *testing.T) {
	for name, c := range map[string]struct{ text, end string }{
		"sentences":  {strings.Repeat("This is a sentence of some length. ", 200), "length."},
		"paragraphs": {strings.Repeat("One. Two. Three and an end\r\n\r\n", 200), "end"},
		"headings":   {strings.Repeat("# Title\n\n"+strings.Repeat("Some text. ", 40)+"Last\n\n", 10), "Last"},
		"Chinese":    {strings.Repeat("这是一个句子，它没有空格。", 300), "。"},
		"one word":   {"x" + strings.Repeat("字", 3000), "字"},
	} {
		passages := split(c.text)
		require.Greater(t, len(passages), 2, name)
		for _, p := range passages {
			require.True(t, utf8.ValidString(p) && len(p) <= passageMax && len(p) > passageMax/5, "%s: %d bytes", name, len(p))
			require.True(t, strings.HasSuffix(p, c.end), "%s: %q", name, p)
		}
		bare := func(s string) string { return strings.Join(strings.Fields(s), "") }
		require.Equal(t, bare(c.text), bare(strings.Join(passages, "")), name)
	}
	require.Empty(t, split(" \n"))
}

func TestRead(t *testing.T) {
	for _, c := range []struct {
		name, data string
		columns    collection.Columns
		want       string // "title: text" of each passage, or a part of the error
	}{
		{name: "a/notes.txt", data: "a,b\n1,2", want: "notes: a,b\n1,2"},
		{name: "page.html", data: "<title>T</title><p>Text</p>", want: "T: Text"},
		{name: "a.jsonl", data: `{"id": 1}` + "\n" + `{"title": "T", "text": "x"}` + "\n" + `{"text": "y"}`, want: "T: x|a: y"},
		{name: "a.csv", data: "Title,Body\nT,x\nU,\n", want: "T: x"},
		{name: "a.csv", data: "q,r\nT,x\n", columns: collection.Columns{Text: "r", Title: "q"}, want: "T: x"},
		{name: "a.csv", data: "q,r\nT,x\n", want: `the column "text"; its columns are: q, r`},
		{name: "a.csv", data: "q,text\nT,x\n", columns: collection.Columns{Title: "z"}, want: `the column "z"`},
		{name: "a.docx", data: "PK\x03\x04broken", want: "damaged"},
	} {
		part, err := Read(t.Context(), collection.File{Source: c.name, Columns: c.columns}, []byte(c.data), nil, t.TempDir())
		if err != nil {
			require.ErrorContains(t, err, c.want, c.data)
			continue
		}
		var got []string
		for _, chunk := range part.Chunks {
			got = append(got, chunk.Title+": "+chunk.Text)
		}
		require.Equal(t, c.want, strings.Join(got, "|"))
		require.Equal(t, len(got), part.File.Passages)
	}
}
