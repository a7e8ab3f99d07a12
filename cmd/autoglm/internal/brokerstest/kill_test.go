package brokerstest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/brokertest"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/dev"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const within = 8 * time.Minute // for one step

// TestKillNodesAndBroker: each message becomes one task, each result arrives, and duplicates have the same result id.
// With AUTOGLM_MESSAGES it tests each broker with that many messages; otherwise Redis with a few, and only the last fault.
func TestKillNodesAndBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	n := messages(t, 3000)
	schemes, planned := slices.Sorted(maps.Keys(brokertest.Servers)), faults
	if os.Getenv("AUTOGLM_MESSAGES") == "" {
		schemes, planned = []string{broker.Redis}, faults[len(faults)-1:]
	}
	for _, scheme := range schemes {
		t.Run(scheme, func(t *testing.T) {
			s := brokertest.Servers[scheme](t)
			s.Create("in")
			s.Create("out")
			r := startNodes(t, s, 3)
			r.connect(s.URL("in"), "", s.URL("out"))
			for i, f := range planned {
				r.round(i*n/len(planned), (i+1)*n/len(planned), f)
			}
			duplicates := r.verify("out", n)
			t.Logf("%d messages, %[1]d tasks, %[1]d results, %d duplicates of results", n, duplicates)
			if scheme == broker.Kafka || scheme == broker.Redis {
				require.Zero(t, duplicates)
			}
		})
	}
}

// messages returns the number in AUTOGLM_MESSAGES, or else the default.
func messages(t *testing.T, usual int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("AUTOGLM_MESSAGES"), strconv.Itoa(usual)))
	require.NoError(t, err)
	return n
}

// failure is what one round kills.
type failure struct {
	name   string
	metric string // the nodes that have it; "": none
	broker bool
}

var faults = []failure{
	{"the node of the source", "autoglm_source_running{", false},
	{"the broker", "", true},
	{"the node of the sink", "autoglm_sink_running{", false},
	{"all nodes and the broker", "autoglm_", true},
}

// run is a cluster with a source and a sink.
type run struct {
	t       *testing.T
	server  brokertest.Server
	cluster *dev.Cluster
	api     *client.Client

	otherTasks int // that are not from messages
}

func startNodes(t *testing.T, s brokertest.Server, nodes int) *run {
	bin, err := filepath.Abs("../../../../bin/autoglm")
	require.NoError(t, err)
	require.FileExists(t, bin, "run: make build")
	t.Setenv("BROKER_TEST", brokertest.Password)
	t.Setenv("SINK_TEST", brokertest.Password)
	r := &run{t: t, server: s}
	r.cluster, err = dev.Open(dev.Options{Dir: filepath.Join(t.TempDir(), "cluster"), Nodes: nodes, StopMax: time.Second,
		Args:    []string{"--shards", "4", "--engine", "echo", "--set", "broker.allow=127.0.0.1", "--set", "sink.allow=127.0.0.1"},
		Command: func(_ string, args []string) *exec.Cmd { return exec.Command(bin, args...) }})
	require.NoError(t, err)
	t.Cleanup(func() { r.cluster.Close(t.Context()) })
	require.NoError(t, r.cluster.Start(t.Context()))
	var urls []string
	for _, n := range r.cluster.Nodes() {
		urls = append(urls, n.URL)
	}
	r.api, err = client.New(strings.Join(urls, ","))
	require.NoError(t, err)
	return r
}

// connect creates the source and the sink.
func (r *run) connect(from, deadLetter, to string) {
	r.until(func(c *assert.CollectT) {
		_, err := r.api.CreateSink(r.t.Context(), sink.Definition{
			Name: "out", URL: to, PasswordEnv: "SINK_TEST", Every: task.Duration(10 * time.Millisecond),
		})
		require.NoError(c, err)
		_, err = r.api.CreateSource(r.t.Context(), feed.SourceDefinition{
			Name: "in", URL: from, DeadLetter: deadLetter, PasswordEnv: "BROKER_TEST", Task: &task.Spec{Prompt: "{text}"},
		})
		require.NoError(c, err)
	})
}

