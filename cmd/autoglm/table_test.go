package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// tables runs `autoglm table` against a node whose engine gives questions back.
type tables struct {
	t    *testing.T
	node *node.Node
	dir  string
}

func newTables(t *testing.T, engines ...node.EngineConfig) *tables {
	cfg := node.Default()
	cfg.DataDir, cfg.Shards, cfg.HTTP.Listen, cfg.Engines = t.TempDir(), 2, "127.0.0.1:0", []node.EngineConfig{{URL: node.EngineEcho}}
	if len(engines) > 0 {
		cfg.Engines = engines
	}
	n, err := node.New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, n.Start(ctx))
	t.Cleanup(func() { require.NoError(t, n.Stop(context.WithoutCancel(t.Context()))) })
	return &tables{t, n, t.TempDir()}
}

func (x *tables) file(name, text string) string {
	path := filepath.Join(x.dir, name)
	require.NoError(x.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (x *tables) run(ctx context.Context, in string, args ...string) (out, told string, err error) {
	var o, e bytes.Buffer
	app := cli.New("test")
	app.In, app.Out, app.Err = strings.NewReader(in), &o, &e
	root := newRoot(app)
	root.SetArgs(x.arguments(args))
	err = root.ExecuteContext(ctx)
	return o.String(), e.String(), err
}

// arguments returns a command line in which args override the defaults of the test.
func (x *tables) arguments(args []string) []string {
	return append([]string{"table", "--server", "http://" + x.node.HTTPAddr(), "--answers", filepath.Join(x.dir, "answers.db")}, args...)
}

func (x *tables) must(args ...string) (out, told string) {
	x.t.Helper()
	out, told, err := x.run(x.t.Context(), "", args...)
	require.NoError(x.t, err, told)
	return out, told
}

// TestTable: columns are added, cells that are empty or the same are not asked about, and nothing is asked twice.
func TestTable(t *testing.T) {
	x := newTables(t)
	in := x.file("c.csv", "Name;City\nJosé;Zürich\nAnna;\nBob;Zürich\n")
	out, told := x.must(in, "--ask", "greeting=Hello {Name}", "--ask", "country=Country of {City}")
	require.Equal(t, "Name;City;greeting;country\nJosé;Zürich;Hello José;Country of Zürich\nAnna;;Hello Anna;\nBob;Zürich;Hello Bob;Country of Zürich\n", out)
	require.Contains(t, told, "4 answered, 0 failed, 0 reused, 1 the same")

	in = x.file("c.csv", "Name;City\nJosé;Zürich\nAnna;Rome\nBob;Zürich\n")
	_, told = x.must(in, "--ask", "greeting=Hello {Name}", "--ask", "country=Country of {City}")
	require.Contains(t, told, "1 answered, 0 failed, 5 reused", "one cell has changed")
	_, told = x.must(in, "--ask", "greeting=Hello {Name}", "--fresh")
	require.Contains(t, told, "3 answered, 0 failed, 0 reused")

	out, told = x.must(in, "--ask", "x=Hi {Name}", "--sample", "2")
	require.Regexp(t, `^NAME +X\n(\S+ +Hi \S+\n){2}$`, out)
	require.Contains(t, told, "the whole table: 3 rows, 1 more questions")
	out, _ = x.must(x.file("empty.csv", "Name;City\nAnna;\n"), "--ask", "x=In {City}", "--sample", "2")
	require.Equal(t, "CITY  X\n", out, "no row has a question")

	out, told, err := x.run(t.Context(), "Name\tN\na\t1\n", "-", "--ask", "Name=Mr {Name}")
	require.NoError(t, err)
	require.Equal(t, "Name\tN\nMr a\t1\n", out, "a column is replaced")
	require.Contains(t, told, `the answers replace the column "Name"`)
}

// TestExcelReadsTheTable: a file begins with a byte order mark wherever its characters beyond ASCII are, and only then.
func TestExcelReadsTheTable(t *testing.T) {
	x := newTables(t)
	out := filepath.Join(x.dir, "out.csv")
	for name, c := range map[string]struct {
		table, ask string
		marked     bool
	}{
		"ASCII":                {"a,b\n1,2\n", "c={a}", false},
		"a cell not asked for": {"a,b\n1,ü\n", "c={a}", true},
		"a name":               {"a,ü\n1,2\n", "c={a}", true},
		"an answer":            {"a,b\n1,2\n", "c=ü {a}", true},
		"an answer of before":  {"a,b\n1,2\n", "c=ü {a}", true},
	} {
		x.must(x.file("in.csv", c.table), "--ask", c.ask, "--out", out)
		b, err := os.ReadFile(out)
		require.NoError(t, err)
		require.Equal(t, c.marked, strings.HasPrefix(string(b), "\ufeff"), name)
	}
}

// TestTableWithSeveralColumns of one answer, which a schema describes. The engine answers in JSON, which is in the table.
// TestTheSameTableInEightForms: however a program saved a table, the questions, the answers and their rows are the same.
func TestTheSameTableInEightForms(t *testing.T) {
	x := newTables(t)
	rows := [][]string{{"Name", "City", "Size"}, {"José", "Zürich", "1,80"}, {"Müller; Anna", "Köln", "1,65"}, {`a "b"`, "", "-1"}}
	text := func(separator rune, crlf bool, encoding encoding.Encoding) string {
		var b strings.Builder
		w := csv.NewWriter(&b)
		w.Comma, w.UseCRLF = separator, crlf
		require.NoError(t, w.WriteAll(rows))
		out, err := encoding.NewEncoder().String(b.String())
		require.NoError(t, err)
		return out
	}
	workbook := excelize.NewFile()
	for i, row := range rows {
		require.NoError(t, workbook.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row))
	}
	book, err := workbook.WriteToBuffer()
	require.NoError(t, err)
	asked := false
	for _, form := range []struct{ name, file, text string }{
		{"Excel, CSV UTF-8", "a.csv", text(',', true, unicode.UTF8BOM)},
		{"Excel, CSV where commas are in numbers", "b.csv", text(';', true, charmap.Windows1252)},
		{"Excel, Unicode text", "c.txt", text('\t', true, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))},
		{"Excel, workbook", "d.xlsx", book.String()},
		{"LibreOffice, ISO-8859-15 with tabs", "e.csv", text('\t', false, charmap.ISO8859_15)},
		{"LibreOffice, UTF-8", "f.csv", text(',', false, unicode.UTF8)},
		{"pandas, sep='|'", "g.csv", text('|', false, unicode.UTF8)},
		{"pandas, UTF-16", "h.csv", text(',', false, unicode.UTF16(unicode.BigEndian, unicode.UseBOM))},
	} {
		out, told := x.must(x.file(form.file, form.text), "--ask", "greeting=Hello {Name} of {City}", "--format", "jsonl")
		require.Equal(t, `{"Name":"José","City":"Zürich","Size":"1,80","greeting":"Hello José of Zürich"}
{"Name":"Müller; Anna","City":"Köln","Size":"1,65","greeting":"Hello Müller; Anna of Köln"}
{"Name":"a \"b\"","City":"","Size":"-1","greeting":"Hello a \"b\" of"}
`, out, form.name)
		if asked {
			require.Contains(t, told, "0 answered, 0 failed, 3 reused", "%s: the questions are the same", form.name)
		}
		asked = true
	}
}

