package convert

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing/fstest"

	ollama "github.com/ollama/ollama/convert"
)

// vocabularyMax bounds the tokens that Ollama's code adds as padding. Public models have up to
// 262,144.
const vocabularyMax = 1 << 21

// family describes how the models of one architecture are converted.
type family struct {
	converter    string   // the architecture whose converter in Ollama fits
	architecture string   // general.architecture in the GGUF file
	renames      []string // pairs of old and new parts of tensor names that the converter lacks
	activation   string   // the only hidden_act that llama.cpp computes for the architecture
	ropeScalings []string // the types of rope_scaling that are converted correctly
	embeds       bool
}

// families has an entry for each supported value of "architectures" in config.json.
var families = map[string]family{
	"LlamaForCausalLM": {converter: "LlamaForCausalLM", architecture: "llama", activation: "silu",
		ropeScalings: []string{"linear", "llama3"}},
	"MistralForCausalLM": {converter: "LlamaForCausalLM", architecture: "llama", activation: "silu"},
	"Qwen2ForCausalLM":   {converter: "Qwen2ForCausalLM", architecture: "qwen2", activation: "silu"},
	"Qwen3ForCausalLM": {converter: "Qwen2ForCausalLM", architecture: "qwen3", activation: "silu",
		renames: []string{"self_attn.q_norm", "attn_q_norm", "self_attn.k_norm", "attn_k_norm"}},
	"BertModel": {converter: "BertModel", architecture: "bert", activation: "gelu", embeds: true},
}

// config is the part of config.json that Ollama's converters ignore or misread.
type config struct {
	Architectures  []string       `json:"architectures"`
	Activation     string         `json:"hidden_act"`
	AttentionBias  bool           `json:"attention_bias"`
	HeadDim        uint32         `json:"head_dim"`
	VocabSize      uint32         `json:"vocab_size"`
	Positions      string         `json:"position_embedding_type"`
	Quantization   map[string]any `json:"quantization_config"`
	RopeScaling    map[string]any `json:"rope_scaling"`
	RopeParameters map[string]any `json:"rope_parameters"` // replaces rope_theta and rope_scaling in Transformers 5

	family family
}

// readConfig validates config.json, and replaces it in files with the form that Ollama's code
// reads.
func readConfig(files fstest.MapFS) (config, error) {
	var c config
	var all map[string]any
	if err := cmp.Or(decodeJSON(files, "config.json", &c), decodeJSON(files, "config.json", &all)); err != nil {
		return c, err
	}
	if len(c.Architectures) == 0 {
		return c, unsupported("there is no config.json that names an architecture")
	}
	var known bool
	if c.family, known = families[c.Architectures[0]]; !known {
		return c, unsupported("the architecture %q cannot be converted, only %s", c.Architectures[0],
			strings.Join(slices.Sorted(maps.Keys(families)), ", "))
	}
	rope := c.RopeScaling
	if rope == nil {
		rope = c.RopeParameters
	}
	oldName, _ := rope["type"].(string)
	newName, _ := rope["rope_type"].(string)
	scaling := cmp.Or(newName, oldName, "default")
	switch {
	case c.Quantization != nil:
		return c, unsupported("the weights are already quantised in a format that cannot be converted")
	case c.Activation != "" && c.Activation != c.family.activation:
		return c, unsupported("the activation %q cannot be converted", c.Activation)
	case c.AttentionBias && c.family.architecture == "llama": // Ollama's code reorders the weights, but not their biases
		return c, unsupported("attention_bias cannot be converted for this architecture")
	case c.family.embeds && c.Positions != "" && c.Positions != "absolute":
		return c, unsupported("position embeddings of the type %q cannot be converted", c.Positions)
	case scaling != "default" && !slices.Contains(c.family.ropeScalings, scaling):
		return c, unsupported("rope scaling of the type %q cannot be converted", scaling)
	case c.VocabSize > vocabularyMax:
		return c, damaged("config.json names a vocabulary of %d tokens, and the limit is %d", c.VocabSize, vocabularyMax)
	}

	all["architectures"] = []string{c.family.converter}
	all["rope_theta"] = cmp.Or(c.RopeParameters["rope_theta"], all["rope_theta"], any(10000))
	all["num_key_value_heads"] = cmp.Or(all["num_key_value_heads"], all["num_attention_heads"])
	delete(all, "rope_scaling")
	if scaling != "default" {
		rope["type"], rope["rope_type"] = scaling, scaling
		all["rope_scaling"] = rope
	}
	data, err := json.Marshal(all)
	files["config.json"] = &fstest.MapFile{Data: data}
	return c, err
}

// correctMetadata sets the architecture and the size of attention heads.
func (c config) correctMetadata(kv ollama.KV) {
	from, to := kv.Architecture()+".", c.family.architecture+"."
	for key, value := range maps.Clone(kv) {
		if rest, ok := strings.CutPrefix(key, from); ok {
			delete(kv, key)
			kv[to+rest] = value
		}
	}
	kv["general.architecture"] = c.family.architecture
	if c.HeadDim > 0 {
		for _, key := range []string{"attention.key_length", "attention.value_length", "rope.dimension_count"} {
			kv[to+key] = c.HeadDim
		}
	}
}
