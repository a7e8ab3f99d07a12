package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const regionSales = "date,region,amount\n2025-01-02,North,120.50\n2025-03-31,../a,80.00\n2025-04-11,North,150.25\n2025-06-30,../a,95.00\n"

// reports runs commands against one server.
type reports struct {
	t      *testing.T
	server string
}

// newReports starts a node that may download from loopback, and changes to an empty folder.
func newReports(t *testing.T) *reports {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	cfg := node.Default()
	cfg.DataDir, cfg.Shards, cfg.HTTP.Listen, cfg.Engines = t.TempDir(), 2, "127.0.0.1:0", []node.EngineConfig{{URL: node.EngineEcho}}
	cfg.Source.AllowedNets = []string{"127.0.0.1"}
	n, err := node.New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, n.Start(t.Context()))
	t.Cleanup(func() { require.NoError(t, n.Stop(context.WithoutCancel(t.Context()))) })
	require.NoError(t, os.WriteFile("sales.csv", []byte(regionSales), 0o600))
	return &reports{t, "http://" + n.HTTPAddr()}
}

func (x *reports) run(ctx context.Context, in string, args ...string) (out, told string, err error) {
	var o, e bytes.Buffer
	app := cli.New("test")
	app.In, app.Out, app.Err = strings.NewReader(in), &o, &e
	root := newRoot(app)
	root.SetArgs(append(args, "--server", x.server))
	err = root.ExecuteContext(ctx)
	return o.String(), e.String(), err
}

func (x *reports) must(args ...string) (out, told string) {
	x.t.Helper()
	out, told, err := x.run(x.t.Context(), regionSales, args...)
	require.NoError(x.t, err, told)
	return out, told
}

// count returns the length of a list of the API.
func (x *reports) count(path string) int {
	resp, err := http.Get(x.server + path)
	require.NoError(x.t, err)
	defer resp.Body.Close()
	var list struct{ Data, Tasks []any }
	require.NoError(x.t, json.NewDecoder(resp.Body).Decode(&list))
	return len(list.Data) + len(list.Tasks)
}

func TestReportCommand(t *testing.T) {
	x := newReports(t)
	_, told := x.must("report", "sales.csv", "--ask", "Quarterly sales", "--by", "region", "--out", "r.html", "--out", "r.DOCX")
	require.Regexp(t, `assumed: .*amount`, told)
	files, err := filepath.Glob("r*")
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"r.html", "r.DOCX", "r-North.html", "r-North.DOCX", "r-a.html", "r-a.DOCX"}, files)
	north, err := os.ReadFile("r-North.html")
	require.NoError(t, err)
	require.Contains(t, string(north), "150.25")
	require.NotContains(t, string(north), "245.25")

	out, _ := x.must("report", "-", "--ask", "Quarterly sales", "--title", "From a pipe")
	require.True(t, strings.HasPrefix(out, "# From a pipe\n"), out)
	require.Contains(t, out, "245.25")

	_, _, err = x.run(t.Context(), "", "report", "sales.csv", "--ask", "Sales", "--measure", "profit")
	require.ErrorContains(t, err, "profit")
	require.Zero(t, x.count("/v1/files"), "no upload is left")
}

// interrupting is a standard error that ends its command at the first line of progress.
type interrupting context.CancelFunc

func (cancel interrupting) Write(b []byte) (int, error) {
	cancel()
	return len(b), nil
}

