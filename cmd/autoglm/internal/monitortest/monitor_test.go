package monitortest

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/open-autoglm/autoglm/cluster/testenv"
)

const (
	deploy   = "../../../../docs/deploy/"
	rulesAt  = deploy + "monitoring/alerts.yaml"
	runbook  = deploy + "runbook.md"
	entryURL = "https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#"
)

type rule struct {
	Alert       string
	Expr        string
	Labels      map[string]string
	Annotations map[string]string
}

func rules(t *testing.T) (all []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	readYAML(t, rulesAt, &file)
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	require.NotEmpty(t, all)
	return all
}

func readYAML(t *testing.T, path string, into any) {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(b, into))
}

var metricName = regexp.MustCompile(`\b(?:autoglm|go|process)_[a-z_]+`)

// metrics are the names in docs/metrics.md, and what histograms and summaries add to theirs.
func metrics(t *testing.T) map[string]bool {
	t.Helper()
	b, err := os.ReadFile(deploy + "../metrics.md")
	require.NoError(t, err)
	known := map[string]bool{}
	for _, m := range regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\| ([a-z]+) ").FindAllStringSubmatch(string(b), -1) {
		known[m[1]] = true
		if m[2] == "histogram" || m[2] == "summary" {
			known[m[1]+"_count"], known[m[1]+"_sum"], known[m[1]+"_bucket"] = true, true, m[2] == "histogram"
		}
	}
	return known
}

func checkNames(t *testing.T, known map[string]bool, expr, where string) {
	t.Helper()
	for _, name := range metricName.FindAllString(expr, -1) {
		require.True(t, known[name], "%s uses %s, which docs/metrics.md does not have", where, name)
	}
}

// TestAlerts: each alert uses metrics that exist, says how bad it is and what it is about, and links to its entry in the runbook, which has no others.
func TestAlerts(t *testing.T) {
	known := metrics(t)
	b, err := os.ReadFile(runbook)
	require.NoError(t, err)
	var entries, alerts []string
	for _, m := range regexp.MustCompile(`(?m)^### (\w+)\n\n- \*\*Meaning:\*\* .+\n- \*\*Look closer:\*\* .+\n- \*\*Do:\*\* .+\n`).FindAllStringSubmatch(string(b), -1) {
		entries = append(entries, m[1])
	}
	for _, r := range rules(t) {
		alerts = append(alerts, r.Alert)
		checkNames(t, known, r.Expr, r.Alert)
		require.Contains(t, []string{"critical", "warning", "info"}, r.Labels["severity"], r.Alert)
		require.Regexp(t, `\{\{ \$labels\.(instance|job|engine|model|sink|source) \}\}`, r.Annotations["summary"], r.Alert)
		require.Regexp(t, `\{\{ \$labels\.(instance|job|engine|model) \}\}`, r.Annotations["description"], r.Alert)
		require.Equal(t, entryURL+strings.ToLower(r.Alert), r.Annotations["runbook_url"])
	}
	require.Equal(t, alerts, entries, "the runbook has an entry for each alert, in the same order")
}

// TestAlertsFire runs testdata/alerts.yaml with promtool: of each alert one case in which it fires, alone, and one in which nothing does.
func TestAlertsFire(t *testing.T) {
	promtool := testenv.Installed(t, "promtool", "prometheus")
	run := func(args ...string) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), promtool, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	run("check", "rules", rulesAt)

	var cases map[string]struct {
		At           string
		Fires, Quiet map[string]string
	}
	readYAML(t, "testdata/alerts.yaml", &cases)
	type object = map[string]any
	var input, tests []object
	checked := rules(t)
	for _, r := range checked {
		c, ok := cases[r.Alert]
		require.True(t, ok && len(c.Fires) > 0 && len(c.Quiet) > 0, "testdata/alerts.yaml lacks a case of %s", r.Alert)
		fires := []object{{"labels": `{alertname="` + r.Alert + `"}`, "value": 1}}
		for i, series := range []map[string]string{c.Fires, c.Quiet} {
			job := `job="autoglm-` + r.Alert + []string{"-fires", "-quiet"}[i] + `"` // each case is a cluster of its own: one run does for all
			for _, name := range slices.Sorted(maps.Keys(series)) {
				require.Contains(t, name, `job="autoglm"`)
				input = append(input, object{"series": strings.Replace(name, `job="autoglm"`, job, 1), "values": series[name]})
			}
			tests = append(tests, object{"expr": `group by (alertname) (ALERTS{alertstate="firing",` + job + `})`, "eval_time": c.At, "exp_samples": [][]object{fires, nil}[i]})
		}
	}
	require.Len(t, cases, len(checked), "testdata/alerts.yaml has a case of an alert that does not exist")
	at, err := filepath.Abs(rulesAt)
	require.NoError(t, err)
	neverFound := object{ // a Prometheus that has never had a target of any cluster
		"interval": "1m", "input_series": []object{{"series": `up{job="other"}`, "values": "1x20"}},
		"promql_expr_test": []object{{"expr": `group by (alertname, job) (ALERTS{alertstate="firing"})`, "eval_time": "10m",
			"exp_samples": []object{{"labels": `{alertname="AutoglmNoTargets",job="autoglm"}`, "value": 1}}}},
	}
	groups := []object{{"interval": "1m", "input_series": input, "promql_expr_test": tests}, neverFound}
	b, err := json.Marshal(object{"rule_files": []string{at}, "evaluation_interval": "1m", "tests": groups}) // which is YAML, too
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "alerts_test.yaml")
	require.NoError(t, os.WriteFile(file, b, 0o600))
	run("test", "rules", file)
}

// TestDashboard: all panels read metrics that exist, from the data source that the viewer chooses.
func TestDashboard(t *testing.T) {
	type source struct{ Type, UID string }
	var board struct {
		Templating struct {
			List []struct{ Name, Type, Query any }
		}
		Panels []struct {
			Title, Type string
			Datasource  source
			Targets     []struct {
				Datasource source
				Expr       string
			}
		}
	}
	b, err := os.ReadFile(deploy + "monitoring/grafana.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(b, &board))
	require.Equal(t, "datasource", board.Templating.List[0].Name)
	require.Equal(t, "datasource", board.Templating.List[0].Type)
	known, chosen := metrics(t), source{"prometheus", "${datasource}"}
	for _, p := range board.Panels {
		if p.Type == "row" {
			continue
		}
		require.Equal(t, chosen, p.Datasource, p.Title)
		require.NotEmpty(t, p.Targets, p.Title)
		for _, q := range p.Targets {
			require.Equal(t, chosen, q.Datasource, p.Title)
			require.Regexp(t, metricName, q.Expr, p.Title)
			checkNames(t, known, q.Expr, p.Title)
		}
	}
}
