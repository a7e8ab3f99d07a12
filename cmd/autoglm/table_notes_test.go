package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestTableGuessesAreStatedAndOverridden(t *testing.T) {
	x := newTables(t)
	in := x.file("in.csv", "Sales\nName,Unit\u00a0price\nAnn,5\nBo,6\n")
	out, told := x.must(in, "--ask", "q={unit price}")
	require.Equal(t, "Sales\nName,Unit\u00a0price,q\nAnn,5,5\nBo,6,6\n", out)
	require.Equal(t, 1, strings.Count(told, "note: row 2 is taken as the header"), told)
	_, told = x.must(in, "--ask", "q={Name}", "--header-row", "2")
	require.NotContains(t, told, "note:")
	out, _ = x.must(x.file("plain.csv", "Ann,5\n"), "--ask", "q={column_1}", "--no-header")
	require.Equal(t, "Ann,5,Ann\n", out)

	file := x.upload(in)
	body, _, _ := x.get("/v1/files/" + file + "/table")
	require.Contains(t, string(body), `"notes":["row 2 is taken as the header`)
	body, _, _ = x.get("/v1/files/" + file + "/table?header_row=3")
	require.JSONEq(t, `{"format":"csv","columns":["Ann","5"],"rows":[["Bo","6"]]}`, string(body))
	for _, query := range []string{"header_row=x", "header_row=-1", "header_row=9", "header_row=1&no_header=true", "no_header=x"} {
		body, _, status := x.get("/v1/files/" + file + "/table?" + query)
		require.Equal(t, 400, status, "%s: %s", query, body)
	}

	create := func(file, question, options string) (id string, status int) {
		var b struct{ ID string }
		request := `{"input_file_id":"` + file + `","table":{` + options + `"questions":[{"column":"q","question":"` + question + `"}]}}`
		status = x.post("/v1/batches", request, &b)
		return b.ID, status
	}
	id, _ := create(file, "={Name}", "")
	x.ended(id)
	body, _, _ = x.get("/v1/batches/" + id)
	require.Contains(t, string(body), `"table_notes":["row 2`)
	c, err := client.New("http://" + x.node.HTTPAddr())
	require.NoError(t, err)
	var content strings.Builder
	notes, err := c.BatchTable(t.Context(), id, "tsv", &content)
	require.NoError(t, err)
	require.Contains(t, content.String(), "Ann\t5\t'=Ann\n")
	require.Len(t, notes, 1)
	require.Contains(t, notes[0], "row 2 is taken as the header")

	id, _ = create(x.upload(x.file("plain.csv", "Ann,5\n")), "{column_2}", `"no_header":true,`)
	x.ended(id)
	body, _, _ = x.get("/v1/batches/" + id + "/content")
	require.Equal(t, "Ann,5,5\n", string(body))
	for _, text := range []string{`{"b":1}`, `{"a":1}` + "\n" + `{"a":`, "a\n1\n\xff\x00"} {
		_, status := create(x.upload(x.file("bad", text)), "{a}", "")
		require.Equal(t, 400, status, text)
	}
}

func TestTableOutputIsCheckedBeforeAnyQuestion(t *testing.T) {
	x := newTables(t)
	in := x.file("in.csv", "a\n1\n")
	for want, args := range map[string][]string{
		"cannot create a file":     {"--out", filepath.Join(x.dir, "missing", "out.csv")},
		"which is a folder":        {"--out", x.dir, "--format", "csv"},
		"does not fit the format":  {"--out", filepath.Join(x.dir, "out.xlsx"), "--format", "csv"},
		"compressed files are not": {"--out", filepath.Join(x.dir, "out.csv.gz")},
		`the column "q" twice`:     {"--ask", "q=again {a}"},
	} {
		_, _, err := x.run(t.Context(), "", append([]string{in, "--ask", "q={a}"}, args...)...)
		require.Error(t, err, want)
		require.Contains(t, fault.Sentence(err), want)
	}
	body, _, _ := x.get("/v1/batches")
	require.NotContains(t, string(body), "batch_")

	out := filepath.Join(x.dir, "out.json")
	x.must(in, "--ask", "q={a}", "--out", out)
	written, err := os.ReadFile(out)
	require.NoError(t, err)
	require.JSONEq(t, `[{"a":"1","q":"1"}]`, string(written))
}
