package tool_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/cluster/ports"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	patience = 2 * time.Minute
	poll     = 20 * time.Millisecond
)

func TestAnAddedKindIsCheckedLikeTheOthers(t *testing.T) {
	long := `{"recall":{"task":"` + strings.Repeat("x", task.PromptMax+1) + `"}}`
	for step, want := range map[string]string{
		`{"recall":{"task":"a","max_bytes":2e2}}`:     "",
		`{"recall":null,"prompt":"p"}`:                "",
		`{"recal":{"task":"a"}}`:                      "steps[0].recal: is not a valid field of a task (did you mean steps[0].recall?)",
		`{"Recall":{"task":"a"}}`:                     "steps[0].Recall: is not a valid field",
		`{"recall":{"tsk":"a"}}`:                      "did you mean steps[0].recall.task?",
		`{"recall":{"Task":"a"}}`:                     "did you mean steps[0].recall.task?",
		`{"recall":{"task":"a"},"nme":"x"}`:           "did you mean steps[0].name?",
		`{"recall":{"max_bytes":"2"}}`:                `steps[0].recall.max_bytes: is "2": use a whole number`,
		`{"recall":"a"}`:                              `steps[0].recall: is "a": use an object`,
		`{"recall":{"max_bytes":-1}}`:                 "steps[0].recall.max_bytes: is -1",
		`{"recall":{"timeout":"-1s"}}`:                "steps[0]: has a timeout that is negative",
		`{"recall":{"task":"{{ .steps.x.output }}"}}`: "steps[0].recall.task: is not a valid template",
		`{"recall":{},"http":{"url":"http://h/"}}`:    " and recall: use only one of them",
		`{"recall":{},"model":"m"}`:                   "steps[0]: is a tool, which can be combined only with",
		long:                                          "the limit is 1048576",
	} {
		spec, err := task.ReadSpec([]byte(`{"steps":[` + step + `]}`))
		if err == nil {
			err = spec.Validate()
		}
		if want == "" {
			assert.NoError(t, err, step)
		} else if assert.Error(t, err, "%.80s", step) {
			assert.Contains(t, err.Error(), want)
		}
	}
}

// TestAnAddedKindRunsOnANode also restarts the node and reads the task from its journal.
func TestAnAddedKindRunsOnANode(t *testing.T) {
	cfg := config(t, "first")
	n := start(t, cfg)[0]
	c := connect(t, n, "tools-recall", "first")
	run(t, c, &task.Spec{ID: "other", Prompt: "<remember> me"})

	step := task.TaskStep{Name: "r", Tool: &recall{Task: "{{ .metadata.id }}", Part: "prompt", Timeout: task.Duration(time.Minute)}}
	spec := &task.Spec{ID: "recalls", Metadata: map[string]string{"id": "other"},
		Steps: task.Steps{{Prompt: "one", Model: "first"}, step, {Prompt: "{{ .steps.r.output }}!"}}}
	got := run(t, c, spec)
	require.Equal(t, []string{"one", "<remember> me", "<remember> me!"}, got.Answers)
	require.Equal(t, "tools-recall", got.Attempts[1].Engine)
	why, err := c.Explain(t.Context(), spec.ID)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(why.Events), "tools-recall")
	again, err := c.Submit(t.Context(), spec)
	require.NoError(t, err)
	require.True(t, again.Existed)

	for want, refused := range map[string]*recall{
		`needs tool "recall:title", which is not available on any node`: {Task: "other", Part: "title"},
		"use one of: prompt, system":                                    {Task: "other", Part: "title"},
		"which the default tenant cannot read":                          {Task: "other", Part: "system"},
		"task.timeout_max":                                              {Part: "prompt", Timeout: task.Duration(1000 * time.Hour)},
	} {
		_, err := c.Submit(t.Context(), &task.Spec{Steps: task.Steps{{Tool: refused}}})
		require.Error(t, err)
		require.Contains(t, err.Error()+fault.RemedyOf(err), want)
	}
	_, err = c.CreateSchedule(t.Context(), schedule.Plan{Name: "s", Cron: "@yearly",
		Task: &task.Spec{Metadata: spec.Metadata, Steps: spec.Steps}})
	require.NoError(t, err)
	checkOpenAPI(t, n)

	require.NoError(t, n.Stop(t.Context()))
	got, err = connect(t, start(t, cfg)[0]).Get(t.Context(), spec.ID)
	require.NoError(t, err)
	require.Equal(t, spec.Steps, got.Steps)
}

func checkOpenAPI(t *testing.T, n *node.Node) {
	res, err := http.Get("http://" + n.HTTPAddr() + "/openapi.json")
	require.NoError(t, err)
	defer res.Body.Close()
	var doc struct {
		Components struct {
			Schemas map[string]struct {
				Properties           map[string]map[string]any
				AdditionalProperties any
			}
		}
	}
	require.NoError(t, json.NewDecoder(res.Body).Decode(&doc))
	schemas := doc.Components.Schemas
	require.Equal(t, map[string]any{"$ref": "#/components/schemas/RecallToolRecall",
		"description": "Instead of prompt: a part of another task."}, schemas["TaskStep"].Properties["recall"])
	require.Equal(t, "The part to return.", schemas["RecallToolRecall"].Properties["part"]["description"])
	require.Equal(t, false, schemas["RecallToolRecall"].AdditionalProperties)
}

