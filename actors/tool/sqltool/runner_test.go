package sqltool

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	sales    = "date,region,amount\n2025-01-15,North,0.10\n2025-02-01,South,0.20\n2025-07-04,North,1000000.10\nTotal,,1000000.40\n"
	salesURL = "https://tables.test/sales.csv"
	endless  = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
)

// fixture is a runner with a Fetcher that serves files from memory.
type fixture struct {
	*Runner
	mu        sync.Mutex
	files     map[string]string // by URL
	downloads int
	hold      chan struct{} // If it is not nil, downloads wait until it is closed.
}

func newFixture(t testing.TB) *fixture {
	var host tool.Host
	f := &fixture{Runner: NewRunner(&host), files: map[string]string{salesURL: sales}}
	host.Provide(f)
	t.Cleanup(f.Close)
	return f
}

func (*fixture) Admit(string) error { return nil }

func (f *fixture) Open(_ context.Context, url string) (io.ReadCloser, error) {
	if f.hold != nil {
		<-f.hold
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.downloads++
	return io.NopCloser(strings.NewReader(f.files[url])), nil
}

func requestOf(tenantName string, s Step) *engine.Request {
	return &engine.Request{Tool: &task.Call{Tenant: tenantName, DataURL: salesURL, Args: &call{Step: s, describe: s.Query == ""}}}
}

// runAs runs a step like a worker.
func (f *fixture) runAs(ctx context.Context, tenantName string, s Step) (result Result, err error) {
	q := requestOf(tenantName, s)
	if err := f.Ready(ctx, q); err != nil {
		return result, err
	}
	response, err := f.Do(ctx, q)
	if err != nil {
		return result, err
	}
	return result, json.Unmarshal([]byte(response.Text), &result)
}

func (f *fixture) run(t testing.TB, s Step) (Result, error) {
	return f.runAs(t.Context(), tenant.Default, s)
}

func (f *fixture) rows(t testing.TB, query string, tables ...task.Table) string {
	result, err := f.run(t, Step{Query: query, Tables: tables})
	require.NoError(t, err, query)
	return encode(result.Rows)
}

func (f *fixture) sessions() []*session {
	f.pool.mu.Lock()
	defer f.pool.mu.Unlock()
	return append([]*session(nil), f.pool.sessions...)
}

func pinned(content string) []task.Table {
	return []task.Table{{SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}}
}

func requireFinal(t *testing.T, err error, kind fault.Kind, text string) {
	t.Helper()
	require.ErrorContains(t, err, text)
	require.Equal(t, kind, fault.KindOf(err), err)
	require.False(t, kind.Retryable())
	require.NotEmpty(t, fault.RemedyOf(err))
}

func TestQueries(t *testing.T) {
	f := newFixture(t)
	for query, want := range map[string]string{
		"SELECT date_quarter, sum(amount) FROM data GROUP BY 1;": `[["2025-Q1",0.3],["2025-Q3",1000000.1]]`,
		"SELECT * FROM data LIMIT 1":                             `[["2025-01-15","North",0.1,"2025","2025-Q1","2025-01","2025-W03",1]]`,
		"SELECT max(amount) - 1000000, 1.0 / 3, 1e999 FROM data": `[[0.1,0.333333333333333,null]]`,
		"/* ; */ SELECT ';' AS \";\" -- ; DROP TABLE data":       `[[";"]]`,
		"SELECT count(*) FROM data WHERE date_year = 2025":       `[[3]]`,
		"SELECT sum(value) FROM json_each('[1, 2]')":             `[[3]]`,
		"SELECT rank() OVER () FROM data WHERE amount > 1":       `[[1]]`,
		"SELECT 1 FROM data WHERE 0":                             `[]`,
	} {
		assert.Equal(t, want, f.rows(t, query, pinned(sales)...), query)
	}
}

func TestWithoutAQueryTheTablesAreDescribed(t *testing.T) {
	result, err := newFixture(t).run(t, Step{})
	require.NoError(t, err)
	table := result.Tables[0]
	require.Equal(t, []any{"data", "sales.csv", pinned(sales)[0].SHA256, 3}, []any{table.Name, table.File, table.SHA256, table.Rows})
	require.Equal(t, typed.NoteTotals, table.Notes[0].Code)
	require.Equal(t, "date_quarter", table.Columns[0].Periods.Quarter)
	require.Equal(t, ColumnInfo{Name: "region", Type: typed.Text, Distinct: 2, MeanLength: 5,
		Frequent: []typed.ValueCount{{Value: "North", Count: 2}, {Value: "South", Count: 1}}}, table.Columns[1])
}

func TestTablesOfAllFormatsCanBeJoined(t *testing.T) {
	f := newFixture(t)
	tables, query := []task.Table{{}}, "SELECT count(*) FROM data"
	for _, format := range tablefile.Formats() {
		var b bytes.Buffer
		w, err := tablefile.Create(&b, format, &tablefile.Source{}, []string{"region", "the \"head\""}, nil, tablefile.WriterOptions{})
		require.NoError(t, err)
		require.NoError(t, w.Write(tablefile.Row{Cells: []string{"North", "Ann"}}, nil))
		require.NoError(t, w.Close())
		url := "https://tables.test/regions." + format
		f.files[url] = b.String()
		tables, query = append(tables, task.Table{Name: "t " + format, URL: url}), query+` JOIN "t `+format+`" USING (region)`
	}
	require.Equal(t, "[[2]]", f.rows(t, query, tables...))
}

func TestDecimalAppliesOnlyToTextCells(t *testing.T) {
	f := newFixture(t)
	// The writer of workbooks would store a plain 1.234 as a number.
	for format, text := range map[string]string{tablefile.XLSX: "1.234 €", tablefile.JSONL: "1.234", tablefile.Parquet: "1.234"} {
		var b bytes.Buffer
		added := []tablefile.Added{{Name: "stored", Bare: true, Type: tablefile.Number}}
		w, err := tablefile.Create(&b, format, &tablefile.Source{}, []string{"written"}, added, tablefile.WriterOptions{})
		require.NoError(t, err)
		require.NoError(t, w.Write(tablefile.Row{Cells: []string{text}}, []string{"1.234"}))
		require.NoError(t, w.Close())
		url := "https://tables.test/amounts." + format
		f.files[url] = b.String()
		assert.Equal(t, "[[1234,1.234]]", f.rows(t, "SELECT written, stored FROM data", task.Table{URL: url, Decimal: "comma"}), format)
	}
}

func TestHarmfulAndInvalidQueriesAreRefused(t *testing.T) {
	f, path := newFixture(t), filepath.Join(t.TempDir(), "copy.db")
	for query, want := range map[string]string{
		"ATTACH '" + path + "' AS other":                         "not allowed",
		"VACUUM INTO '" + path + "'":                             "not allowed",
		"SELECT 1; VACUUM INTO '" + path + "'":                   "more than one statement",
		"PRAGMA query_only = 0":                                  "not allowed",
		"DROP TABLE data":                                        "not allowed",
		"WITH x AS (SELECT 1) DELETE FROM data":                  "not allowed",
		"WITH x AS (SELECT 1) UPDATE data SET amount = 0":        "not allowed",
		"WITH x AS (SELECT 1) INSERT INTO data DEFAULT VALUES":   "not allowed",
		"SELECT load_extension('" + path + "')":                  "not allowed",
		"SELECT * FROM pragma_database_list":                     "not allowed",
		"SELECT * FROM sqlite_dbpage":                            "not allowed",
		"SELECT readfile('" + path + "')":                        "no such function",
		" -- nothing":                                            "is empty",
		"SELECT 1\x00":                                           "NUL",
		"SELECT ?":                                               "not valid",
		"SELECT x'00'":                                           "hex()",
		`SELECT sum("amuont") FROM data`:                         `did you mean "amount"?`,
		`SELECT "revenue" FROM data`:                             `"data" has the columns "date", "region", "amount", "date_year"`,
		"SELECT * FROM sales":                                    `no such table: sales (the table "data" has`,
		"SELECT " + strings.Repeat("(", 5000) + "1 FROM data":    "not valid",
		"SELECT 1" + strings.Repeat(" + 1", 2000) + " FROM data": "not valid",
	} {
		_, err := f.run(t, Step{Query: query, Tables: pinned(sales)})
		requireFinal(t, err, fault.Invalid, want)
	}
	require.NoFileExists(t, path)
	require.Equal(t, "[[3,1000000.4]]", f.rows(t, "SELECT count(*), sum(amount) FROM data", pinned(sales)...))
	require.Equal(t, 1, f.downloads)
}

func TestTheDatabaseRefusesWhatPassesTheCheckOfTheStatement(t *testing.T) {
	f, path := newFixture(t), filepath.Join(t.TempDir(), "copy.db")
	f.rows(t, "SELECT 1")
	for _, query := range []string{"ATTACH '" + path + "' AS x", "VACUUM INTO '" + path + "'", "PRAGMA temp_store = 1", "DROP TABLE data"} {
		_, err := f.pool.query(t.Context(), f.sessions()[0], &queryRequest{SQL: query, RowsMax: 1})
		require.Equal(t, fault.Invalid, fault.KindOf(err), query)
	}
	require.NoFileExists(t, path)
}

func TestHugeQueriesFailAndLeaveTheTablesLoaded(t *testing.T) {
	f := newFixture(t)
	f.pool.limits.Query, f.pool.limits.QueryTime = 8<<20, time.Minute
	for query, want := range map[string]string{
		"SELECT zeroblob(900000000)":            "more memory",
		"SELECT length(randomblob(2000000000))": "more memory",
		endless + "SELECT group_concat(hex(zeroblob(5000))) FROM (SELECT i FROM n LIMIT 1200)": "more memory",
		endless + "SELECT i, zeroblob(50000) FROM n ORDER BY -i":                               "more memory",
		"SELECT printf('%.*c', 1100000, 'x')":                                                  "first row",
	} {
		_, err := f.run(t, Step{Query: query, Tables: pinned(sales)})
		requireFinal(t, err, fault.TooLarge, want)
	}
	require.Equal(t, "[[3]]", f.rows(t, "SELECT count(*) FROM data", pinned(sales)...))
	require.Equal(t, 1, f.downloads)
}

func TestResultsAreTruncated(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct {
		query         string
		rowsMax, rows int
		truncated     bool
	}{
		{"SELECT * FROM data", 3, 3, false},
		{"SELECT * FROM data", 2, 2, true},
		{endless + "SELECT i FROM n", 0, RowsDefault, true},
		{endless + "SELECT printf('%.*c', 300000, 'x') FROM n", 0, 3, true},
	} {
		result, err := f.run(t, Step{Query: c.query, RowsMax: c.rowsMax, Tables: pinned(sales)})
		require.NoError(t, err)
		require.Equal(t, []any{c.rows, c.truncated}, []any{len(result.Rows), result.Truncated}, c.query)
	}
}

func TestAnEndlessQueryFailsAlone(t *testing.T) {
	f := newFixture(t)
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			_, err := f.run(t, Step{Query: "SELECT count(*) FROM data", Tables: pinned(sales)})
			assert.NoError(t, err)
		})
	}
	limit := task.Duration(50 * time.Millisecond)
	_, err := f.run(t, Step{Query: endless + "SELECT count(*) FROM n", Tables: pinned(sales), Timeout: limit})
	all.Wait()
	requireFinal(t, err, fault.TooLarge, "more than 50ms of processor time")
	require.Equal(t, "[[3]]", f.rows(t, "SELECT count(*) FROM data", pinned(sales)...))
}

