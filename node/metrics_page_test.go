package node

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/ports"
)

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/metrics.md; review them as a diff")

const metricsPage = "../docs/metrics.md"

type metricSection struct {
	title string
	names *regexp.Regexp
}

// metricSections are the headings of the page. A metric belongs to the first one whose pattern its name matches.
var metricSections = []metricSection{
	{"Tenants", regexp.MustCompile(`^autoglm_tenant_`)},
	{"Callbacks, batches, sinks and sources", regexp.MustCompile(`^autoglm_(callbacks|bulk|sink|source)_`)},
	{"Engines", regexp.MustCompile(`^autoglm_(engine|inflight|attempts|batch|batches|hedges|late|retries|tokens|cost|prompts)_`)},
	{"Tasks", regexp.MustCompile(`^autoglm_(tasks|queue|phase|deleted)`)},
	{"Cluster", regexp.MustCompile(`^autoglm_(members|shards|replica|coordinator|newer|certificate|settings)`)},
	{"Backups", regexp.MustCompile(`^autoglm_backup_`)},
	{"Disk", regexp.MustCompile(`^autoglm_(disk|commit)_`)},
	{"Actors", regexp.MustCompile(`^autoglm_(actor|actors|entity)(_|$)`)},
	{"HTTP", regexp.MustCompile(`^(autoglm_http|promhttp)_`)},
	{"Process", regexp.MustCompile(`^(go|process)_`)},
}

// metricUnits are looked for in names, the first one first.
var metricUnits = []struct{ word, unit string }{
	{"timestamp_seconds", "Unix time in seconds"}, {"start_time_seconds", "Unix time in seconds"}, {"last_gc_time_seconds", "Unix time in seconds"},
	{"seconds", "seconds"}, {"bytes", "bytes"}, {"gogc_percent", "percent"}, {"cost", "currency of the engine's price"}, {"tokens", "tokens"},
}

type metricRow struct{ name, kind, labels, unit, help string }

func (r metricRow) String() string {
	return fmt.Sprintf("| `%s` | %s | %s | %s | %s |\n", r.name, r.kind, r.labels, r.unit, strings.ReplaceAll(r.help, "|", `\|`))
}

var (
	descForm  = regexp.MustCompile(`^Desc\{fqName: ("(?:[^"\\]|\\.)*"), help: ("(?:[^"\\]|\\.)*"), unit: "[^"]*", constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)
	constant  = regexp.MustCompile(`="[^"]*"`)
	sourcedBy = regexp.MustCompile(` ?(Equals to|Sourced from) .*$`) // names of Go's runtime
)

// metricRows returns the metrics of a registry, all of which must have series.
func metricRows(t *testing.T, r *prometheus.Registry) []metricRow {
	t.Helper()
	families, err := r.Gather()
	require.NoError(t, err)
	kinds := map[string]string{}
	for _, f := range families {
		kinds[f.GetName()] = strings.ToLower(f.GetType().String())
	}
	ch := make(chan *prometheus.Desc)
	go func() { r.Describe(ch); close(ch) }()
	rows := map[string]metricRow{}
	for d := range ch {
		m := descForm.FindStringSubmatch(d.String())
		require.NotNil(t, m, d.String())
		var row metricRow
		_, err := fmt.Sscanf(m[1]+" "+m[2], "%q %q", &row.name, &row.help)
		require.NoError(t, err)
		row.kind = kinds[row.name]
		row.help = sourcedBy.ReplaceAllString(row.help, "")
		if labels := strings.FieldsFunc(constant.ReplaceAllString(m[3], "")+","+m[4], func(r rune) bool { return r == ',' }); len(labels) > 0 {
			slices.Sort(labels)
			row.labels = "`" + strings.Join(labels, "`, `") + "`"
		}
		for _, u := range metricUnits {
			if strings.Contains(row.name, u.word) {
				row.unit = u.unit
				break
			}
		}
		rows[row.name] = row
	}
	for name := range kinds {
		require.Contains(t, rows, name, "its collector does not describe it")
	}
	for name, row := range rows {
		require.NotEmpty(t, row.kind, "%s has no series: let TestMetricsPage do what makes one", name)
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b metricRow) int { return cmp.Compare(a.name, b.name) })
}

