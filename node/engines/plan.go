package engines

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Plan is how an embedded engine runs its model on this machine.
type Plan struct {
	process.Layout
	File      string // of the model
	Embedding bool   // the model serves only embeddings

	GPUs     []process.Device // if there are any, llama-server runs the model instead of glm-worker
	AllOnGPU bool             // the model and its cache fit into the memory of GPUs
	NoGPU    error            // why no GPU is used; nil if one is used or none is wanted

	OnDemand bool  // It is loaded in turn with other such engines.
	Shared   int64 // model.on_demand_memory

	Started bool // the processes have allocated their memory, so the system no longer reports it as available
}

// gpuReserve is the memory of each GPU that is left for llama-server's own buffers.
const gpuReserve = 1 << 30

// NewPlan plans the embedded engine c with the model in file. others are the plans of the node's
// other engines.
func NewPlan(ctx context.Context, m *config.ModelConfig, c *config.EngineConfig, file string, others []Plan) (Plan, error) {
	info, err := readModel(file)
	if err != nil {
		return Plan{}, err
	}
	p := Plan{File: file, Embedding: info.Shape.Embedding, OnDemand: c.OnDemand, Shared: int64(m.OnDemandMemory)}
	if !process.Tiny(info.Size) {
		p.GPUs, p.NoGPU = UsableGPUs(ctx, m, c)
	}
	machine := process.ReadCapacity()
	return p.fit(process.Demand{Weights: info.Size, Shape: info.Shape, Memory: machine.Available, CPUs: machine.CPUs,
		Limits:  c.Limits.Limits(),
		Workers: cmp.Or(c.Workers, m.Workers), Threads: m.Threads, Slots: cmp.Or(c.Slots, m.Slots), Ctx: cmp.Or(c.Ctx, m.Ctx)}, others)
}

// readModel reads the header of a GGUF file and checks that all its parts are complete.
func readModel(file string) (gguf.Info, error) {
	info, err := gguf.CheckModel(file)
	if err != nil {
		return info, fault.New(fault.Invalid, "node.engines", "", "%s", strings.TrimPrefix(err.Error(), "gguf.check "))
	}
	return info, nil
}

// UsableGPUs returns the GPUs on which llama-server runs the model of the embedded engine c, or an
// error that says why there are none. It returns neither if the engine has gpu: none.
func UsableGPUs(ctx context.Context, m *config.ModelConfig, c *config.EngineConfig) ([]process.Device, error) {
	switch {
	case c.GPU == process.NoGPU:
		return nil, nil
	case cmp.Or(c.Workers, m.Workers) > 1 || m.Threads > 0 || c.Limits.Limits().Memory > 0:
		return nil, fault.New(fault.Conflict, "node.engines", "", "workers, threads or limits.memory are set for processors").
			WithRemedy("remove these settings")
	}
	return process.LlamaDevices(ctx, c.GPU, m.PassEnv)
}

// fit completes p with the layout for d. d.Memory is what the system reports as available.
func (p Plan) fit(d process.Demand, others []Plan) (Plan, error) {
	others, freedHost, freedDevice := p.beside(others)
	if d.Memory > 0 {
		d.Memory += freedHost
	}
	alone := d
	alone.Memory = p.within(d.Memory)
	host, device := p.reserved(others)
	if d.Memory > 0 {
		d.Memory = max(d.Memory-host, 1)
	}
	d.Memory = p.within(d.Memory)
	var err error
	if len(p.GPUs) > 0 {
		onGPU := d
		onGPU.GPU, onGPU.Memory = true, freedDevice-device
		for _, g := range p.GPUs {
			onGPU.Memory += g.Free - gpuReserve
		}
		onGPU.Memory = p.within(max(onGPU.Memory, 1))
		if p.Layout, err = process.PlanLayout(onGPU); err == nil && p.Shortage == "" {
			p.AllOnGPU = true
			return p, nil
		}
		if d.Workers = 1; d.Memory > 0 && !p.GPUs[0].Shared { // llama-server computes the other layers on processors
			d.Memory += onGPU.Memory
		}
	}
	if p.Layout, err = process.PlanLayout(d); err != nil && len(others) > 0 {
		for _, o := range others { // the memory that unloading them would free
			if o.Started && !o.AllOnGPU && alone.Memory > 0 {
				alone.Memory = p.within(alone.Memory + o.Private)
			}
		}
		if _, refused := process.PlanLayout(alone); refused == nil {
			return p, fault.New(fault.Invalid, "node.engines", "", "%s beside the node's other engines", fault.Plain(err)).
				WithRemedy("unload an engine first, also instead of a swap, which runs both models; or %s", fault.RemedyOf(err))
		}
	}
	if err != nil && p.OnDemand && d.Memory == p.Shared {
		return p, fault.New(fault.Invalid, "node.engines", "", "%s in model.on_demand_memory", fault.Plain(err)).
			WithRemedy("increase model.on_demand_memory; or %s", fault.RemedyOf(err))
	}
	if len(p.GPUs) > 0 {
		p.Threads, p.Adaptive = 0, false
	}
	return p, err
}

