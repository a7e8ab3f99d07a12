package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const usageWait, usagePoll = 2 * time.Minute, 20 * time.Millisecond

func pricedEcho(name, currency string) EngineConfig {
	return EngineConfig{Name: name, URL: EngineEcho, Models: []string{name}, Concurrency: 4, Prefetch: 4,
		Cost: &CostConfig{Input: 0.7, Output: 1.3, Currency: currency}}
}

func usageClient(t *testing.T, n *Node) *client.Client {
	c, err := client.New("http://" + n.HTTPAddr())
	require.NoError(t, err)
	return c
}

// batchOfLines creates a batch of tasks for the model usd, whose bodies also have the given fields.
func batchOfLines(t *testing.T, c *client.Client, lines int, fields, budget string) string {
	var file strings.Builder
	for i := range lines {
		fmt.Fprintf(&file, `{"custom_id":"%d","method":"POST","url":"/v1/tasks","body":{"model":"usd","prompt":"line"%s}}`+"\n", i, fields)
	}
	id, err := c.UploadFile(t.Context(), "in.jsonl", strings.NewReader(file.String()), nil)
	require.NoError(t, err)
	b, err := c.CreateBatch(t.Context(), client.NewBatch{InputFileID: id, Endpoint: "/v1/tasks", Window: "7d", Budget: budget}, id)
	require.NoError(t, err)
	return b.ID
}

func awaitBatch(t *testing.T, c *client.Client, id string, ok func(*client.Batch) bool) (b *client.Batch) {
	require.Eventually(t, func() bool {
		var err error
		b, err = c.Batch(t.Context(), id)
		return err == nil && ok(b)
	}, usageWait, usagePoll)
	return b
}

func TestUsageEqualsTheResultsAndOutlivesThem(t *testing.T) {
	cfg := testConfig(t)
	cfg.Engines, cfg.Encryption.KeyFile = []EngineConfig{pricedEcho("usd", "USD"), pricedEcho("eur", "EUR")}, keyFile(t)
	n := boot(t, cfg)
	c := usageClient(t, n)
	const object = `"response_format":{"type":"json_object"}`
	bodies := map[string]string{
		"plain":     `"prompt":"hello"`,
		"steps":     `"prompt":"one","steps":["two",{"prompt":"three","model":"eur"}]`,
		"malformed": `"prompt":"no JSON",` + object,
		"cut":       `"prompt":"a text that is longer than one token","max_tokens":1,"steps":["next"]`,
		"chat":      `"endpoint":"/v1/chat/completions","request":{"model":"usd","messages":[{"role":"user","content":"hi"}]}`,
		"embedding": `"endpoint":"/v1/embeddings","request":{"model":"usd","input":"some words"}`,
		"cancelled": `"prompt":"never","not_before":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`,
	}
	for id, body := range bodies {
		spec := json.RawMessage(`{"task_id":"` + id + `","model":"usd",` + body + `}`)
		var answer json.RawMessage
		require.Equal(t, http.StatusCreated, call(t, n, "POST", "/v1/tasks", spec, &answer).StatusCode, "%s", answer)
	}
	call(t, n, "POST", "/v1/tasks/cancelled/cancel", map[string]any{}, nil)
	batch := awaitBatch(t, c, batchOfLines(t, c, 3, ","+object, ""), (*client.Batch).Final)

	results := map[string]wire.Result{}
	require.Eventually(t, func() bool {
		_, err := c.Results(t.Context(), client.Query{}, false, func(r wire.Result) error { results[r.ID] = r; return nil })
		return err == nil && len(results) == len(bodies)+3
	}, usageWait, usagePoll)
	var want wire.UsageRow
	var costs task.Costs
	lineTokens := 0
	for id, r := range results {
		want.Tasks++
		*map[task.State]*int64{task.Completed: &want.Completed, task.Failed: &want.Failed, task.Cancelled: &want.Cancelled}[r.State]++
		want.TotalTokens += int64(r.Usage.TotalTokens)
		own := task.Costs{{Nanos: task.NanosOf(r.Usage.Cost), Currency: r.Usage.Currency}}
		if id == "steps" {
			require.Zero(t, r.Usage.Cost, "currencies are not added")
			own = *r.Usage.Costs
		} else {
			require.EqualValues(t, 700*r.Usage.PromptTokens+1300*r.Usage.CompletionTokens, own[0].Nanos, "%s: each token has its price", id)
		}
		for _, cost := range own {
			costs = costs.Plus(cost)
		}
		require.Equal(t, id != "cancelled", r.Usage.TotalTokens > 0, id)
		if r.Batch != "" {
			lineTokens += r.Usage.TotalTokens
		}
	}
	require.Equal(t, task.Failed, results["malformed"].State)
	require.Contains(t, string(batch.Raw), fmt.Sprintf(`"total_tokens":%d,`, lineTokens), "a batch counts rejected answers")

	check := func(c *client.Client) {
		t.Helper()
		report, err := c.Usage(t.Context(), client.UsageQuery{From: "2020-01"})
		require.NoError(t, err)
		var got wire.UsageRow
		for _, row := range report.Rows {
			got.Tasks, got.TotalTokens = got.Tasks+row.Tasks, got.TotalTokens+row.TotalTokens
			got.Completed, got.Failed, got.Cancelled = got.Completed+row.Completed, got.Failed+row.Failed, got.Cancelled+row.Cancelled
			require.Equal(t, row.Model == "eur", row.Currency == "EUR", "%+v", row)
		}
		require.Equal(t, want, got)
		for _, total := range report.Totals {
			require.EqualValues(t, costs.In(total.Currency), total.CostNanos, total.Currency)
		}
	}
	check(c)
	for id := range bodies {
		require.Equal(t, http.StatusNoContent, call(t, n, "DELETE", "/v1/tasks/"+id, nil, nil).StatusCode)
	}
	halt(t, n)
	check(usageClient(t, boot(t, cfg)))
}

