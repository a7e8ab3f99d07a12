package process

import (
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Names of the presets.
const (
	LlamaServer = "llama-server"
	VLLM        = "vllm"
	SGLang      = "sglang"
)

// preset is a server whose command is known.
type preset struct {
	command []string          // templates
	env     map[string]string // templates

	// tuning are flags that name no file, address or code. Only they may come over the API.
	tuning []string

	// parallel are the flags that divide a model among GPUs. The first one sets tensor parallelism.
	parallel []string
}

var presets = map[string]preset{
	// llama-server divides --ctx-size among its slots. Without --ctx-size it divides the model's
	// own context too, unless the cache is unified. That is set by a variable, which old versions
	// ignore.
	LlamaServer: {
		command: []string{"llama-server", "--model", "{{.Path}}", "--alias", "{{.Model}}", "--host", "{{.Socket}}", "--jinja",
			"--parallel", "{{.Slots}}", "{{if .Ctx}}--ctx-size{{end}}", "{{if .Ctx}}{{mul .Ctx .Slots}}{{end}}"},
		env: map[string]string{"LLAMA_ARG_KV_UNIFIED": "{{if .Ctx}}0{{else}}1{{end}}"},
		tuning: strings.Fields(`--n-gpu-layers --gpu-layers -ngl --threads -t --batch-size -b --ubatch-size -ub --flash-attn -fa
			--cache-type-k -ctk --cache-type-v -ctv --cache-ram --cache-reuse --split-mode -sm --tensor-split -ts --main-gpu -mg
			--cpu-moe --n-cpu-moe --no-mmap --mlock --fit --embeddings --pooling --reasoning-format --reasoning-budget --seed`),
	},
	VLLM: {
		command: []string{"vllm", "serve", "{{.Path}}", "--host", "{{.Host}}", "--port", "{{.Port}}", "--served-model-name", "{{.Model}}",
			"--max-num-seqs", "{{.Slots}}", "{{if .Ctx}}--max-model-len{{end}}", "{{if .Ctx}}{{.Ctx}}{{end}}"},
		tuning: strings.Fields(`--tensor-parallel-size -tp --pipeline-parallel-size -pp --data-parallel-size -dp --enable-expert-parallel
			--gpu-memory-utilization --cpu-offload-gb --dtype --kv-cache-dtype --quantization --max-num-batched-tokens --enforce-eager
			--enable-prefix-caching --no-enable-prefix-caching --reasoning-parser --tool-call-parser --enable-auto-tool-choice --seed`),
		parallel: strings.Fields("--tensor-parallel-size -tp --pipeline-parallel-size -pp --data-parallel-size -dp"),
	},
	SGLang: {
		command: []string{"python3", "-m", "sglang.launch_server", "--model-path", "{{.Path}}", "--host", "{{.Host}}",
			"--port", "{{.Port}}",
			"--served-model-name", "{{.Model}}", "--max-running-requests", "{{.Slots}}",
			"{{if .Ctx}}--context-length{{end}}", "{{if .Ctx}}{{.Ctx}}{{end}}"},
		tuning: strings.Fields(`--tp-size --pp-size --dp-size --ep-size --mem-fraction-static --dtype --kv-cache-dtype --quantization
			--chunked-prefill-size --max-total-tokens --attention-backend --disable-cuda-graph --disable-radix-cache --is-embedding
			--reasoning-parser --tool-call-parser --random-seed`),
		parallel: strings.Fields("--tp-size --tp --tensor-parallel-size --pp-size --pipeline-parallel-size --dp-size --dp " +
			"--data-parallel-size"),
	},
}

// Presets lists the servers whose command is known.
func Presets() []string { return slices.Sorted(maps.Keys(presets)) }

// Preset returns the command of a server that is known, nil for any other.
func Preset(name string) []string { return slices.Clone(presets[name].command) }

// PresetEnv returns the environment of a server that is known, with more, which wins.
func PresetEnv(name string, more map[string]string) map[string]string {
	env := maps.Clone(presets[name].env)
	if env == nil {
		return more
	}
	maps.Copy(env, more)
	return env
}

// PresetArgs returns the arguments that follow the command of a preset: those that it derives from
// the model and from gpu, and then args. A flag in args replaces the derived one. names are what
// the model is called; the first one that belongs to a known family selects the reasoning parser.
func PresetArgs(name, gpu string, names, args []string) (all []string) {
	if name == LlamaServer && gpu == NoGPU && !HasFlag(args, "--device", "-dev") {
		all = append(all, "--device", "none")
	}
	if flags, gpus := presets[name].parallel, strings.Count(gpu, ",")+1; len(flags) > 0 && gpus > 1 && !HasFlag(args, flags...) {
		all = append(all, flags[0], strconv.Itoa(gpus))
	}
	if parser := reasoningParser(name, names); parser != "" && !HasFlag(args, "--reasoning-parser") {
		all = append(all, "--reasoning-parser", parser)
	}
	for _, arg := range args {
		if flag, value, joined := strings.Cut(arg, "="); joined && name == LlamaServer && strings.HasPrefix(flag, "-") {
			all = append(all, flag, value) // llama-server does not read --flag=value
		} else {
			all = append(all, arg)
		}
	}
	return all
}

// HasFlag reports whether args contain one of flags, also as --flag=value or with _ for -.
func HasFlag(args []string, flags ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return slices.Contains(flags, strings.ReplaceAll(flag, "_", "-"))
	})
}