// TestAnAddedKindRunsInACluster: each node has one of the two models, so the task is claimed from
// another node for at least one step. The task is only accepted if gossip has announced the kind.
func TestAnAddedKindRunsInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two nodes in one process, where protoactor races on the global logger of gRPC")
	}
	dir, seed := filepath.Join(t.TempDir(), "pki"), clusterAddress(t)
	require.NoError(t, pki.Init(dir, pki.InitOptions{Nodes: []string{"a", "b"}}))
	member := func(name, listen string) node.Config {
		c := config(t, name)
		c.Cluster.Identity, c.Cluster.Listen, c.Cluster.Join = filepath.Join(dir, "nodes", name), listen, []string{seed}
		c.Cluster.Expect, c.Cluster.Replicas = 2, 1
		return c
	}
	c := connect(t, start(t, member("a", seed), member("b", "127.0.0.1:0"))[0], "a", "b", "tools-recall")
	got := run(t, c, &task.Spec{ID: "self", Prompt: "p", Model: "a", Steps: task.Steps{
		{Name: "r", Tool: &recall{Task: "self", Part: "prompt"}}, {Prompt: "{{ .steps.r.output }} again", Model: "b"}}})
	require.Equal(t, []string{"p", "p", "p again"}, got.Answers)
	require.Equal(t, []string{"a", "b"}, []string{got.Attempts[0].Node, got.Attempts[2].Node})
}

type fixedOutput struct {
	runner
	text string
}

func (f fixedOutput) Do(context.Context, *engine.Request) (*engine.Response, error) {
	return &engine.Response{Text: f.text}, nil
}

func TestOutputThatTheJournalCannotStoreIsRefused(t *testing.T) {
	for text, want := range map[string]fault.Kind{"\xff": fault.Invalid, strings.Repeat("x", task.ToolOutputMax+1): fault.TooLarge} {
		_, err := tool.NewEngine("recall", fixedOutput{text: text}).Do(t.Context(), &engine.Request{})
		require.Equal(t, want, fault.KindOf(err))
	}
}

func TestAMissingServiceIsRetried(t *testing.T) {
	_, err := tool.Service[tasks](new(tool.Host))
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
}

// config is a node with an echo engine for one model.
func config(t *testing.T, model string) node.Config {
	c := node.Default()
	c.DataDir, c.HTTP.Listen, c.Shards, c.Access.Keys = t.TempDir(), "127.0.0.1:0", 2, node.KeysOff
	c.Engines = []node.EngineConfig{{URL: node.EngineEcho, Name: model, Models: []string{model}}}
	return c
}

func start(t *testing.T, configs ...node.Config) (all []*node.Node) {
	started := make(chan error, len(configs))
	for _, c := range configs {
		n, err := node.New(c, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, n.Stop(context.Background())) })
		go func() { started <- n.Start(t.Context()) }()
		all = append(all, n)
	}
	var err error
	for range configs {
		err = errors.Join(err, <-started)
	}
	require.NoError(t, err)
	return all
}

// connect returns a client when the engines with these names have reported their models.
func connect(t *testing.T, n *node.Node, engines ...string) *client.Client {
	c, err := client.New("http://"+n.HTTPAddr(), client.WithRetry(patience))
	require.NoError(t, err)
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		view, err := c.Cluster(t.Context())
		require.NoError(collect, err)
		ready := []string{}
		for _, m := range view.Members {
			for _, e := range m.Engines {
				if len(e.Models) > 0 {
					ready = append(ready, e.Name)
				}
			}
		}
		assert.Subset(collect, ready, engines)
	}, patience, poll)
	return c
}

func run(t *testing.T, c *client.Client, spec *task.Spec) *wire.Task {
	t.Helper()
	_, err := c.Submit(t.Context(), spec)
	require.NoError(t, err)
	got, err := c.Wait(t.Context(), spec.ID, patience)
	require.NoError(t, err)
	require.Equal(t, task.Completed, got.State, "%+v", got.Error)
	return got
}

// clusterAddress reserves the three consecutive ports of cluster.listen.
func clusterAddress(t *testing.T) string {
	reserve := func(port int) (*ports.Reservation, error) {
		r, err := ports.Reserve(fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			t.Cleanup(func() { _ = r.Close() })
		}
		return r, err
	}
	for {
		first, err := reserve(0)
		require.NoError(t, err)
		_, second := reserve(first.Port() + 1)
		if _, third := reserve(first.Port() + 2); second == nil && third == nil {
			return first.Addr()
		}
	}
}