func TestAQueryEndsWithItsAttempt(t *testing.T) {
	f := newFixture(t)
	f.rows(t, "SELECT 1")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := f.pool.query(ctx, f.sessions()[0], &queryRequest{SQL: endless + "SELECT count(*) FROM n", Time: time.Hour})
	require.Equal(t, fault.Timeout, fault.KindOf(err))
	require.Equal(t, "[[3]]", f.rows(t, "SELECT count(*) FROM data", pinned(sales)...))
}

func TestAKilledProcessIsReplaced(t *testing.T) {
	f := newFixture(t)
	f.rows(t, "SELECT 1")
	require.NoError(t, syscall.Kill(f.sessions()[0].process.Pid(), syscall.SIGKILL))
	_, err := f.run(t, Step{Query: "SELECT 1", Tables: pinned(sales)})
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
	require.Equal(t, "[[1]]", f.rows(t, "SELECT 1", pinned(sales)...))
}

func TestAHashPinsTheContent(t *testing.T) {
	f := newFixture(t)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			_, err := f.run(t, Step{Query: "SELECT 1", Tables: pinned(sales)})
			assert.NoError(t, err)
		})
	}
	all.Wait()
	require.Equal(t, 1, f.downloads)

	first := f.sessions()
	f.rows(t, "SELECT 1")
	require.Equal(t, 2, f.downloads, "without a hash the table is downloaded again")
	require.True(t, len(f.sessions()) == 1 && f.sessions()[0] == first[0], "the same content is not loaded again")

	f.files[salesURL] = "a,b\n1,2\n"
	require.Equal(t, "[[1]]", f.rows(t, "SELECT count(*) FROM data"))
	require.Equal(t, "[[3]]", f.rows(t, "SELECT count(*) FROM data", pinned(sales)...))
	_, err := f.runAs(t.Context(), "other", Step{Query: "SELECT * FROM data", Tables: pinned(sales)})
	requireFinal(t, err, fault.Conflict, "has changed") // The other tenant does not get the loaded copy.
}

