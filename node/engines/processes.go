package engines

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/node/config"
)

// makeEmbedded plans an embedded engine and makes its pool. It returns the slots of each process.
func (t *Table) makeEmbedded(ctx context.Context, m *instance, c *config.EngineConfig, name string, model source) (slots int, err error) {
	t.planning.Lock() // the next plan must see this one
	defer t.planning.Unlock()
	p, err := NewPlan(ctx, &t.o.Config.Model, c, model.path, t.plans())
	if err != nil {
		return 0, err
	}
	if len(p.GPUs) > 0 {
		err = t.makeCommand(m, p.llamaServer(*c), name, model, p.Slots)
	} else {
		o := t.poolOptions(c, name, model)
		o.Binary, o.Workers, o.Slots, o.Ctx = t.o.Config.Model.Worker, p.Workers, p.Slots, p.Ctx
		o.Threads, o.AdaptiveThreads = p.Threads, p.Adaptive
		o.Defaults.SchemaPrompt, o.Defaults.Scope = schemaPromptFor(p.Weights), model.scope
		m.pool, err = process.NewPool(o)
	}
	if err != nil {
		return 0, err
	}
	m.plan, m.embedding = &p, p.Embedding
	t.planned = append(t.planned, m)
	t.logPlan(ctx, name, &p)
	return p.Slots, nil
}

// smallWeightsMax is the size of the largest model that counts as small, in bytes.
const smallWeightsMax = 3e9

// schemaPromptFor chooses where a model on processors is told the schema of its answer.
func schemaPromptFor(weights int64) engine.SchemaPrompt {
	switch {
	case process.Tiny(weights): // Such a model knows only the prompts that it was trained on.
		return engine.SchemaOmitted
	case weights <= smallWeightsMax:
		return engine.SchemaAfterPrompt
	}
	return engine.SchemaInSystem
}

// makeCommand makes the pool of a preset or a command. limit is the engine's concurrency.
func (t *Table) makeCommand(m *instance, c *config.EngineConfig, name string, model source, limit int) (err error) {
	o := t.poolOptions(c, name, model)
	if o.Command, err = c.ParsedCommand(); err != nil {
		return err
	}
	o.Workers, o.Slots, o.Ctx = c.Workers, cmp.Or(c.Slots, limit), c.Ctx
	names := []string{model.hubName, filepath.Base(model.path), process.ModelType(model.path), model.id}
	o.Args = process.PresetArgs(c.Preset, c.GPU, names, c.Args)
	if c.Preset == process.LlamaServer {
		// llama-server may read files that this program cannot, so it reports errors itself.
		if info, err := readModel(model.path); err == nil && info.Shape.Embedding {
			m.embedding, o.Args = true, append(embeddingArgs(c, info.Shape), o.Args...)
		}
	}
	m.pool, err = process.NewPool(o)
	return err
}

// poolOptions are what all of a node's children have in common.
func (t *Table) poolOptions(c *config.EngineConfig, name string, model source) process.Options {
	m := t.o.Config.Model
	return process.Options{Name: name, Model: model.path, ModelID: model.id, GPU: c.GPU, Limits: c.Limits.Limits(), Timeout: c.Timeout,
		Temperature: c.Temperature, MaxTokensField: c.MaxTokensField, Defaults: c.Defaults(),
		LoadTimeout: m.LoadTimeout, HangAfter: m.HangAfter, StopTimeout: m.StopTimeout, PassEnv: m.PassEnv,
		Backoff: backoff.Exponential{Min: m.RestartDelay, Max: m.RestartMax, Jitter: 0.5}, Log: t.o.Log}
}
