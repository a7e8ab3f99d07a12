package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// meteredAnswerMax is the most tokens that an answer of a meteredEngine uses.
const meteredAnswerMax = 100

// meteredEngine answers with varying numbers of tokens. It holds request number holdAt, and a few
// more, until release is closed. So tasks are certainly running when a node is killed.
type meteredEngine struct {
	requests atomic.Int64
	holdAt   int64
	open     <-chan struct{} // No request is answered before it is closed.
	release  <-chan struct{}
}

func (e *meteredEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/models" {
		fmt.Fprint(w, `{"object":"list","data":[{"id":"metered","object":"model"}]}`)
		return
	}
	if r.URL.Path != "/v1/chat/completions" {
		http.NotFound(w, r)
		return
	}
	n := e.requests.Add(1)
	<-e.open
	if n >= e.holdAt && n < e.holdAt+6 {
		<-e.release
	}
	fmt.Fprintf(w, `{"model":"metered","choices":[{"message":{"content":"text"},"finish_reason":"stop"}],`+
		`"usage":{"prompt_tokens":%d,"completion_tokens":10}}`, 1+n*37%(meteredAnswerMax-10))
}

// threePricedNodes starts a cluster whose nodes each take 2*slots tasks at once from one engine.
func threePricedNodes(t *testing.T, engineURL string, slots int) (nodes []*deployed) {
	dir := t.TempDir()
	keys, config := filepath.Join(dir, "pki"), filepath.Join(dir, "node.yaml")
	out, err := exec.Command(built(t, "autoglm"), "init", "--dir", keys, "--nodes", "a,b,c").CombinedOutput()
	require.NoError(t, err, "%s", out)
	key, err := os.ReadFile(pki.AdminKeyFile(keys))
	require.NoError(t, err)
	settings := fmt.Sprintf("engines: [{url: '%s/v1', concurrency: %d, prefetch: %[2]d, cost: {input: 0.7, output: 1.3, currency: USD}}]\n"+
		"task: {backoff_min: 10ms, backoff_max: 100ms}\n", engineURL, slots)
	require.NoError(t, os.WriteFile(config, []byte(settings), 0o600))
	addrs, api, gossip := loopback(t, 3)
	join := strings.Join([]string{addrOf(addrs, 0, gossip), addrOf(addrs, 1, gossip), addrOf(addrs, 2, gossip)}, ",")
	for i, name := range []string{"a", "b", "c"} {
		d := &deployed{name: name, url: "http://" + addrOf(addrs, i, api), log: filepath.Join(dir, name+".log"),
			key: strings.TrimSpace(string(key)), grace: time.Minute}
		d.args = []string{"serve", "--config", config, "--identity", filepath.Join(keys, "nodes", name),
			"--data-dir", filepath.Join(dir, name), "--shards", "4", "--http", addrOf(addrs, i, api),
			"--cluster-listen", addrOf(addrs, i, gossip), "--advertise", addrs[i], "--join", join, "--bootstrap-expect", "3"}
		d.start(t)
		nodes = append(nodes, d)
	}
	for _, d := range nodes {
		d.ready(t)
	}
	nodes[0].await(t, "three replicas", func() bool { return nodes[0].threefold(t) })
	return nodes
}

