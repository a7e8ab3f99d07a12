package convert

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

type object = map[string]any

// Sizes of the test model.
const (
	hidden, inner, heads, kvHeads, layers = 64, 96, 4, 2, 2
	vocabulary                            = 272 // 256 bytes, one merge, three added tokens, and padding

	mergedID, beginID, endID, turnEndID = 256, 257, 258, 259
)

// folder is a tiny model with random weights in Hugging Face's format.
type folder struct {
	files   map[string]any // a string is written as it is, and anything else as JSON
	config  object
	weights map[string]weight
}

type weight struct {
	shape  []int
	values []float32
}

func newFolder(architecture string, headDim int) *folder {
	f := &folder{weights: map[string]weight{}, config: object{"architectures": []string{architecture}, "hidden_size": hidden,
		"intermediate_size": inner, "num_attention_heads": heads, "num_key_value_heads": kvHeads, "num_hidden_layers": layers,
		"head_dim": headDim, "vocab_size": vocabulary, "max_position_embeddings": 128, "rms_norm_eps": 1e-5, "rope_theta": 500,
		"hidden_act": "silu"}}
	f.files = map[string]any{"config.json": f.config, "tokenizer.json": byteTokenizer(),
		"tokenizer_config.json": object{"bos_token": "<begin>", "eos_token": "<end>", "chat_template": "old"}}
	random := rand.New(rand.NewPCG(1, 2))
	add := func(name string, mean, deviation float64, shape ...int) {
		count := 1
		for _, n := range shape {
			count *= n
		}
		w := weight{shape, make([]float32, count)}
		for i := range w.values {
			w.values[i] = float32(mean + deviation*random.NormFloat64())
		}
		f.weights[name] = w
	}
	add("model.embed_tokens.weight", 0, 1, vocabulary, hidden)
	add("model.norm.weight", 1, 0.2, hidden)
	add("lm_head.weight", 0, 0.15, vocabulary, hidden)
	for i := range layers {
		layer := fmt.Sprintf("model.layers.%d.", i)
		for j, count := range []int{heads, kvHeads, kvHeads} {
			name := layer + "self_attn." + "qkv"[j:j+1]
			add(name+"_proj.weight", 0, 0.15, count*headDim, hidden)
			if architecture == "Qwen2ForCausalLM" {
				add(name+"_proj.bias", 0, 0.5, count*headDim)
			}
			if architecture == "Qwen3ForCausalLM" && j < 2 {
				add(name+"_norm.weight", 1, 0.3, headDim)
			}
		}
		add(layer+"self_attn.o_proj.weight", 0, 0.15, hidden, heads*headDim)
		add(layer+"input_layernorm.weight", 1, 0.2, hidden)
		add(layer+"post_attention_layernorm.weight", 1, 0.2, hidden)
		add(layer+"mlp.gate_proj.weight", 0, 0.1, inner, hidden)
		add(layer+"mlp.up_proj.weight", 0, 0.1, inner, hidden)
		add(layer+"mlp.down_proj.weight", 0, 0.1, hidden, inner)
	}
	return f
}

// byteTokenizer has a token for each byte, whose id is the byte, and one for "12".
func byteTokenizer() object {
	vocab := object{"12": mergedID}
	next := rune(256) // bytes that cannot be printed are written as the characters from here on
	for b := range rune(256) {
		if b > ' ' && b < 127 || b > 160 && b != 173 {
			vocab[string(b)] = b
		} else {
			vocab[string(next)] = b
			next++
		}
	}
	return object{
		"model":         object{"type": "BPE", "vocab": vocab, "merges": []string{"1 2"}},
		"pre_tokenizer": object{"type": "ByteLevel"},
		"added_tokens": []object{{"id": beginID, "content": "<begin>", "special": true}, {"id": endID, "content": "<end>", "special": true},
			{"id": turnEndID, "content": "<turn>", "special": true}},
	}
}

func (f *folder) tokenizer() object { return f.files["tokenizer.json"].(object) }

// safetensors encodes the named weights in F32.
func (f *folder) safetensors(names []string) string {
	header := object{"__metadata__": object{"format": "pt"}}
	var data []byte
	for _, name := range names {
		begin := len(data)
		for _, v := range f.weights[name].values {
			data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
		}
		header[name] = object{"dtype": "F32", "shape": f.weights[name].shape, "data_offsets": []int{begin, len(data)}}
	}
	return safetensorsFile(header, data)
}

func safetensorsFile(header object, data []byte) string {
	text, _ := json.Marshal(header)
	return string(slices.Concat(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text, data))
}

// write stores the weights in two shards, unless the folder has a model.safetensors or an index.
func (f *folder) write(t *testing.T) string {
	t.Helper()
	files := maps.Clone(f.files)
	if files["model.safetensors"] == nil && files["model.safetensors.index.json"] == nil {
		index := object{}
		names := slices.Sorted(maps.Keys(f.weights))
		for i, part := range [][]string{names[:len(names)/2], names[len(names)/2:]} {
			shard := fmt.Sprintf("model-%05d-of-00002.safetensors", i+1)
			files[shard] = f.safetensors(part)
			for _, name := range part {
				index[name] = shard
			}
		}
		files["model.safetensors.index.json"] = object{"weight_map": index}
	}
	dir := t.TempDir()
	for name, content := range files {
		text, isText := content.(string)
		if !isText {
			data, err := json.Marshal(content)
			require.NoError(t, err)
			text = string(data)
		}
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// convert returns the path of the GGUF file.
func (f *folder) convert(t *testing.T, format Format) (string, error) {
	t.Helper()
	m, err := Open(f.write(t))
	if err != nil {
		return "", err
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "model.gguf"))
	require.NoError(t, err)
	defer out.Close()
	return out.Name(), m.Write(out, format, func(int64, int64) {})
}
