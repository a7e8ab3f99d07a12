package process

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestPresetArgs(t *testing.T) {
	for _, c := range []struct{ preset, gpu, names, args, want string }{
		{VLLM, "0,1", "zai-org/GLM-4.7-Flash", "--dtype half", "--tensor-parallel-size 2 --reasoning-parser glm45 --dtype half"},
		{SGLang, "0,1,2,3", "/models/DeepSeek-R1-0528-Qwen3-8B", "", "--tp-size 4 --reasoning-parser deepseek-r1"},
		{VLLM, "0", "/models/current glm4_moe", "", "--reasoning-parser glm45"},
		{VLLM, "", "zai-org/GLM-5", "", "--reasoning-parser glm45"},
		{VLLM, "", "Qwen/Qwen3-8B", "", "--reasoning-parser qwen3"},
		{VLLM, "", "Qwen/Qwen3-4B-Instruct-2507 qwen3-fast", "", ""},
		{VLLM, "", "zai-org/GLM-4-9B-0414 glm-9b glm-5b glm4", "", ""},
		{VLLM, "0,1", "openai/gpt-oss-20b", "--pipeline_parallel_size=2 --reasoning-parser own",
			"--pipeline_parallel_size=2 --reasoning-parser own"},
		{LlamaServer, "0,1", "GLM-4.7-Flash.gguf", "--threads=2 --override-kv a=int:1", "--threads 2 --override-kv a=int:1"},
		{LlamaServer, NoGPU, "", "", "--device none"},
	} {
		got := PresetArgs(c.preset, c.gpu, strings.Fields(c.names), strings.Fields(c.args))
		require.Equal(t, c.want, strings.Join(got, " "), "%+v", c)
	}
}

func TestUnsafeArg(t *testing.T) {
	for args, want := range map[string]string{
		"--gpu-memory-utilization 0.9 --enforce-eager --dtype=half --seed -1": "",
		"--trust-remote-code":                 "--trust-remote-code",
		"--enforce-eager --trust-remote-code": "--trust-remote-code",
		"--dtype half --host 0.0.0.0":         "--host",
		"--dtype half other":                  "other",
		"--reasoning-parser-plugin=x":         "--reasoning-parser-plugin=x",
		"--reasoning-parser module.Class":     "module.Class",
		"--dtype=/tmp/x":                      "--dtype=/tmp/x",
		"--dtype @file":                       "@file",
	} {
		arg, found := UnsafeArg(VLLM, strings.Fields(args))
		require.Equal(t, want, arg, args)
		require.Equal(t, want != "", found, args)
	}
}

func TestParseDevices(t *testing.T) {
	require.Equal(t, []Device{{"NVIDIA GeForce RTX 4090", 23666 << 20, false}, {"Apple M2 (10 cores)", 100 << 20, true}}, parseDevices(
		"ggml_cuda_init: found 1 CUDA devices:\nAvailable devices:\n  CUDA0: NVIDIA GeForce RTX 4090 (24080 MiB, 23666 MiB free)\n"+
			"  MTL0: Apple M2 (10 cores) (200 MiB, 100 MiB free)\n  BLAS: MKL (0 MiB, 0 MiB free)\n"))
}

func TestPCIGPU(t *testing.T) {
	devices := fstest.MapFS{
		"a/class": {Data: []byte("0x030000\n")}, "a/vendor": {Data: []byte("0x1a03\n")}, // the display of a server's board
		"b/class": {Data: []byte("0x040300\n")}, "b/vendor": {Data: []byte("0x1002\n")}, // sound
	}
	require.Empty(t, pciGPU(devices))
	devices["c/class"], devices["c/vendor"] = &fstest.MapFile{Data: []byte("0x030200\n")}, &fstest.MapFile{Data: []byte("0x10de\n")}
	require.Equal(t, "NVIDIA", pciGPU(devices))
}