func TestInterruptedReportContinues(t *testing.T) {
	x := newReports(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	args := []string{"report", "sales.csv", "--ask", "Quarterly sales"}
	app := cli.New("test")
	app.Out, app.Err = io.Discard, interrupting(cancel)
	root := newRoot(app)
	root.SetArgs(append(args, "--server", x.server))
	require.ErrorIs(t, root.ExecuteContext(ctx), context.Canceled)
	require.Equal(t, 1, x.count("/v1/files"))
	out, told := x.must(args...)
	require.Contains(t, told, "continuing the task")
	require.Contains(t, out, "245.25")
	require.Equal(t, 1, x.count("/v1/tasks"))
	x.must(args...)
	require.Equal(t, 2, x.count("/v1/tasks"), "a finished command is not continued")
	require.Zero(t, x.count("/v1/files"))
}

func TestScheduledReportReadsItsTableAgain(t *testing.T) {
	x := newReports(t)
	var table atomic.Value
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, table.Load()) }))
	defer source.Close()
	x.must("schedule", "create", "sales", "@yearly", `--report={"period":"quarter"}`, "--prompt", "Sales", "--input", source.URL+"/s.csv")
	x.must("schedule", "pause", "sales")
	for _, amount := range []string{"111.11", "222.22"} {
		table.Store(regionSales + "2025-09-30,North," + amount + "\n")
		out, _ := x.must("schedule", "run", "sales", "-o", "json")
		var s wire.Schedule
		require.NoError(t, json.Unmarshal([]byte(out), &s))
		id := s.Recent[len(s.Recent)-1].Task
		require.Eventually(t, func() bool { // The schedule submits the task after its response.
			_, _, err := x.run(t.Context(), "", "get", id)
			return err == nil
		}, time.Minute, 20*time.Millisecond)
		out, _ = x.must("report", "--task", id)
		require.Contains(t, out, amount)
	}
	x.must("submit", "--id", "later", "-p", "Sales", "--data-url", source.URL, `--report={"period":"year"}`,
		"--not-before", "2999-01-01T00:00:00Z")
	out, _ := x.must("get", "later", "-o", "json")
	require.Regexp(t, `"period": ?"year"`, out)
}

func TestReportRefusesBadInputBeforeAnyRequest(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("t.json", []byte(`[{"a":1}]`), 0o600))
	require.NoError(t, os.Symlink("t.json", "link.json"))
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Error("request to", r.URL) }))
	defer server.Close()
	x := &reports{t, server.URL}
	for args, want := range map[string]string{
		"report t.json":                             "--ask is missing",
		"report --ask a":                            "name 1 to 8 tables",
		"report none.csv --ask a":                   "none.csv cannot be read",
		"report - - --ask a":                        "named twice",
		"report t.json --ask a --out r.pdf":         "use .html",
		"report t.json --ask a --out no/r.html":     "cannot create a file",
		"report t.json --ask a --out link.json":     "is one of the tables",
		"report t.json --ask a --period decade":     "--period",
		"report t.json --ask a --date-order ymd":    "--date-order",
		"report t.json --ask a --decimal dot":       "--decimal",
		"report t.json --ask a --header-row x":      "--header-row",
		"report t.json --ask a --sheet a --sheet b": "2 times for 1 tables",
		"report --task a --period year":             "--task names",
		"submit --prompt a --report=month":          "with an object",
		`submit --prompt a --report={"periods":""}`: "periods",
		"schedule create a @daily -p a --report":    "needs a table",
	} {
		_, _, err := x.run(t.Context(), "", strings.Fields(args)...)
		assert.ErrorContains(t, err, want, args)
	}
}

func TestPartName(t *testing.T) {
	taken, isInput := map[string]bool{}, func(name string) bool { return name == "d/r-input.md" }
	for _, c := range [][2]string{{"North", "North"}, {"north", "north-2"}, {"../../North/", "North-3"}, {"", "empty"},
		{"\x00:*", "empty-2"}, {"华东 区", "华东-区"}, {"input", "input-2"}, {strings.Repeat("雪", 99), strings.Repeat("雪", 26)}} {
		assert.Equal(t, "d/r-"+c[1]+".md", partName("d/r.md", c[0], taken, isInput))
	}
}

func TestFolderOfPartsIsUploadedAsOneTable(t *testing.T) {
	type row struct{ Region string }
	dir := t.TempDir()
	require.NoError(t, parquet.WriteFile(filepath.Join(dir, "part-0.parquet"), []row{{"a,b"}}))
	require.NoError(t, parquet.WriteFile(filepath.Join(dir, "part-1.parquet"), []row{{"c"}}))
	files, err := openUploads(cli.New("test"), []string{dir}, []task.Table{{FileID: notUploaded}})
	defer files.close()
	require.NoError(t, err)
	content, err := io.ReadAll(io.NewSectionReader(files[0].file, 0, files[0].size))
	require.NoError(t, err)
	require.Equal(t, "Region\n\"a,b\"\nc\n", string(content))
}
