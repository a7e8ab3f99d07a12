package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

func TestSQLStepsOfANode(t *testing.T) {
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "季度销售\n\n日期,地区,金额\n2025年3月4日,华东,\"¥1,200.10\"\n2025年7月1日,华北,1.2万\n合计,,13200.10\n")
	}))
	t.Cleanup(shop.Close)
	l := bootLocked(t, func(c *Config) {
		c.Source.AllowedNets, c.Source.AllowedDirs = []string{"127.0.0.1"}, []string{t.TempDir()}
	})
	acme, other := l.key("acme", "submit"), l.key("other", "submit")
	heads, err := l.n.files.Put(tenant.With(t.Context(), "acme"), file.PutOptions{Filename: "heads.csv", Purpose: file.PurposeBatch},
		strings.NewReader("region,head\n华东,Li\n华北,Wang\n"))
	require.NoError(t, err)
	job, _ := runJob(t, l.n, "acme", "cell", func(method, path string, body any) map[string]any {
		return l.ask(acme, method, path, body, http.StatusOK)
	})
	type object = map[string]any
	tasks := 0
	run := func(step object) object {
		tasks++
		id := fmt.Sprint("sql-", tasks)
		l.ask(acme, "POST", "/v1/tasks", object{"task_id": id, "data_url": shop.URL + "/q.csv", "metadata": object{"least": "100"},
			"steps": []any{object{"sql": step}}}, http.StatusCreated)
		for {
			got := l.ask(acme, "GET", "/v1/tasks/"+id+"?wait=20s", nil, http.StatusOK)
			if got["state"] == "completed" || got["state"] == "failed" {
				return got
			}
		}
	}
	result := func(step object) (r sqltool.Result) {
		got := run(step)
		require.NoError(t, json.Unmarshal(fmt.Append(nil, got["answer"]), &r), got)
		return r
	}

	uploaded, answered := object{"name": "heads", "file_id": tenant.Bare(heads.ID)}, object{"batch_id": job}
	joined := result(object{"tables": []any{object{}, uploaded},
		"query": "SELECT 日期_quarter, head, 金额 FROM data JOIN heads ON region = 地区 WHERE 金额 > {{ .metadata.least }} ORDER BY 1"})
	require.Equal(t, [][]any{{"2025-Q1", "Li", 1200.1}, {"2025-Q3", "Wang", 12000.0}}, joined.Rows)
	require.Len(t, joined.Tables[0].Notes, 2, "the title and the total")

	answers := result(object{"tables": []any{answered}, "query": "SELECT * FROM data"})
	require.Equal(t, "cell", answers.Rows[0][0])
	require.Contains(t, answers.Rows[0][1], "cell", "the echo engine repeats the question")

	endless := run(object{"query": "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n", "timeout": "50ms"})
	require.Equal(t, "too_large", endless["error"].(object)["kind"])
	require.Len(t, endless["attempts"], 1)

	for _, c := range []struct {
		table  object
		status int
		text   string
	}{
		{uploaded, http.StatusUnprocessableEntity, "does not exist"},
		{answered, http.StatusUnprocessableEntity, "does not exist"},
		{object{"file_id": heads.ID}, http.StatusUnprocessableEntity, "does not exist"},
		{object{}, http.StatusUnprocessableEntity, "has no table"},
		{object{"url": "file://" + t.TempDir() + "/a.csv"}, http.StatusForbidden, "only the operator"},
	} {
		tables := object{"tables": []any{c.table}}
		for _, spec := range []object{{"steps": []any{object{"sql": tables}}}, {"prompt": "Sales", "report": tables}} {
			require.Contains(t, fmt.Sprint(l.ask(other, "POST", "/v1/tasks", spec, c.status)), c.text)
		}
	}
}