// within limits the available memory to that of on-demand engines, if p is one. 0 means unknown.
func (p Plan) within(available int64) int64 {
	if !p.OnDemand || p.Shared == 0 {
		return available
	}
	return min(cmp.Or(available, p.Shared), p.Shared)
}

// beside returns the other engines that can be loaded at the same time as p, and the memory that
// the remaining ones use now. An on-demand engine is planned as if no other were loaded. An engine
// that is always loaded leaves room for the largest on-demand engines.
func (p Plan) beside(others []Plan) (kept []Plan, freedHost, freedDevice int64) {
	others = slices.Clone(others)
	slices.SortStableFunc(others, func(a, b Plan) int { return cmp.Compare(b.Weights+b.Private, a.Weights+a.Private) })
	room := map[bool]int64{} // that is left for on-demand engines, by AllOnGPU
	for _, o := range others {
		switch {
		case !o.OnDemand:
			kept = append(kept, o)
		case !p.OnDemand && room[o.AllOnGPU] < max(p.Shared, 1):
			kept, room[o.AllOnGPU] = append(kept, o), room[o.AllOnGPU]+o.Weights+o.Private
		case o.Started && o.AllOnGPU:
			freedDevice += o.Weights + o.Private
		case o.Started:
			freedHost += o.Private
		}
	}
	return kept, freedHost, freedDevice
}

// reserved returns the memory of the machine and of GPUs that other engines need although the
// system reports it as available. That is all memory of engines that are starting, and the weights
// on processors, which count as a cache of their file. Engines with the same file share the
// weights.
func (p Plan) reserved(others []Plan) (host, device int64) {
	counted := []string{p.File}
	for _, o := range others {
		switch {
		case o.AllOnGPU && !o.Started:
			device += o.Weights + o.Private
		case !o.AllOnGPU && !o.Started:
			host += o.Private
		}
		if !o.AllOnGPU && !slices.Contains(counted, o.File) {
			host, counted = host+o.Weights, append(counted, o.File)
		}
	}
	return host, device
}

// llamaServer returns the engine that runs the model of c on the plan's GPUs.
func (p Plan) llamaServer(c config.EngineConfig) *config.EngineConfig {
	c.URL, c.Preset, c.Workers, c.Slots, c.Ctx = config.EngineCommand, process.LlamaServer, 1, p.Slots, p.Ctx
	if p.AllOnGPU {
		c.Args = []string{"--n-gpu-layers", "999"}
	}
	return &c
}

// embeddingArgs make llama-server serve an embedding model. An encoder needs a whole text in one
// batch.
func embeddingArgs(c *config.EngineConfig, shape gguf.Shape) (args []string) {
	const batchMax = 8192
	if !process.HasFlag(c.Args, "--embeddings", "--embedding", "--rerank", "--reranking") {
		args = append(args, "--embeddings")
	}
	if batch := min(cmp.Or(c.Ctx, shape.Context), batchMax); batch > 0 &&
		!process.HasFlag(c.Args, "--batch-size", "-b", "--ubatch-size", "-ub") {
		args = append(args, "--batch-size", strconv.Itoa(batch), "--ubatch-size", strconv.Itoa(batch))
	}
	return args
}

// String describes the plan in one line.
func (p Plan) String() string {
	text := p.Layout.String()
	if p.Embedding {
		text = "embeddings, " + text
	}
	if len(p.GPUs) == 0 {
		return text
	}
	names := make([]string, len(p.GPUs))
	for i, g := range p.GPUs {
		names[i] = g.Name
	}
	where := "llama-server on "
	if !p.AllOnGPU {
		where = "llama-server on processors and "
	}
	return where + strings.Join(names, " and ") + ": " + text
}

// plans returns the plans of the engines whose processes exist. The caller holds t.planning.
func (t *Table) plans() (all []Plan) {
	t.planned = slices.DeleteFunc(t.planned, func(m *instance) bool { return m.stopped.Load() })
	for _, m := range t.planned {
		p := *m.plan
		p.Started = !slices.ContainsFunc(m.pool.Status(), func(s process.Status) bool { return s.State != process.Ready })
		all = append(all, p)
	}
	return all
}

// logPlan logs the plan in one line, and warns of what the operator may want to change.
func (t *Table) logPlan(ctx context.Context, name string, p *Plan) {
	args := []any{"engine", name, "plan", p.String()}
	if len(p.GPUs) > 0 {
		args = append(args, "to_use_processors", "--gpu none")
	}
	t.o.Log.Info("engine is planned", args...)
	if p.Shortage != "" {
		t.o.Log.Warn("engine starts with its explicit slots and ctx, although memory is short", "engine", name, "reason", p.Shortage)
	}
	if p.NoGPU == nil {
		return
	}
	if gpu := process.MachineGPU(ctx); gpu != "" {
		t.o.Log.Warn("GPU is not used", "engine", name, "gpu", gpu, "reason", fault.Plain(p.NoGPU), "fix", fault.RemedyOf(p.NoGPU))
	}
}