// expiryOf returns when a certificate expires, by the metric.
func expiryOf(t *testing.T, r *prometheus.Registry, used string) float64 {
	t.Helper()
	families, err := r.Gather()
	require.NoError(t, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "autoglm_certificate_expiry_timestamp_seconds" && m.GetLabel()[0].GetValue() == used {
				return m.GetGauge().GetValue()
			}
		}
	}
	require.Fail(t, "no expiry of the certificate "+used)
	return 0
}

// TestMetricsPage: the tables of docs/metrics.md are what a node of a cluster registers. -rewrite writes them.
func TestMetricsPage(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "pki")
	require.NoError(t, pki.Init(dir, pki.InitOptions{Nodes: []string{"a"}}))
	c, out := testConfig(t), t.TempDir()
	c.Cluster.Identity, c.Cluster.Listen, c.Cluster.Expect, c.Cluster.Replicas = filepath.Join(dir, "nodes", "a"), "127.0.0.1:0", 1, 1
	c.HTTP.TLSCert, c.HTTP.TLSKey = pki.APIFiles(c.Cluster.Identity)
	c.Access.Keys = KeysOff
	c.Sink.AllowedDirs, c.Broker.Allow = []string{out}, []string{"127.0.0.1"}
	n := boot(t, c)
	_, err := n.sinks.Create(t.Context(), sink.Definition{Name: "s", URL: "file://" + out + "/s"})
	require.NoError(t, err)
	silent, err := ports.Reserve("127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	_, err = n.feeds.Create(t.Context(), feed.SourceDefinition{Name: "s", URL: fmt.Sprintf("redis://127.0.0.1:%d/s", silent.Port())})
	require.NoError(t, err)
	mustEnd(t, n, t.Context(), &task.Spec{ID: "ended", Prompt: "p"})
	capped := quota.Terms{Tenant: "acme", Hard: quota.Limits{TokensPerDay: 1}}
	require.NoError(t, quotaactor.New(n.sys.Router).Set(t.Context(), capped))
	require.Eventually(t, func() bool { return len(n.sys.Quota.All()) > 0 }, time.Minute, 10*time.Millisecond)
	n.meter.OnDemand("large")
	later := time.Now().Add(time.Hour)
	require.NoError(t, n.svc.Submit(t.Context(), []*task.Spec{{ID: "waits", Prompt: "p", NotBefore: &later}})[0].Err)
	n.front.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://127.0.0.1/healthz", nil))

	crt, err := n.secure.GetCertificate(nil)
	require.NoError(t, err)
	for _, used := range []string{"api", "node"} { // both were created above, in the same second or the next
		require.InDelta(t, crt.Leaf.NotAfter.Unix(), expiryOf(t, n.reg, used), 60, used)
	}

	b, err := os.ReadFile(metricsPage)
	require.NoError(t, err)
	text, tables := string(b), map[string]string{}
	for _, row := range metricRows(t, n.reg) {
		i := slices.IndexFunc(metricSections, func(s metricSection) bool { return s.names.MatchString(row.name) })
		require.GreaterOrEqual(t, i, 0, "%s belongs to no section of the page: add it to metricSections", row.name)
		tables[metricSections[i].title] += row.String()
	}
	want := text
	for _, s := range metricSections {
		form := regexp.MustCompile(`(?m)(^## ` + s.title + `\n(?:[^|#\n].*\n|\n)*)(?:\|.*\n)*\n*`)
		require.Regexp(t, form, text, "%s has no heading %s", metricsPage, s.title)
		want = form.ReplaceAllStringFunc(want, func(old string) string {
			return form.FindStringSubmatch(old)[1] + "| metric | type | labels | unit | meaning |\n|---|---|---|---|---|\n" + tables[s.title] + "\n"
		})
	}
	want = strings.TrimRight(want, "\n") + "\n"
	if *rewrite {
		require.NoError(t, os.WriteFile(metricsPage, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, text, "run: go test ./node -run 'TestMetricsPage$' -rewrite")
}