func TestATenantSeesOnlyItsUsage(t *testing.T) {
	l := bootLocked(t, func(*Config) {})
	acme, zeta := l.key("acme", "submit"), l.key("zeta", "submit")
	for _, key := range []string{acme, zeta} {
		l.ask(key, "POST", "/v1/tasks", map[string]any{"task_id": "a", "prompt": "hello", "model": "=1+1"}, http.StatusCreated)
		require.Equal(t, "completed", l.ask(key, "GET", "/v1/tasks/a?wait=60s", nil, http.StatusOK)["state"])
	}
	csv := func(key, query string) string {
		status, header, body := l.do(key, "GET", "/v1/usage?format=csv&from=2020-01&group_by=model,tenant"+query, "", nil)
		require.Equal(t, http.StatusOK, status, "%s", body)
		require.Equal(t, "text/csv; charset=utf-8", header.Get("Content-Type"))
		return string(body)
	}
	const header = "tenant,model,tasks,completed,failed,cancelled,prompt_tokens,completion_tokens,total_tokens,cost,currency\n"
	const figures = ",'=1+1,1,1,0,0,6,2,8,0.00,\n"
	operator := l.key("default", "admin")
	require.Equal(t, header+"acme"+figures, csv(acme, ""))
	require.Equal(t, header+"acme"+figures, csv(acme, "&tenant=*"))
	require.Equal(t, header, csv(l.key("default", "read"), ""))
	require.Equal(t, header+"acme"+figures+"zeta"+figures, csv(operator, ""))
	require.Equal(t, header+"zeta"+figures, csv(operator, "&tenant=zeta"))
	l.ask(acme, "GET", "/v1/usage?tenant=zeta", nil, http.StatusForbidden)
	for _, query := range []string{"from=yesterday", "from=2026-02&to=2026-01-31", "group_by=day,month", "group_by=engine", "format=xml"} {
		l.ask(acme, "GET", "/v1/usage?"+query, nil, http.StatusUnprocessableEntity)
	}
}

