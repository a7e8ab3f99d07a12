package engines

import (
	"encoding/binary"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestPlanBesideOtherEngines(t *testing.T) {
	demand := process.Demand{Weights: 2e9, Shape: gguf.Shape{TokenBytes: 196608}, Memory: 6e9, CPUs: 2}
	other := func(file string, started, onGPU bool) []Plan {
		return []Plan{{Layout: process.Layout{Weights: 2e9, Private: 2e9}, File: file, Started: started, AllOnGPU: onGPU}}
	}
	gpu := func(free int64, shared bool) []process.Device {
		return []process.Device{{Name: "G", Free: free, Shared: shared}}
	}
	for name, c := range map[string]struct {
		gpus   []process.Device
		others []Plan
		want   string
	}{
		"alone":                    {nil, nil, "2 slots of 4096"},
		"the same file is running": {nil, other("m", true, false), "2 slots of 4096"},
		"another file is running":  {nil, other("x", true, false), "1 slot of 4096"},
		"another file is starting": {nil, other("x", false, false),
			"is available beside the node's other engines (unload an engine first,"},
		"another one is on a GPU":   {nil, other("x", false, true), "2 slots of 4096"},
		"on a GPU":                  {gpu(12e9, false), nil, "llama-server on G: 1 worker, 5 slots of 4096"},
		"the GPU is being filled":   {gpu(12e9, false), other("x", false, true), "llama-server on G: 1 worker, 2 slots of 4096"},
		"the GPU is too small":      {gpu(2e9, false), nil, "llama-server on processors and G: 1 worker, 2 slots"},
		"shared memory counts once": {gpu(3e9, true), other("x", false, false), "is available beside"},
	} {
		p, err := Plan{File: "m", GPUs: c.gpus}.fit(demand, c.others)
		got := p.String()
		if err != nil {
			got = fault.Shown(err)
		}
		require.Contains(t, got, c.want, name)
	}
}

func TestPlanOnDemand(t *testing.T) {
	demand := process.Demand{Weights: 2e9, Shape: gguf.Shape{TokenBytes: 196608}, Memory: 6e9, CPUs: 2}
	other := func(file string, bytes int64, started bool) Plan {
		return Plan{Layout: process.Layout{Weights: bytes / 2, Private: bytes / 2}, File: file, Started: started, OnDemand: true}
	}
	three := []Plan{other("x", 1e9, false), other("y", 2e9, false), other("z", 2e9, false)}
	short := demand
	short.Memory = 1e9
	_, err := Plan{OnDemand: true}.fit(short, []Plan{other("x", 6e9, true)})
	require.NoError(t, err, "the memory of a loaded one is free in the next turn")
	for name, c := range map[string]struct {
		plan   Plan
		others []Plan
		want   string
	}{
		"the others are not loaded with it":  {Plan{OnDemand: true}, three, "2 slots of 4096"},
		"a loaded one does not count":        {Plan{OnDemand: true}, []Plan{other("x", 6e9, true)}, "2 slots of 4096"},
		"it stays within the shared memory":  {Plan{OnDemand: true, Shared: 3e9}, nil, "1 slot of 2048"},
		"the shared memory is too small":     {Plan{OnDemand: true, Shared: 2e9}, nil, "is available in model.on_demand_memory"},
		"a permanent one counts the largest": {Plan{}, three, "1 slot of 4096"},
		"or as many as may be loaded":        {Plan{Shared: 4e9}, three, "beside the node's other engines"},
	} {
		p, err := c.plan.fit(demand, c.others)
		got := p.String()
		if err != nil {
			got = fault.Shown(err)
		}
		require.Contains(t, got, c.want, name)
	}
}

// sparseModel writes the header of a model with 32 MiB of weights.
func sparseModel(t *testing.T, architecture string) string {
	t.Helper()
	var b []byte
	for _, v := range []any{[]byte("GGUF"), uint32(3), uint64(1), uint64(2), "general.architecture", uint32(8), architecture,
		architecture + ".context_length", uint32(4), uint32(512), "weights", uint32(1), uint64(8 << 20), uint32(0), uint64(0)} {
		if text, ok := v.(string); ok {
			b, v = binary.LittleEndian.AppendUint64(b, uint64(len(text))), []byte(text)
		}
		b, _ = binary.Append(b, binary.LittleEndian, v)
	}
	path := filepath.Join(t.TempDir(), architecture+".gguf")
	require.NoError(t, os.WriteFile(path, b, 0o600))
	require.NoError(t, os.Truncate(path, 33<<20))
	return path
}

// TestCommandLines starts engines with programs that only record their arguments.
func TestCommandLines(t *testing.T) {
	const gpu = "  CUDA0: Test GPU (24000 MiB, 23000 MiB free)"
	chat, embedding := sparseModel(t, "llama"), sparseModel(t, "bert")
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), []byte(`{"model_type": "glm4_moe"}`), 0o600))
	type engine = config.EngineConfig
	for name, c := range map[string]struct {
		devices string
		engine  engine
		want    string // a regular expression
	}{
		"no GPU": {"  BLAS: MKL (0 MiB, 0 MiB free)", engine{URL: "embedded", Path: chat},
			`^glm-worker .* --slots [1-8] --threads.* --ctx 512$`},
		"gpu: none": {gpu, engine{URL: "embedded", Path: chat, GPU: "none"}, `^glm-worker `},
		"explicit": {gpu, engine{URL: "embedded", Path: chat, Workers: 2, Slots: 16, Ctx: 99},
			`^glm-worker .* --slots 16 .* --ctx 99$`},
		"tiny": {gpu, engine{URL: "embedded", Path: "../../cmd/glm-worker/model/tinyglm.gguf"},
			`^glm-worker .* --slots 16 --threads 1 `},
		"GPU": {gpu, engine{URL: "embedded", Path: chat},
			`^llama-server --model \S+ --alias llama .* --parallel 16 --ctx-size 8192 --n-gpu-layers 999$`},
		"embeddings on a GPU": {gpu, engine{URL: "embedded", Path: embedding},
			`^llama-server .* --embeddings --batch-size 512 --ubatch-size 512 `},
		"vllm": {"", engine{URL: "command", Preset: "vllm", Path: "zai-org/GLM-4.7-Flash", GPU: "0,1", Args: []string{"--x", "{{.Path}}"}},
			`^vllm serve zai-org/GLM-4.7-Flash .* --served-model-name zai-org/GLM-4.7-Flash .* ` +
				`--tensor-parallel-size 2 --reasoning-parser glm45 --x {{.Path}}$`},
		"sglang": {"", engine{URL: "command", Preset: "sglang", Path: folder, GPU: "0,1"},
			`--model-path ` + folder + ` .* --tp-size 2 --reasoning-parser glm45$`},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			record := filepath.Join(bin, "arguments")
			script := "#!/bin/sh\nif [ \"$1\" = --list-devices ]; then echo '" + c.devices +
				"'; else echo \"${0##*/} $*\" >>" + record + "; fi\n"
			for _, program := range []string{"glm-worker", "llama-server", "vllm", "python3"} {
				require.NoError(t, os.WriteFile(filepath.Join(bin, program), []byte(script), 0o700))
			}
			t.Setenv("PATH", bin)
			cfg := config.Default()
			cfg.DataDir, cfg.Model.Worker, cfg.Engines = t.TempDir(), filepath.Join(bin, "glm-worker"), []engine{c.engine}
			require.NoError(t, cfg.Validate())
			table := New(Options{Config: &cfg, Settings: func() *config.Config { return &cfg },
				Now: time.Now, Log: slog.New(slog.DiscardHandler)})
			defer table.Stop()
			engines, err := table.Open("node")
			require.NoError(t, err)
			require.Equal(t, c.engine.Path == embedding,
				len(engines[0].Endpoints) == 1 && engines[0].Endpoints[0] == task.EndpointEmbeddings)
			var line string
			require.Eventually(t, func() (complete bool) {
				b, _ := os.ReadFile(record)
				line, _, complete = strings.Cut(string(b), "\n")
				return complete
			}, time.Minute, 5*time.Millisecond)
			require.Regexp(t, c.want, line)
		})
	}
}
