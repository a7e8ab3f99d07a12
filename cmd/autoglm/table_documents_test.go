package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
)

// folder creates files in a new folder, and returns its path.
func (x *tables) folder(name string, files map[string]string) string {
	for file, content := range files {
		require.NoError(x.t, os.MkdirAll(filepath.Dir(filepath.Join(x.dir, name, file)), 0o700))
		x.file(filepath.Join(name, file), content)
	}
	return filepath.Join(x.dir, name)
}

func pngOfWidth(t *testing.T, width int) string {
	var b bytes.Buffer
	require.NoError(t, png.Encode(&b, image.NewGray(image.Rect(0, 0, width, 1))))
	return b.String()
}

func TestDocumentsAsRows(t *testing.T) {
	x := newTables(t)
	in := x.folder("in", map[string]string{"a.doc": "old", "b.txt": "one", "c.png": pngOfWidth(t, 1), "d/e.html": "<p>two",
		".git/config": "", "~$b.docx": "", "out.csv": "a\n1\n"})
	for _, counts := range []string{"2 answered, 0 failed, 0 reused", "0 answered, 0 failed, 2 reused"} {
		out, told, err := x.run(t.Context(), "", in, "--ask", "x={file} has {text}")
		require.ErrorContains(t, err, "2 rows were not asked about")
		require.Regexp(t, `^file,text,x,errors
a.doc,,,.*save it as DOCX.*
b.txt,one,b.txt has one,
c.png,,,the file is unread: it is an image
d/e.html,two,d/e.html has two,
$`, out)
		require.Contains(t, told, "3 of 4 files read, with 3 pages; 1 unread (to read scans and images, use --ocr-model NAME)")
		require.Contains(t, told, counts)
	}

	out, _, err := x.run(t.Context(), "", filepath.Join(in, "c.png"), "--ask", "x={text}", "--per-page", "--format", "jsonl")
	require.Error(t, err)
	require.JSONEq(t, `{"file":"c.png","page":null,"text":"","x":"","errors":"the file is unread: it is an image"}`, out)

	out, _ = x.must(filepath.Join(in, "b.txt"), "--ask", "x=Has {text}")
	require.Equal(t, "file,text,x\nb.txt,one,Has one\n", out)
	out, _ = x.must(x.file("table.txt", "id,text\n1,a\n"), "--ask", "x=Has {text}")
	require.Equal(t, "id,text,x\n1,a,Has a\n", out, "a table that is named .txt stays a table")

	book := filepath.Join(x.dir, "long.xlsx")
	x.must(x.file("long.md", strings.Repeat("😀", 20_000)), "--ask", "x=Name {file}", "--out", book)
	f, err := excelize.OpenFile(book)
	require.NoError(t, err)
	defer f.Close()
	cell, err := f.GetCellValue(f.GetSheetName(0), "B2")
	require.NoError(t, err)
	require.True(t, cell == strings.Repeat("😀", 16_383)+"…")

	parts := x.folder("parts", map[string]string{"README.md": "about"})
	x.must(x.file("t.csv", "text\nrow\n"), "--ask", "x={text}", "--out", filepath.Join(parts, "part-0.parquet"))
	out, _ = x.must(parts, "--ask", "y={text}", "--format", "csv")
	require.Equal(t, "text,x,y\nrow,row,row\n", out, "a folder of Parquet parts stays a table")

	for want, args := range map[string][]string{
		"would be lost":           {filepath.Join(in, "b.txt"), "--out", filepath.Join(in, "b.txt")},
		"would read as input":     {in, "--out", filepath.Join(in, "d", "out.parquet")},
		"next run":                {in, "--out", filepath.Join(in, "b.txt")},
		"are for documents":       {parts, "--per-page"},
		"are for tables":          {in, "--no-header"},
		"--per-page adds the col": {in, "--ask", "y={page}"},
	} {
		_, _, err := x.run(t.Context(), "", append(args, "--ask", "x={text}")...)
		require.ErrorContains(t, err, want)
	}
}

func TestOutputNameForDocuments(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("a-answers.csv", nil, 0o600))
	require.NoError(t, os.Mkdir("v1.2", 0o700))
	require.Equal(t, "a-answers-2.csv", outputNameFor("in/a.pdf", ""))
	require.Equal(t, "v1.2-answers.xlsx", outputNameFor("v1.2/", "xlsx"))
}

// imageEngine repeats a question, and answers an image with its width. It finds no text in the
// width 4. Until it is repaired, it cuts off the width 2 and refuses the width 3.
type imageEngine struct {
	t        *testing.T
	images   atomic.Int32
	repaired atomic.Bool
}

