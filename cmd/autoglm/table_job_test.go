package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// placesEngine counts its questions. It answers "City of 1234" with "123", so ten addresses have
// the same city, and ten cities the same state.
type placesEngine struct {
	url string

	mu       sync.Mutex
	asked    map[string]int
	answered map[string]bool
	refuse   bool
	holdFrom int // Later questions wait for release; 0: none waits.
	release  chan struct{}
}

func newPlacesEngine(t *testing.T, holdFrom int) *placesEngine {
	e := &placesEngine{asked: map[string]int{}, answered: map[string]bool{}, holdFrom: holdFrom, release: make(chan struct{})}
	server := httptest.NewServer(e)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	e.url = server.URL + "/v1"
	return e
}

func (e *placesEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct{ Messages []struct{ Content string } }
	if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
		fmt.Fprint(w, `{"data":[{"id":"places"}]}`)
		return
	}
	prompt := q.Messages[len(q.Messages)-1].Content
	e.mu.Lock()
	e.asked[prompt]++
	refuse, hold := e.refuse, e.holdFrom > 0 && len(e.answered) >= e.holdFrom
	if !hold {
		e.answered[prompt] = true
	}
	e.mu.Unlock()
	if hold {
		select {
		case <-e.release:
		case <-r.Context().Done():
			return
		}
	}
	if refuse {
		http.Error(w, `{"error":{"message":"no such place"}}`, http.StatusBadRequest)
		return
	}
	n, _ := strconv.Atoi(prompt[strings.LastIndex(prompt, " ")+1:])
	fmt.Fprintf(w, `{"choices":[{"message":{"content":"%d"},"finish_reason":"stop"}],"usage":{"prompt_tokens":3}}`, n/10)
}

// counts returns the number of requests, and that of different questions.
func (e *placesEngine) counts() (requests, different int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, n := range e.asked {
		requests += n
	}
	return requests, len(e.asked)
}

var placesQuestions = []string{"--ask", "country=Country of {state}", "--ask", "city=City of {Address}", "--ask", "state=State of {city}"}

// places returns a table with these addresses, and the table with its answers.
func places(rows int, address func(row int) int) (table, answered string) {
	var in, out strings.Builder
	for row := range rows {
		n := address(row)
		fmt.Fprintf(&in, "%d\n", n)
		fmt.Fprintf(&out, "%d,%d,%d,%d\n", n, n/1000, n/10, n/100)
	}
	return "Address\n" + in.String(), "Address,country,city,state\n" + out.String()
}

func TestChainedColumnsAskEachQuestionOnce(t *testing.T) {
	rows := 10_000
	if testing.Short() {
		rows = 1000
	}
	e := newPlacesEngine(t, 0)
	x := newTables(t, node.EngineConfig{URL: e.url, Concurrency: 32})
	runAsNewClient := func(address func(int) int) (requests int) {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		before, _ := e.counts()
		table, want := places(rows, address)
		out, told := x.must(append([]string{x.file("in.csv", table), "--answers="}, placesQuestions...)...)
		require.True(t, want == out, "the table differs: %s", told)
		require.Contains(t, told, fmt.Sprintf("%d of %[1]d cells have an answer", 3*rows))
		after, different := e.counts()
		require.Equal(t, different, after, "no question is asked twice")
		require.Contains(t, told, fmt.Sprintf(": %d answered, 0 failed", after-before))
		return after - before
	}
	first := runAsNewClient(func(row int) int { return 2 * row })
	require.Equal(t, rows+rows/5+rows/50, first)
	require.Zero(t, runAsNewClient(func(row int) int { return 2 * row }))
	changed := runAsNewClient(func(row int) int { return 2*row + max(0, 1-row%100) })
	t.Logf("%d rows: %d questions, then 0, and %d after 1 %% of the rows changed", rows, first, changed)
	require.Equal(t, rows/100, changed)
	require.LessOrEqual(t, 1000*changed, 11*first)
}