func TestLoadingGoesOnForTheNextAttempt(t *testing.T) {
	f := newFixture(t)
	f.hold = make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Equal(t, fault.Timeout, fault.KindOf(f.Ready(ctx, requestOf(tenant.Default, Step{Tables: pinned(sales)}))))
	close(f.hold)
	f.rows(t, "SELECT 1", pinned(sales)...)
	require.Equal(t, 1, f.downloads)
}

func TestOnlyTheOldestUnusedSessionGoesOnLoading(t *testing.T) {
	f := newFixture(t)
	f.hold = make(chan struct{})
	defer close(f.hold)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, name := range []string{"a", "b", "c", "a", "b"} {
		require.Error(t, f.Ready(ctx, requestOf(tenant.Default, Step{Tables: []task.Table{{Name: name}}})))
		require.Len(t, f.sessions(), 1)
		require.Equal(t, 1, f.sessions()[0].number)
	}
}

func TestUnusedTablesAreDropped(t *testing.T) {
	f := newFixture(t)
	f.pool.limits.IdleSessions = 1
	f.rows(t, "SELECT 1")
	first := f.sessions()[0]
	f.rows(t, "SELECT 1", task.Table{Name: "other"})
	require.Len(t, f.sessions(), 1)
	require.Eventually(t, func() bool { return syscall.Kill(first.process.Pid(), 0) != nil }, time.Minute, time.Millisecond)

	f = newFixture(t)
	f.pool.limits.IdleTime = time.Millisecond
	require.NoError(t, f.Ready(t.Context(), requestOf(tenant.Default, Step{})))
	require.Eventually(t, func() bool { return len(f.sessions()) == 0 }, time.Minute, time.Millisecond)
}