func TestTableWithSeveralColumns(t *testing.T) {
	x := newTables(t)
	in := x.file("m.jsonl", `{"Text":"{\"topic\":\"billing\",\"urgency\":4}"}`+"\n"+`{"Text":"sorry","n":{"a":1}}`+"\n")
	file := filepath.Join(x.dir, "out.jsonl")
	_, told, err := x.run(t.Context(), "", in, "--ask", "{Text}", "--columns", "topic: billing|other; urgency: 1-5", "--out", file)
	require.Equal(t, cli.ExitTasks, cli.Code(err), told)
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	lines := strings.Split(string(b), "\n")
	require.Equal(t, `{"Text":"{\"topic\":\"billing\",\"urgency\":4}","topic":"billing","urgency":4,"errors":""}`, lines[0])
	require.Contains(t, lines[1], `{"Text":"sorry","n":{"a":1},"topic":"","urgency":null,"errors":"topic: `)
}

// TestATableGoesOn: after an interruption the answers of its batch are taken, and nothing is asked again.
func TestATableGoesOn(t *testing.T) {
	x := newTables(t)
	var rows strings.Builder
	rows.WriteString("n\n")
	for i := range 300 {
		fmt.Fprintf(&rows, "%d\n", i)
	}
	in := x.file("n.csv", rows.String())
	c, err := client.New("http://" + x.node.HTTPAddr())
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() { // interrupts the command when all its tasks have started
		for cluster.Sleep(ctx, 20*time.Millisecond) {
			if s, err := c.Status(ctx); err == nil && s.Tasks["running"]+s.Tasks["completed"] >= 300 {
				cancel()
			}
		}
	}()
	_, _, err = x.run(ctx, "", in, "--ask", "a=#echo latency=2s\n{n}")
	require.Error(t, err)
	out, told := x.must(in, "--ask", "a=#echo latency=2s\n{n}")
	require.Equal(t, 301, strings.Count(out, "\n"))
	require.Contains(t, told, "continuing the job")
	require.Contains(t, told, "300 answered, 0 failed, 0 reused")
	var list bytes.Buffer
	app := cli.New("test")
	app.Out, app.Err = &list, io.Discard
	root := newRoot(app)
	root.SetArgs([]string{"batch", "list", "--server", "http://" + x.node.HTTPAddr()})
	require.NoError(t, root.ExecuteContext(t.Context()))
	require.Equal(t, 2, strings.Count(list.String(), "\n"), "a header and one batch: %s", list.String())
}

func TestMistakesWithTables(t *testing.T) {
	x := newTables(t)
	in := x.file("c.csv", "Name,City\na,b\n")
	for want, args := range map[string][]string{
		"did you mean {City}":            {in, "--ask", "x={Cty}"},
		"there is no question":           {in},
		"cannot be opened":               {filepath.Join(x.dir, "none.csv"), "--ask", "x={City}"},
		"the format is unknown":          {in, "--ask", "x={City}", "--out", "x.doc"},
		"need one question":              {in, "--columns", "a: b|c"},
		"--columns and --schema exclude": {in, "--ask", "{City}", "--columns", "a", "--schema", "s"},
	} {
		_, told, err := x.run(t.Context(), "", args...)
		require.Error(t, err, want)
		app := cli.New("test")
		var e bytes.Buffer
		app.Err = &e
		require.NotEqual(t, 0, app.Report(err))
		require.Contains(t, e.String(), want, told)
	}
}

func TestParseAsk(t *testing.T) {
	a, err := parseAsk(" country = is {a}=b? ")
	require.NoError(t, err)
	require.Equal(t, batch.Question{Question: " is {a}=b? ", Column: "country"}, a)
	for _, text := range []string{"", "question {a}", "=q", "a= "} {
		_, err := parseAsk(text)
		require.NotEmpty(t, fault.RemedyOf(err), text)
	}
}