// threeNodes starts the nodes a, b and c, and waits until each shard has three replicas.
func threeNodes(t *testing.T, dir string, args ...string) []*deployed {
	keys := filepath.Join(dir, "pki")
	require.NoError(t, exec.Command(built(t, "autoglm"), "init", "--dir", keys, "--nodes", "a,b,c").Run())
	key, err := os.ReadFile(pki.AdminKeyFile(keys))
	require.NoError(t, err)
	addrs, api, gossip := loopback(t, 3)
	join := strings.Join([]string{addrOf(addrs, 0, gossip), addrOf(addrs, 1, gossip), addrOf(addrs, 2, gossip)}, ",")
	var nodes []*deployed
	for i, name := range []string{"a", "b", "c"} {
		d := &deployed{name: name, url: "http://" + addrOf(addrs, i, api), log: filepath.Join(dir, name+".log"),
			key: strings.TrimSpace(string(key))}
		d.args = []string{"serve", "--identity", filepath.Join(keys, "nodes", name), "--data-dir", filepath.Join(dir, name),
			"--shards", "4", "--http", addrOf(addrs, i, api), "--cluster-listen", addrOf(addrs, i, gossip),
			"--advertise", addrs[i], "--join", join, "--bootstrap-expect", "3"}
		d.args = append(d.args, args...)
		d.start(t)
		nodes = append(nodes, d)
	}
	for _, d := range nodes {
		d.ready(t)
	}
	nodes[1].await(t, "three replicas", func() bool { return nodes[1].threefold(t) })
	return nodes
}

func TestATableSurvivesAKilledNodeAndClient(t *testing.T) {
	skipDeployRun(t)
	const rows, beforeKill, slots = 1000, 400, 3 * 16
	dir, e := t.TempDir(), newPlacesEngine(t, beforeKill)
	nodes := threeNodes(t, dir, "--engine", e.url)
	killed, alive := nodes[0], nodes[1]

	table, want := places(rows, func(row int) int { return row })
	in := filepath.Join(dir, "in.csv")
	require.NoError(t, os.WriteFile(in, []byte(table), 0o600))
	var out, told bytes.Buffer
	command := func(server string) *exec.Cmd {
		args := append([]string{"table", in, "--server", server}, placesQuestions...)
		cmd := exec.CommandContext(t.Context(), built(t, "autoglm"), args...)
		cmd.Env, cmd.Stdout, cmd.Stderr = []string{"XDG_CACHE_HOME=" + dir, "AUTOGLM_API_KEY=" + alive.key}, &out, &told
		return cmd
	}
	first := command(killed.url)
	require.NoError(t, first.Start())
	c := alive.client(t)
	var batches []client.Batch
	var err error
	alive.await(t, "the first answers are stored", func() bool {
		batches, _, err = c.Batches(t.Context(), "", 10)
		return err == nil && len(batches) == 1 && batches[0].Counts.Completed-batches[0].Job.Supplied >= beforeKill
	})
	require.NoError(t, killed.cmd.Process.Kill())
	require.NoError(t, first.Process.Kill())
	_ = first.Wait() // "signal: killed"
	e.mu.Lock()
	finished := maps.Clone(e.answered)
	maps.DeleteFunc(finished, func(prompt string, _ bool) bool { return e.asked[prompt] > 1 })
	e.mu.Unlock()
	close(e.release)

	alive.await(t, "the shards have owners again", func() bool {
		_, err := c.Rows(t.Context(), batches[0].ID, 0, 1)
		return err == nil
	})
	require.NoError(t, command(alive.url+","+nodes[2].url).Run(), &told)
	require.Equal(t, want, out.String())
	batches, _, err = c.Batches(t.Context(), "", 10)
	require.NoError(t, err)
	require.Len(t, batches, 1, "the second command continues the job of the first")
	requests, different := e.counts()
	t.Logf("%d questions; %d had an answer before the kill; %d were repeated", different, len(finished), requests-different)
	require.Equal(t, rows+rows/10+rows/100, different)
	require.LessOrEqual(t, requests-different, 2*slots)
	e.mu.Lock()
	defer e.mu.Unlock()
	for prompt := range finished {
		require.Equal(t, 1, e.asked[prompt], prompt)
	}
}