func TestDataThatCannotBeLoaded(t *testing.T) {
	f := newFixture(t)
	f.pool.limits.Files, f.pool.limits.Cells = 10_000, 100
	for _, c := range []struct {
		content string
		kind    fault.Kind
		text    string
	}{
		{"", fault.Invalid, "it is empty"},
		{"%PDF-1.7\n\x00\x01", fault.Invalid, "not a table"},
		{"The sales of this year were good.\nThey rose in all regions.\n", fault.Invalid, "plain text"},
		{strings.Repeat("x", 10_001), fault.TooLarge, "MiB, which is the limit"},
		{"a,b\n" + strings.Repeat("1,2\n", 51), fault.TooLarge, "more than 100 cells"},
	} {
		f.files[salesURL] = c.content
		_, err := f.run(t, Step{})
		requireFinal(t, err, c.kind, c.text)
	}
	_, err := f.runAs(t.Context(), "other", Step{Tables: []task.Table{{URL: "file:///data/sales.csv"}}})
	requireFinal(t, err, fault.Refused, "only the operator")
	require.Empty(t, f.sessions())
}

func TestIsProse(t *testing.T) {
	for _, c := range []struct {
		file, header string
		want         bool
	}{
		{"terms.TXT", "Terms of use", true},
		{"terms", "# Terms", true},
		{"letter", "本季度的销售情况良好。", true},
		{"export.txt", "name|amount", false},
		{"reviews.csv", "Review", false},
		{"survey.csv", "What did you like most about your stay with us?", false},
		{"orders.csv", "Name|Order no.", false},
	} {
		assert.Equal(t, c.want, isProse(c.file, strings.Split(c.header, "|"), 5), c)
	}
}