// TestUsageAndCapsSurviveAKilledNode kills one of three nodes under load. The cap is exceeded by
// less than the bound in docs/quotas.md, and the usage equals the sum over all results.
func TestUsageAndCapsSurviveAKilledNode(t *testing.T) {
	skipDeployRun(t)
	const tasks, slots, limit = 600, 4, 30_000
	const overshootMax = 3 * 2 * slots * meteredAnswerMax
	opened, open := context.WithCancel(t.Context())
	released, release := context.WithCancel(t.Context())
	defer open()
	defer release()
	e := &meteredEngine{holdAt: 150, open: opened.Done(), release: released.Done()}
	engine := httptest.NewServer(e)
	t.Cleanup(engine.Close)
	nodes := threePricedNodes(t, engine.URL, slots)
	a, c := nodes[0], nodes[0].client(t)
	setCap := func(tokens int64) {
		a.await(t, "the cap is set", func() bool {
			return c.SetQuota(t.Context(), quota.Terms{Tenant: "default", Hard: quota.Limits{TokensPerMonth: tokens}}) == nil
		})
	}
	month := time.Now().UTC().Month()
	setCap(limit)
	var submits errgroup.Group
	submits.SetLimit(16)
	for i := range tasks {
		spec := &task.Spec{ID: fmt.Sprint("t", i), Prompt: "p"}
		switch i % 10 {
		case 0:
			spec.Format = json.RawMessage(`{"type":"json_object"}`) // It fails after some tries.
		case 1, 2:
			spec.Steps = []task.TaskStep{{Prompt: "next"}}
		}
		submits.Go(func() error { _, err := c.Submit(t.Context(), spec); return err })
	}
	require.NoError(t, submits.Wait())
	open()
	a.await(t, "the engine is under load", func() bool { return e.requests.Load() >= e.holdAt })
	require.NoError(t, nodes[2].cmd.Process.Kill())
	_ = nodes[2].cmd.Wait() // "signal: killed"
	release()

	var used wire.QuotaUse
	for range 2 { // The second look begins after the last task has ended.
		a.await(t, "the cap is reached", func() bool {
			all, err := c.Quotas(t.Context())
			if err == nil {
				used = all[0].Used
			}
			if time.Now().UTC().Month() != month {
				t.Skip("the period of the cap has ended")
			}
			return err == nil && used.Capped != "" && used.Running == 0
		})
	}
	require.Positive(t, used.Waiting)
	require.Less(t, used.Caps[0].Used, int64(limit+overshootMax))
	t.Logf("cap %d tokens, used %d, bound of the overshoot %d, %d tasks wait", limit, used.Caps[0].Used, overshootMax, used.Waiting)

	setCap(100 * limit)
	var want wire.UsageRow
	a.await(t, "all tasks have ended", func() bool {
		want = wire.UsageRow{Currency: "USD"}
		_, err := c.Results(t.Context(), client.Query{}, false, func(r wire.Result) error {
			want.Tasks++
			*map[task.State]*int64{task.Completed: &want.Completed, task.Failed: &want.Failed}[r.State]++
			want.PromptTokens += int64(r.Usage.PromptTokens)
			want.CompletionTokens += int64(r.Usage.CompletionTokens)
			want.TotalTokens += int64(r.Usage.TotalTokens)
			want.CostNanos += int64(task.NanosOf(r.Usage.Cost))
			return nil
		})
		return err == nil && want.Tasks == tasks
	})
	want.Cost = task.Nanos(want.CostNanos).Float()
	require.EqualValues(t, tasks/10, want.Failed, "only the malformed tasks fail")
	require.Equal(t, 700*want.PromptTokens+1300*want.CompletionTokens, want.CostNanos)
	for _, d := range nodes[:2] {
		report, err := d.client(t).Usage(t.Context(), client.UsageQuery{From: "2020-01"})
		require.NoError(t, err)
		require.Equal(t, []wire.UsageRow{want}, report.Totals)
	}
	t.Logf("usage and results: %+v; the engine had %d requests", want, e.requests.Load())
}

func TestATableContinuesWithAHigherBudget(t *testing.T) {
	t.Run("as interrupted", func(t *testing.T) { continueWithAHigherBudget(t, false) })
	t.Run("before the batch was recorded", func(t *testing.T) { continueWithAHigherBudget(t, true) })
}

func continueWithAHigherBudget(t *testing.T, forgetBatch bool) {
	x := newTables(t)
	in := x.file("in.csv", "Name\na\nb\nc\nd\ne\nf\n")
	_, _, err := x.run(t.Context(), "", in, "--ask", "q={Name}", "--budget", "5")
	require.ErrorContains(t, err, "--budget")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	go func() {
		_, _, err := x.run(ctx, "", in, "--ask", "q={Name}", "--budget", "1 token")
		ended <- err
	}()
	c, err := client.New("http://" + x.node.HTTPAddr())
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		all, _, err := c.Batches(t.Context(), "", 1)
		return err == nil && len(all) == 1 && all[0].Waiting != "" && all[0].Counts.Completed == 1
	}, 2*time.Minute, 20*time.Millisecond)
	interrupt()
	require.Error(t, <-ended)

	if forgetBatch {
		db, err := sql.Open("sqlite", filepath.Join(x.dir, "answers.db"))
		require.NoError(t, err)
		_, err = db.Exec("UPDATE runs SET batch = ''")
		require.NoError(t, errors.Join(err, db.Close()))
	}
	out, _ := x.must(in, "--ask", "q={Name}", "--budget", "1M tokens")
	require.Equal(t, "Name,q\na,a\nb,b\nc,c\nd,d\ne,e\nf,f\n", out)
}