func (e *imageEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Messages []struct{ Content json.RawMessage }
		Penalty  float64 `json:"repetition_penalty"`
	}
	if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
		fmt.Fprint(w, `{"data":[{"id":"chat"},{"id":"glm-ocr"}]}`)
		return
	}
	var parts []struct {
		Text  string
		Image struct{ URL string } `json:"image_url"`
	}
	answer, finish := string(q.Messages[0].Content), "stop"
	if json.Unmarshal(q.Messages[0].Content, &parts) == nil {
		e.images.Add(1)
		data := strings.TrimPrefix(parts[0].Image.URL, "data:image/png;base64,")
		config, err := png.DecodeConfig(base64.NewDecoder(base64.StdEncoding, strings.NewReader(data)))
		assert.NoError(e.t, err)
		assert.Equal(e.t, []any{"Text Recognition:", 1.1}, []any{parts[1].Text, q.Penalty})
		switch answer = fmt.Sprintf(`"width %d"`, config.Width); {
		case config.Width == 4:
			answer = `""`
		case e.repaired.Load():
		case config.Width == 2:
			finish = "length"
		case config.Width == 3:
			http.Error(w, `{"error":{"message":"too dark"}}`, http.StatusBadRequest)
			return
		}
	}
	fmt.Fprintf(w, `{"choices":[{"message":{"role":"assistant","content":%s},"finish_reason":%q}]}`, answer, finish)
}

func TestScansGoToAModel(t *testing.T) {
	e := &imageEngine{t: t}
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	x := newTables(t, node.EngineConfig{URL: server.URL + "/v1"})
	in := x.folder("in", map[string]string{"1.png": pngOfWidth(t, 1), "2.png": pngOfWidth(t, 2), "3.png": pngOfWidth(t, 3),
		"4.png": pngOfWidth(t, 4), "5.png": pngOfWidth(t, 5)[:40]})
	args := []string{in, "--ask", "x=Has {text}", "--model", "chat", "--ocr-model", "glm-ocr"}

	out, _, err := x.run(t.Context(), "", args...)
	require.ErrorContains(t, err, "the recognition of 2 pages has failed")
	require.Regexp(t, `^file,text,x,errors
1.png,width 1,Has width 1,
2.png,,,the file is unread: its recognition was cut off at the length limit
3.png,,,.*its recognition failed: .*too dark.*
4.png,,,the file is unread: the model found no text
5.png,,,.*the image is damaged.*
$`, out)
	require.EqualValues(t, 4, e.images.Load())

	e.repaired.Store(true)
	for _, counts := range []string{"3 recognized (1 reused)", "3 recognized (3 reused)"} {
		out, told, err := x.run(t.Context(), "", args...)
		require.ErrorContains(t, err, "2 rows were not asked about")
		require.Contains(t, out, "2.png,width 2,Has width 2,\n3.png,width 3,Has width 3,\n")
		require.Contains(t, told, counts)
		require.EqualValues(t, 6, e.images.Load(), "only the two failed pages are sent again")
	}
}

func TestScansInACollection(t *testing.T) {
	e := &imageEngine{t: t}
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	x := newTables(t, node.EngineConfig{URL: server.URL + "/v1"})
	in := x.folder("in", map[string]string{"1.png": pngOfWidth(t, 1), "2.png": pngOfWidth(t, 2), "a.txt": "other"})
	run := func(code int, args ...string) string {
		t.Helper()
		out, told, err := runExport(t.Context(), "", append([]string{"collection", "--server", "http://" + x.node.HTTPAddr()}, args...)...)
		require.Equal(t, code, cli.Code(err), "%v\n%s", err, told)
		return out + told
	}
	require.Contains(t, run(cli.ExitOK, "add", "c", in, "--embedding-model", "none"), "1.png: unread pages")
	require.Regexp(t, `(?s)1 replaced, 2 unchanged.*2.png: page 1: its recognition was cut off`,
		run(cli.ExitTasks, "add", "c", in, "--ocr-model", "glm-ocr"))
	require.NotContains(t, run(cli.ExitOK, "search", "c", "width"), "width 2")
	e.repaired.Store(true)
	require.Contains(t, run(cli.ExitOK, "add", "c", in, "--ocr-model", "glm-ocr"), "1 replaced, 2 unchanged")
	require.Contains(t, run(cli.ExitOK, "add", "c", in), "3 unchanged")
	require.Regexp(t, `(?s)width \d.*width \d`, run(cli.ExitOK, "search", "c", "width"))
	require.EqualValues(t, 3, e.images.Load())
}