func TestLiteralSurvivesRendering(t *testing.T) {
	const query = `SELECT '{{ .prompt }}', '{{{', '}}'`
	record := task.Record{Spec: &task.Spec{ID: "a", DataURL: salesURL, Steps: []task.TaskStep{{Tool: &Step{Query: task.Literal(query)}}}}}
	ask, err := record.Ask(nil)
	require.NoError(t, err)
	require.Equal(t, query, ask.Tool.Args.(*call).Query)
}

// BenchmarkReport loads 1,000,000 rows, describes them, and runs the queries of a report. It
// reports the processor time and the peak memory of the child.
func BenchmarkReport(b *testing.B) {
	var content strings.Builder
	content.WriteString("invoice,date,country,city,genre,artist,track,unit_price,quantity\n")
	for i := range 1_000_000 {
		day, track := time.Date(2021, 1, 1+i*7%1826, 0, 0, 0, 0, time.UTC), i*7919%3500
		fmt.Fprintf(&content, "%d,%s,Country %d,City %d,Genre %d,Artist number %d,Name of the track %d,%d.99,%d\n",
			i/5, day.Format(time.DateOnly), i/5%24, i/5%53, track%25, track%165, track, track%2, 1+i%3)
	}
	for b.Loop() {
		f, start := newFixture(b), time.Now()
		f.files[salesURL] = content.String()
		described, err := f.run(b, Step{})
		require.NoError(b, err)
		b.ReportMetric(time.Since(start).Seconds(), "load-s")
		for _, by := range strings.Fields(`date_year date_quarter date_month date_week date country city genre artist track invoice
			country,date_year genre,date_year country,date_quarter artist,date_year`) {
			query := fmt.Sprintf("SELECT %s, sum(unit_price * quantity) AS v, count(*) FROM data GROUP BY %[1]s ORDER BY v DESC", by)
			f.rows(b, query, task.Table{SHA256: described.Tables[0].SHA256})
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.sessions()[0].process.Pid())) // only on Linux
		if _, peak, found := strings.Cut(string(status), "VmHWM:"); found {
			b.Log("peak memory:", strings.Fields(peak)[0], "KiB")
		}
		f.Close()
	}
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
	b.ReportMetric(float64(usage.Utime.Nano()+usage.Stime.Nano())/1e9/float64(b.N), "processor-s/op")
}
