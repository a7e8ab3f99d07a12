package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// TestAModelListIsWholeInAFile: only a terminal cuts what went wrong.
func TestAModelListIsWholeInAFile(t *testing.T) {
	why := strings.Repeat("x", 400) + " the end"
	var b strings.Builder
	require.NoError(t, writeEngines(&b, &wire.Engines{Engines: []wire.EngineEntry{{Name: "e", Reason: why}}}))
	require.Contains(t, b.String(), why)
}

func TestEngineNameFor(t *testing.T) {
	for model, want := range map[string]string{
		"sentence-transformers/all-MiniLM-L6-v2":              "all-minilm-l6-v2",
		"unsloth/GLM-4.7-Flash-GGUF:Q4_K_M":                   "glm-4-7-flash-gguf-q4_k_m",
		"https://huggingface.co/a/b/tree/main":                "b",
		"https://hf.co/a/b/resolve/main/c.gguf?download=true": "c",
		"./models/_own/":               "own",
		"/models/模型.gguf":              "model",
		"a/" + strings.Repeat("x", 90): strings.Repeat("x", 63),
	} {
		require.Equal(t, want, engineNameFor(model), model)
	}
}

func TestEngineFlagsApplyToConfiguredEngines(t *testing.T) {
	load := func(args string) (node.Config, error) {
		var from settingsFrom
		cmd := &cobra.Command{}
		from.flags(cmd)
		require.NoError(t, cmd.ParseFlags(strings.Fields(args)))
		c, _, err := from.load(cmd.Flags())
		return c, err
	}
	c, err := load("--engine embedded --engine http://h --engine echo --gpu none --max-tokens 9 --temperature 1 " +
		"--reasoning-effort low --param top_k=20")
	require.NoError(t, err)
	remote := node.EngineConfig{URL: "http://h", MaxTokens: 9, Temperature: "1", ReasoningEffort: "low",
		Params: map[string]json.RawMessage{"top_k": []byte("20")}}
	embedded := remote
	embedded.URL, embedded.GPU = "embedded", "none"
	require.Equal(t, []node.EngineConfig{embedded, remote, {URL: "echo"}}, c.Engines)
	_, err = load("--reasoning-effort much")
	require.ErrorContains(t, err, "reasoning_effort")
}

func TestOutcomesOfEngineChanges(t *testing.T) {
	now := time.Now()
	require.Equal(t, "begun", outcomeOf(wire.AuditEntry{Act: "engine.load", EndedAt: &now}))
	require.Equal(t, "done", outcomeOf(wire.AuditEntry{Act: "key.create", EndedAt: &now}))
	lost := wire.EngineEntry{Name: "e", State: "ready", Version: 2, Models: []string{"hm"}, Change: &wire.EngineChange{State: "done", Lost: []string{"pym"}}}
	require.Contains(t, outcome(lost, "swap"), "no engine of this node serves pym any more")
	lost.Change.Lost = []string{"default", "pym"}
	require.Equal(t, "unloaded; no engine of this node serves pym any more (load one with autoglm model load); no engine takes tasks without a model any more (use autoglm model load --default)", outcome(lost, "unload"))
	lost.Change.Lost = nil
	require.Equal(t, "unloaded", outcome(lost, "unload"))
	require.Equal(t, "load failed; nothing was changed", outcome(wire.EngineEntry{Change: &wire.EngineChange{State: "failed"}}, "load"))
}

func TestEngineNotes(t *testing.T) {
	failed := wire.EngineEntry{State: "ready", Change: &wire.EngineChange{What: "swap", State: "failed", Error: "why", Ended: time.Now().Add(-2 * time.Minute)}}
	require.Equal(t, "swap failed 2m ago: why", engineNote(failed))
	failed.Change.Ended = time.Now().Add(-modelOld)
	require.Empty(t, engineNote(failed), "it works as before")
	failed.State = "failed"
	require.Contains(t, engineNote(failed), "why", "it does not work at all")

	e := wire.EngineEntry{Version: 1, Engines: []wire.Engine{{Answered: 108}}, Canary: &wire.CanaryEngine{Version: 2, Percent: 10, Engines: []wire.Engine{{Answered: 4}}}}
	require.Contains(t, engineNote(e), "version 1: 108 answered", "an older node has no other figure")
	e.Canary.Beside = &wire.EngineTally{Answered: 36, Mean: 0.5}
	require.Contains(t, engineNote(e), "version 1: 36 answered, 0 failed, 500ms each since then")

	require.Equal(t, "yes", engineDefault(wire.EngineEntry{}), "an older node gives tasks without a model to all")
	require.Empty(t, engineDefault(wire.EngineEntry{Default: new(false)}))
}
