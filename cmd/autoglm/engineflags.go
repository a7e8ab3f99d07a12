package main

import (
	"encoding/json"
	"maps"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// engineFlags are the names of the flags that addEngineFlags adds.
var engineFlags = []string{"gpu", "max-tokens", "temperature", "reasoning-effort", "param"}

// addEngineFlags adds the settings of an engine that serve, dev, model load and model swap share.
func addEngineFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("gpu", "", "`GPUs` of the engine's processes, like 0 or 0,1; none: use only processors")
	f.Int("max-tokens", 0, "maximum number of answer `tokens` for tasks that set none")
	f.String("temperature", "", "temperature for tasks without one: a `number` from 0 to 2, omit to send none, or default")
	f.String("reasoning-effort", "", "`effort` of thinking for tasks that set none: none, minimal, low, medium, high, xhigh or max")
	f.StringArray("param", nil, "further field of each request, as `KEY=VALUE`, like top_k=20; repeatable")
	cli.Complete(cmd, "gpu", process.NoGPU)
	cli.Complete(cmd, "reasoning-effort", task.ReasoningEfforts()...)
}

// readEngineFlags copies the flags of addEngineFlags into s. A command without them leaves s empty.
func readEngineFlags(f *pflag.FlagSet, s *wire.EngineSpec) (err error) {
	s.GPU, _ = f.GetString("gpu")
	s.MaxTokens, _ = f.GetInt("max-tokens")
	s.Temperature, _ = f.GetString("temperature")
	s.ReasoningEffort, _ = f.GetString("reasoning-effort")
	var params []string
	if flag := f.Lookup("param"); flag != nil {
		params = flag.Value.(pflag.SliceValue).GetSlice()
	}
	s.Params, err = cli.Params(params)
	return err
}

// applyEngineFlags sets the flags of addEngineFlags in each configured engine that can use them. It
// reports whether there was such a flag.
func applyEngineFlags(f *pflag.FlagSet, c *node.Config) (changed bool, err error) {
	var s wire.EngineSpec
	if err := readEngineFlags(f, &s); err != nil {
		return false, err
	}
	for _, name := range engineFlags {
		changed = changed || f.Changed(name)
	}
	for i := range c.Engines {
		e := &c.Engines[i]
		if e.URL == node.EngineEcho || e.URL == node.EngineNone {
			continue
		}
		if f.Changed("gpu") && (e.URL == node.EngineEmbedded || e.URL == node.EngineCommand) {
			e.GPU = s.GPU
		}
		if f.Changed("max-tokens") {
			e.MaxTokens = s.MaxTokens
		}
		if f.Changed("temperature") {
			e.Temperature = s.Temperature
		}
		if f.Changed("reasoning-effort") {
			e.ReasoningEffort = s.ReasoningEffort
		}
		if e.Params == nil && len(s.Params) > 0 {
			e.Params = map[string]json.RawMessage{}
		}
		maps.Copy(e.Params, s.Params)
	}
	return changed, nil
}