func TestAnswersOfAnEarlierVersionAreUsed(t *testing.T) {
	t.Parallel()
	x := newTables(t)
	db, err := sql.Open("sqlite", filepath.Join(x.dir, "answers.db"))
	require.NoError(t, err)
	_, err = db.Exec("CREATE TABLE answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID")
	require.NoError(t, err)
	for prompt, answer := range map[string]string{"City of a": "Bern", "State of Bern": "BE", "City of b": " "} {
		key := sha256.Sum256(fmt.Appendf(nil, "http://%s\x00"+`{"prompt":%q}`, x.node.HTTPAddr(), prompt))
		_, err = db.Exec("INSERT INTO answers VALUES (?, ?)", key[:16], answer)
		require.NoError(t, err)
	}
	require.NoError(t, db.Close())
	args := []string{x.file("in.csv", "A\na\nb\n"), "--ask", "city=City of {A}", "--ask", "state=State of {city}"}
	out, told := x.must(args...)
	require.Equal(t, "A,city,state\na,Bern,BE\nb,City of b,State of City of b\n", out)
	require.Contains(t, told, "2 answered, 0 failed, 2 reused")
	out, _ = x.must(append(args, "--fresh")...)
	require.NotContains(t, out, "Bern")

	_, told = x.must(append(args, "--answers", filepath.Join(x.dir, "other.db"))...)
	require.Contains(t, told, "4 answered, 0 failed, 0 reused", "another file has its own answers")
	files, _, _ := x.get("/v1/files?purpose=batch")
	require.Equal(t, 1, bytes.Count(files, []byte(`"filename":"in.csv"`)), "the table is stored once")
}

func TestAFailingTableStopsAndContinues(t *testing.T) {
	t.Parallel()
	e := newPlacesEngine(t, 0)
	e.refuse = true
	x := newTables(t, node.EngineConfig{URL: e.url})
	table, _ := places(300, func(row int) int { return row })
	args := []string{x.file("in.csv", table), "--ask", "city=City of {Address}"}
	out, _, err := x.run(t.Context(), "", args...)
	require.ErrorContains(t, err, "no such place")
	require.Equal(t, cli.ExitTasks, cli.Code(err))
	require.Equal(t, 301, strings.Count(out, "\n"))
	_, different := e.counts()
	require.Less(t, different, 300)

	e.mu.Lock()
	e.refuse = false
	e.mu.Unlock()
	out, told := x.must(args...)
	require.Contains(t, told, "300 answered, 0 failed")
	require.True(t, strings.HasSuffix(out, "\n299,29\n"), out)
}

func TestACorrectionIsInTheNextTable(t *testing.T) {
	t.Parallel()
	x := newTables(t)
	in, file := x.file("in.jsonl", "{}\n"+`{"A":"a"}`+"\n"), filepath.Join(x.dir, "out.csv")
	args := []string{in, "--ask", "city=City of {A}", "--ask", "state=State of {city}", "--out", file, "-o", "json"}
	out, _ := x.must(args...)
	var summary struct {
		Job         string
		Rows, Cells int
	}
	require.NoError(t, json.Unmarshal([]byte(out), &summary))
	require.Equal(t, [2]int{2, 2}, [2]int{summary.Rows, summary.Cells})
	correction := `{"start":false,"cells":[{"row":2,"column":"city","value":"Bern"}]}`
	require.Equal(t, http.StatusOK, x.post("/v1/batches/"+summary.Job+"/cells", correction, &struct{}{}))
	x.must(args...)
	require.Equal(t, [][]string{{"A", "city", "state"}, {"", "", ""}, {"a", "Bern", "State of Bern"}}, tableRows(t, file))
}

func TestAChangedTableWaitsForItsEarlierJob(t *testing.T) {
	t.Parallel()
	e := newPlacesEngine(t, 1)
	x := newTables(t, node.EngineConfig{URL: e.url})
	args := []string{x.file("in.csv", "A\n10\n20\n30\n"), "--ask", "city=City of {A}"}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	db, err := sql.Open("sqlite", filepath.Join(x.dir, "answers.db")+"?_pragma=busy_timeout(60000)")
	require.NoError(t, err)
	defer db.Close()
	go func() { // interrupts the command when it has recorded its batch
		for cluster.Sleep(ctx, 10*time.Millisecond) {
			if requests, _ := e.counts(); requests > 0 && db.QueryRow("SELECT 1 FROM runs WHERE batch != ''").Scan(new(int)) == nil {
				interrupt()
			}
		}
	}()
	_, _, err = x.run(ctx, "", args...)
	require.Error(t, err)

	x.file("in.csv", "A\n10\n20\n30\n40\n")
	app := cli.New("test")
	app.Out, app.Err = &bytes.Buffer{}, &onText{&bytes.Buffer{}, "the table has changed", func() { close(e.release) }}
	root := newRoot(app)
	root.SetArgs(x.arguments(args))
	require.NoError(t, root.ExecuteContext(t.Context()))
	requests, different := e.counts()
	require.Equal(t, [2]int{4, 4}, [2]int{requests, different})
}