// tuningValue matches a number, a list of numbers or a plain word.
var tuningValue = regexp.MustCompile(`^(-?[0-9][0-9.,]*|\w[\w-]*)$`)

// UnsafeArg returns the first of args that is not a tuning flag of the preset or a plain value of
// one. Other arguments can make a server run code, write files or listen on other addresses.
func UnsafeArg(name string, args []string) (arg string, found bool) {
	afterFlag := false
	for _, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		switch {
		case slices.Contains(presets[name].tuning, flag) && (!joined || tuningValue.MatchString(value)):
			afterFlag = !joined
		case afterFlag && tuningValue.MatchString(arg):
			afterFlag = false
		default:
			return arg, true
		}
	}
	return "", false
}

// families are the models whose thinking vLLM and SGLang separate only with a reasoning parser.
// llama-server finds the format in the chat template. The first match counts.
var families = []struct {
	name         *regexp.Regexp // of a name in lower case, or of the model_type of config.json
	vllm, sglang string
}{
	{regexp.MustCompile(`glm-?(4\.[5-9]|5)([^0-9b]|$)|^glm(4v?_moe|_moe)`), "glm45", "glm45"},
	{regexp.MustCompile(`deepseek-r1|qwq`), "deepseek_r1", "deepseek-r1"},
	{regexp.MustCompile(`deepseek-v3\.[1-9]`), "deepseek_v3", "deepseek-v3"},
	{regexp.MustCompile(`gpt[-_]oss`), "openai_gptoss", "gpt-oss"},
	{regexp.MustCompile(`qwen3.*(instruct|coder|embedding|reranker|base)`), "", ""}, // these do not think
	{regexp.MustCompile(`qwen3[-.]`), "qwen3", "qwen3"},
}

func reasoningParser(server string, names []string) string {
	for _, name := range names {
		for _, f := range families {
			if f.name.MatchString(strings.ToLower(name)) {
				return map[string]string{VLLM: f.vllm, SGLang: f.sglang}[server]
			}
		}
	}
	return ""
}

// ModelType returns the model_type in the config.json of a model's folder, or the empty string.
func ModelType(dir string) string {
	f, err := os.Open(filepath.Join(dir, "config.json"))
	if err != nil {
		return ""
	}
	defer f.Close()
	var config struct {
		Type string `json:"model_type"`
	}
	_ = json.NewDecoder(io.LimitReader(f, 1<<20)).Decode(&config) // the server reports a damaged file
	return config.Type
}