func TestTasksWaitAtACap(t *testing.T) {
	var shift atomic.Int64 // The test begins at noon, so that the day does not end by itself.
	shift.Store(int64(time.Until(time.Now().Truncate(24 * time.Hour).Add(36 * time.Hour))))
	cfg := testConfig(t)
	cfg.Engines = []EngineConfig{pricedEcho("usd", "USD")}
	n := boot(t, cfg, WithClock(func() time.Time { return time.Now().Add(time.Duration(shift.Load())) }))
	c := usageClient(t, n)
	setCaps := func(hard quota.Limits) {
		require.NoError(t, c.SetQuota(t.Context(), quota.Terms{Tenant: "default", Hard: hard}))
	}
	const perTask, overshootMax = 8, 8 * 8 // tokens; the engine takes 8 tasks at once
	awaitCap := func(limit int64) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, err := c.Quotas(t.Context())
			return err == nil && all[0].Used.Running == 0 && all[0].Used.Capped != ""
		}, usageWait, usagePoll)
		all, err := c.Quotas(t.Context())
		require.NoError(t, err)
		require.GreaterOrEqual(t, all[0].Used.Caps[0].Used, limit)
		require.Less(t, all[0].Used.Caps[0].Used, limit+overshootMax)
	}

	setCaps(quota.Limits{TokensPerDay: 10 * perTask})
	batch := batchOfLines(t, c, 100, "", "")
	awaitCap(10 * perTask)
	_, err := c.Submit(t.Context(), &task.Spec{ID: "waits", Model: "usd", Prompt: "hello"})
	require.NoError(t, err)
	why, err := c.Explain(t.Context(), "waits")
	require.NoError(t, err)
	require.Equal(t, "quota", why.Why.Code)
	require.Contains(t, why.Why.Text, "has reached its cap (tokens_per_day: ")
	require.Contains(t, content(t, n, "/v1/status"), "has reached its cap")
	require.Contains(t, content(t, n, "/v1/batches/"+batch), "has reached its cap")
	require.Contains(t, content(t, n, "/metrics"), `autoglm_tenant_cap_used_ratio{cap="tokens_per_day",tenant="default"} 1`)

	setCaps(quota.Limits{TokensPerDay: 30 * perTask})
	awaitCap(30 * perTask)
	shift.Add(int64(24 * time.Hour))
	awaitCap(30 * perTask)

	setCaps(quota.Limits{CostPerMonth: "5 EUR"})
	awaitBatch(t, c, batch, func(b *client.Batch) bool { return strings.Contains(b.Waiting, "/usd without a price in EUR") })
	setCaps(quota.Limits{CostPerMonth: "5 USD"})
	require.EqualValues(t, 100, awaitBatch(t, c, batch, (*client.Batch).Final).Counts.Completed)
	var got taskView
	call(t, n, "GET", "/v1/tasks/waits?wait=60s", nil, &got)
	require.Equal(t, "completed", got.State)
	require.Len(t, got.Attempts, 1, "waiting uses no attempt")
}

func TestABatchWaitsAtItsBudget(t *testing.T) {
	cfg := testConfig(t)
	cfg.Engines = []EngineConfig{pricedEcho("usd", "USD")}
	n := boot(t, cfg)
	c := usageClient(t, n)
	waits := func(b *client.Batch) bool { return b.Waiting != "" }
	id := batchOfLines(t, c, 40, "", "1 EUR")
	b := awaitBatch(t, c, id, waits)
	require.Contains(t, b.Waiting, "without a price in EUR")
	require.EqualValues(t, 1, b.Counts.Completed)

	line, err := c.Get(t.Context(), id+"-0")
	require.NoError(t, err)
	_, err = c.SetBatchBudget(t.Context(), id, (10*task.NanosOf(line.Usage.Cost)).String()+" USD")
	require.NoError(t, err)
	require.EqualValues(t, 10, awaitBatch(t, c, id, waits).Counts.Completed)

	halt(t, n)
	c = usageClient(t, boot(t, cfg))
	require.EqualValues(t, 10, awaitBatch(t, c, id, waits).Counts.Completed)
	_, err = c.SetBatchBudget(t.Context(), id, "12")
	require.ErrorContains(t, err, "with its currency")
	_, err = c.SetBatchBudget(t.Context(), id, "none")
	require.NoError(t, err)
	require.EqualValues(t, 40, awaitBatch(t, c, id, (*client.Batch).Final).Counts.Completed)
}