func (r *run) until(f func(*assert.CollectT)) {
	r.t.Helper()
	require.EventuallyWithT(r.t, f, within, 100*time.Millisecond)
}

// tell pauses or resumes the source and the sink.
func (r *run) tell(verb string) {
	r.until(func(c *assert.CollectT) {
		_, err := r.api.SaySource(r.t.Context(), "in", verb)
		require.NoError(c, err)
		_, err = r.api.SaySink(r.t.Context(), "out", verb)
		require.NoError(c, err)
	})
}

// reach waits for a number of tasks and of written results, and returns the current ones.
func (r *run) reach(tasks, results int) (hasTasks, hasResults int) {
	r.until(func(c *assert.CollectT) {
		in, err := r.api.Source(r.t.Context(), "in")
		require.NoError(c, err)
		out, err := r.api.Sink(r.t.Context(), "out")
		require.NoError(c, err)
		count, err := r.api.Count(r.t.Context(), wire.BulkFilter{}, 5*time.Second)
		require.NoError(c, err)
		require.False(c, count.Partial)
		hasTasks, hasResults = int(count.Count)-r.otherTasks, int(out.Delivered)
		require.GreaterOrEqual(c, hasTasks, tasks, "source: %+v", in.Error)
		require.GreaterOrEqual(c, hasResults, results, "sink: %+v", out.Error)
	})
	return hasTasks, hasResults
}

// round builds a backlog of messages, and kills while the source and the sink work on it.
func (r *run) round(from, to int, f failure) {
	r.tell("pause")
	r.server.Send("in", numbered("m%d", from, to)...)
	_, written := r.reach(0, 0)
	r.tell("resume")
	r.reach(from+(to-from)/4, written+1)
	victims := r.nodesWith(f.metric)
	tasks, written := r.reach(0, 0)
	for _, name := range victims {
		require.NoError(r.t, r.cluster.KillNode(name))
	}
	if f.broker {
		r.server.Kill()
		r.server.Start()
	}
	r.t.Logf("killed %s at %d messages, %d tasks, %d written results", f.name, to, tasks, written)
	if len(victims) == 1 {
		r.reach(to, written+1) // the other nodes continue without it
	}
	require.NoError(r.t, r.cluster.Start(r.t.Context()))
	r.reach(to, 0)
}

func (r *run) nodesWith(metric string) (names []string) {
	if metric == "" {
		return nil
	}
	r.until(func(c *assert.CollectT) {
		names = nil
		for _, n := range r.cluster.Nodes() {
			res, err := http.Get(n.URL + "/metrics")
			require.NoError(c, err)
			page, err := io.ReadAll(res.Body)
			require.NoError(c, cmp.Or(err, res.Body.Close()))
			if strings.Contains(string(page), metric) {
				names = append(names, n.Name)
			}
		}
		require.NotEmpty(c, names)
	})
	return names
}

// verify compares the topic of the sink with the messages. The echo engine answers with the message.
func (r *run) verify(topic string, n int) (duplicates int) {
	r.reach(n, n)
	r.until(func(c *assert.CollectT) { // so that no redelivery is still to come
		in, err := r.api.Source(r.t.Context(), "in")
		require.NoError(c, err)
		require.True(c, in.Error == nil && in.Behind != nil && *in.Behind == 0 && in.Rate == 0, "%+v", in)
	})
	tasks, _ := r.reach(n, n)
	require.Equal(r.t, n, tasks)
	all, byAnswer, ids := r.server.Read(topic), map[string]string{}, map[string]bool{}
	for _, m := range all {
		var v wire.Result
		require.NoError(r.t, json.Unmarshal(m.Body, &v))
		id, _ := m.Header(broker.HeaderResultID)
		require.Equal(r.t, cmp.Or(byAnswer[v.Answer], id), id, "two results of one message: %s", m.Body)
		byAnswer[v.Answer], ids[id] = id, true
	}
	for i := range n {
		require.NotEmpty(r.t, byAnswer[fmt.Sprint("m", i)], "message %d has no result", i)
	}
	require.Equal(r.t, n, len(ids))
	return len(all) - n
}
