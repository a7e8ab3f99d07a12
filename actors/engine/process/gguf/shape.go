package gguf

import (
	"cmp"
	"slices"
	"strings"
)

// Shape is what determines the memory that a model needs in addition to its weights. A value that
// the header does not give is 0.
type Shape struct {
	Context    int   // tokens that the model was trained for
	Width      int   // values of a hidden state
	Vocabulary int   // tokens
	TokenBytes int64 // bytes of the KV cache for each token, with 16-bit values
	StateBytes int64 // bytes of the recurrent state for each sequence
	Embedding  bool  // the model computes embeddings and cannot write text
}

// Bounds of the header's sizes. They keep memory use small and products within an int64.
const (
	layersMax   = 1 << 10
	sizeMax     = 1 << 24
	sizeKeysMax = 256
	bytesMax    = 1 << 36 // of TokenBytes and StateBytes
)

// sizeKeys are the keys that Shape is computed from. In a file they follow the architecture's name.
var sizeKeys = []string{
	"context_length", "embedding_length", "block_count", "pooling_type", "nextn_predict_layers", "full_attention_interval",
	"attention.causal", "attention.head_count", "attention.head_count_kv", "attention.key_length", "attention.value_length",
	"ssm.conv_kernel", "ssm.inner_size", "ssm.state_size", "ssm.group_count", "wkv.head_size", "shortconv.l_cache",
}

func isSizeKey(key string) bool {
	_, name, _ := strings.Cut(key, ".")
	return slices.Contains(sizeKeys, name)
}

// sizes are integers of a header by key. A key has one value, or one for each layer.
type sizes map[string][]int64

// shape follows the way in which llama.cpp sizes its caches. Layers with a sliding window count in
// full, because glm-worker keeps all their tokens. A model with multi-head latent attention (MLA)
// needs no rule of its own: its header describes the compressed cache as one KV head.
func (s sizes) shape(architecture string) Shape {
	has := func(key string) bool { return len(s[architecture+"."+key]) > 0 }
	at := func(key string, layer int) int64 {
		if v := s[architecture+"."+key]; len(v) > 0 {
			return v[min(layer, len(v)-1)]
		}
		return 0
	}
	get := func(key string) int64 { return at(key, 0) }
	width := get("embedding_length")
	encoder := has("attention.causal") && get("attention.causal") == 0 || strings.Contains(architecture, "bert")
	shape := Shape{Context: int(get("context_length")), Width: int(width), Embedding: encoder || get("pooling_type") > 0}
	if v := s["tokenizer.ggml.tokens"]; len(v) > 0 {
		shape.Vocabulary = int(v[0])
	}
	if encoder { // it computes a text in one pass, without a cache
		return shape
	}
	inner, state := get("ssm.inner_size"), get("ssm.state_size")
	recurrent := min(max(get("ssm.conv_kernel")-1, 0), 64)*(inner+2*get("ssm.group_count")*state) + inner*state // values of one layer
	recurrent += width * (get("wkv.head_size") + get("shortconv.l_cache"))
	interval := get("full_attention_interval")
	if architecture == "qwen3next" {
		interval = cmp.Or(interval, 4)
	}
	for layer := range int(min(get("block_count")-get("nextn_predict_layers"), layersMax)) {
		heads := at("attention.head_count", layer)
		head := width / max(heads, 1)
		if has("attention.head_count_kv") {
			heads = at("attention.head_count_kv", layer)
		}
		if has("wkv.head_size") || interval > 0 && int64(layer+1)%interval != 0 {
			heads = 0
		}
		values := heads * (cmp.Or(get("attention.key_length"), head) + cmp.Or(get("attention.value_length"), head))
		shape.TokenBytes = min(shape.TokenBytes+2*values, bytesMax)
		if heads == 0 || architecture == "falcon-h1" { // each layer of Falcon-H1 has both
			shape.StateBytes = min(shape.StateBytes+4*recurrent, bytesMax)
		}
	}
	return shape
}
