package doctor

import (
	"context"
	"fmt"
	"os"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/engines"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// modelFile returns the GGUF file of engine e without downloading it. It is empty if the model has
// not been pulled, and for the shipped model.
func modelFile(c *node.Config, e *node.EngineConfig) (string, error) {
	if !c.Pulls(e) {
		return c.ModelPath(e), nil
	}
	m, _, err := hub.Lookup(c.ModelPath(e), hub.Options{})
	return m.Path, err
}

// planFindings plans the embedded engines as a starting node would.
func planFindings(ctx context.Context, c *node.Config) (found []Finding) {
	var plans []engines.Plan
	for i := range c.Engines {
		e := &c.Engines[i]
		name, path := e.EffectiveName(), c.ModelPath(e)
		file, err := modelFile(c, e)
		if err == nil && file == "" && c.Pulls(e) {
			found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("engine %s: the model %s has not been pulled", name, path),
				Meaning: "The node pulls it before it starts.", Fix: "run `autoglm model pull " + path + "`"})
			continue
		}
		// checkSettings reports a missing file
		if _, missing := os.Stat(file); err == nil && (e.URL != node.EngineEmbedded || missing != nil) {
			continue
		}
		var p engines.Plan
		if err == nil {
			p, err = engines.NewPlan(ctx, &c.Model, e, file, plans)
		}
		if found = append(found, checkPlan(name, p, err)); err == nil {
			plans = append(plans, p)
		}
	}
	return found
}

func checkPlan(name string, p engines.Plan, err error) Finding {
	switch {
	case err != nil:
		return Finding{Level: Problem, Text: fmt.Sprintf("engine %s: %s", name, fault.Plain(err)), Fix: fault.RemedyOf(err)}
	case p.Shortage != "":
		return Finding{Level: Warning, Text: fmt.Sprintf("engine %s: %s", name, p.Shortage),
			Meaning: "The system may kill its workers.", Fix: "reduce workers, slots or ctx, or remove these settings"}
	}
	return ok("engine %s: %v", name, p)
}

// gpuFindings explains why embedded engines do not use the machine's GPU.
func gpuFindings(ctx context.Context, c *node.Config) (found []Finding) {
	gpu := process.MachineGPU(ctx)
	for i := range c.Engines {
		e := &c.Engines[i]
		if gpu == "" || e.URL != node.EngineEmbedded {
			continue
		}
		tiny := c.ModelPath(e) == ""
		if stat, err := os.Stat(c.ModelPath(e)); err == nil && !stat.IsDir() {
			tiny = process.Tiny(stat.Size())
		}
		_, err := engines.UsableGPUs(ctx, &c.Model, e)
		found = append(found, checkGPU(e.EffectiveName(), gpu, e.GPU == process.NoGPU, tiny, err)...)
	}
	return found
}

// checkGPU judges one embedded engine on a machine with a GPU. unusable is why llama-server cannot
// run the engine's model.
func checkGPU(name, gpu string, refused, tiny bool, unusable error) []Finding {
	unused := fmt.Sprintf("engine %s does not use the GPU (%s)", name, gpu)
	switch {
	case refused:
		return []Finding{ok("%s, because it has gpu: none", unused)}
	case unusable != nil:
		return []Finding{{Level: Warning, Text: unused + ": " + fault.Plain(unusable),
			Meaning: "Models run on processors, which is much slower.", Fix: fault.RemedyOf(unusable) + "; or use --gpu none"}}
	case tiny:
		return []Finding{ok("%s, because its model is too small to gain from it; a model of --model would use it", unused)}
	}
	return nil
}
