package llama

import (
	"fmt"
	"slices"
	"strings"
)

// architectures are the values of general.architecture that this llama.cpp can write text with; TestArchitectures
// compares them with its source.
var architectures = strings.Fields(`
	afmoe apertus arcee arctic arwkv7 baichuan bailingmoe bailingmoe2 bitnet bloom chameleon chatglm codeshell
	cogvlm cohere2 command-r dbrx deci deepseek deepseek2 dots1 ernie4_5 ernie4_5-moe exaone exaone4 falcon
	falcon-h1 gemma gemma2 gemma3 gemma3n glm4 glm4moe gpt-oss gpt2 gptneox granite granitehybrid granitemoe
	grok grovemoe hunyuan-dense hunyuan-moe internlm2 jais jamba lfm2moe llama llama4 mamba mamba2 minicpm
	minicpm3 minimax-m2 mistral3 mpt nemotron nemotron_h nemotron_h_moe olmo olmo2 olmoe openelm orion
	pangu-embedded phi2 phi3 phimoe plamo plamo2 plm qwen qwen2 qwen2moe qwen2vl qwen3 qwen3moe qwen3next
	qwen3vl qwen3vlmoe refact rwkv6 rwkv6qwen2 rwkv7 seed_oss smallthinker smollm3 solar stablelm starcoder
	starcoder2 xverse
`)

// encoders are the architectures that read a whole text at once and return only its vector.
var encoders = strings.Fields(`bert gemma-embedding jina-bert-v2 jina-bert-v3 neo-bert nomic-bert nomic-bert-moe`)

// others are those that it knows and that this worker cannot run.
var others = map[string]string{
	"t5encoder": "the encoder of a T5 model",
	"dream":     diffuses, "llada": diffuses, "llada-moe": diffuses, "rnd1": diffuses,
	"lfm2": "not usable with this version of llama.cpp", // it looks for a tensor under another name than files have
	"clip": "a model for images", "gptj": "not implemented in llama.cpp", "t5": "a model with an encoder", "wavtokenizer-dec": "a model for sound",
}

const diffuses = "a diffusion model"

// Supports refuses a model that this worker cannot answer with.
func Supports(architecture string) error {
	if slices.Contains(architectures, architecture) || slices.Contains(encoders, architecture) {
		return nil
	}
	const remedy = "run the file with a server that supports it, such as a new llama-server, and name that server with --engine"
	if what, ok := others[architecture]; ok {
		return fmt.Errorf("the model's general.architecture is %q, which is %s; %s", architecture, what, remedy)
	}
	return fmt.Errorf("the model's general.architecture is %q, which the embedded engine's llama.cpp does not know; %s", architecture, remedy)
}
