package convert

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/llama"
)

var prompt = []int32{5, 200, 17, 99, 42, 250, 3, 77, 128, 64, 31, 9}

// llama.cpp must compute from the converted file what the original weights and settings define.
func TestScoresAreThoseOfTheOriginal(t *testing.T) {
	unscaled := func(frequency float64) float64 { return frequency }
	for name, c := range map[string]struct {
		architecture string
		headDim      int
		config       object
		scale        func(frequency float64) float64
	}{
		"Llama":                   {"LlamaForCausalLM", 16, nil, unscaled},
		"Mistral with wide heads": {"MistralForCausalLM", 32, nil, unscaled},
		"Qwen2":                   {"Qwen2ForCausalLM", 16, nil, unscaled},
		"Qwen3":                   {"Qwen3ForCausalLM", 32, nil, unscaled},
		"Transformers 5": {"Qwen3ForCausalLM", 32,
			object{"rope_theta": nil, "rope_parameters": object{"rope_theta": 500, "rope_type": "default"}}, unscaled},
		"linear scaling": {"LlamaForCausalLM", 16, object{"rope_scaling": object{"rope_type": "linear", "factor": 4}},
			func(frequency float64) float64 { return frequency / 4 }},
		"Llama 3 scaling": {"LlamaForCausalLM", 16, object{"rope_scaling": object{"rope_type": "llama3", "factor": 8, "low_freq_factor": 1,
			"high_freq_factor": 4, "original_max_position_embeddings": 32}}, func(frequency float64) float64 {
			kept := min(max((32*frequency/(2*math.Pi)-1)/3, 0), 1)
			return frequency * (kept + (1-kept)/8)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(c.architecture, c.headDim)
			for key, value := range c.config {
				f.config[key] = value
			}
			want := f.scores(c.headDim, c.scale)
			for format, tolerance := range map[Format]float64{F16: 0.02, Q8: 0.2} {
				path, err := f.convert(t, format)
				require.NoError(t, err)
				require.InDeltaSlice(t, want, scoresOf(t, path), tolerance)
			}
		})
	}
}

func TestQ8IsThatOfLlamaCpp(t *testing.T) {
	f := newFolder("LlamaForCausalLM", 16)
	for _, w := range f.weights { // values that F16 stores exactly
		for i, v := range w.values {
			w.values[i] = float32(math.Round(float64(v)*256) / 256)
		}
	}
	direct, err := f.convert(t, Q8)
	require.NoError(t, err)
	f16, err := f.convert(t, F16)
	require.NoError(t, err)
	require.NoError(t, llama.Quantize(f16, f16+".q8", llama.Quantizations["Q8_0"]))
	require.Equal(t, scoresOf(t, f16+".q8"), scoresOf(t, direct))
	require.NotEqual(t, scoresOf(t, f16), scoresOf(t, direct))
}

func load(t *testing.T, path string) *llama.Model {
	t.Helper()
	m, err := llama.Load(path)
	require.NoError(t, err)
	t.Cleanup(m.Close)
	return m
}

// scoresOf returns llama.cpp's scores for the token after the prompt.
func scoresOf(t *testing.T, path string) []float32 {
	t.Helper()
	c, err := load(t, path).NewContext(llama.Shape{Slots: 1, Tokens: 64, Batch: 64, Threads: 1})
	require.NoError(t, err)
	defer c.Close()
	var batch []engine.Token
	for i, id := range prompt {
		batch = append(batch, engine.Token{ID: id, Pos: int32(i), Logits: i == len(prompt)-1})
	}
	require.NoError(t, c.Decode(batch))
	return slices.Clone(c.Logits(len(prompt) - 1))
}

// scores computes the model from its original weights, in the layout of Transformers: a rotation
// pairs each value in the first half of a head with one in the second half.
func (f *folder) scores(headDim int, scale func(float64) float64) (scores []float64) {
	var keys, values [layers][][]float64
	for position, id := range prompt {
		var x []float64
		for _, v := range f.weights["model.embed_tokens.weight"].values[id*hidden:][:hidden] {
			x = append(x, float64(v))
		}
		for i := range layers {
			layer := fmt.Sprintf("model.layers.%d.", i)
			normal := f.norm(layer+"input_layernorm", x)
			rotated := func(name string) (out []float64) {
				for head := range slices.Chunk(f.linear(layer+"self_attn."+name+"_proj", normal), headDim) {
					head = f.norm(layer+"self_attn."+name+"_norm", head)
					for j, half := 0, headDim/2; j < half; j++ {
						sin, cos := math.Sincos(float64(position) * scale(math.Pow(500, -float64(j)/float64(half))))
						head[j], head[j+half] = head[j]*cos-head[j+half]*sin, head[j]*sin+head[j+half]*cos
					}
					out = append(out, head...)
				}
				return out
			}
			keys[i], values[i] = append(keys[i], rotated("k")), append(values[i], f.linear(layer+"self_attn.v_proj", normal))
			addTo(x, 1, f.linear(layer+"self_attn.o_proj", attend(rotated("q"), keys[i], values[i], headDim)))
			normal = f.norm(layer+"post_attention_layernorm", x)
			up := f.linear(layer+"mlp.up_proj", normal)
			for j, gate := range f.linear(layer+"mlp.gate_proj", normal) {
				up[j] *= gate / (1 + math.Exp(-gate))
			}
			addTo(x, 1, f.linear(layer+"mlp.down_proj", up))
		}
		scores = f.linear("lm_head", f.norm("model.norm", x))
	}
	return scores
}

func attend(query []float64, keys, values [][]float64, headDim int) (out []float64) {
	for h := range heads {
		shared := h / (heads / kvHeads) * headDim
		sum, total := make([]float64, headDim), 0.0
		for i, key := range keys {
			var product float64
			for j := range headDim {
				product += query[h*headDim+j] * key[shared+j]
			}
			share := math.Exp(product / math.Sqrt(float64(headDim)))
			addTo(sum, share, values[i][shared:])
			total += share
		}
		for _, v := range sum {
			out = append(out, v/total)
		}
	}
	return out
}

func (f *folder) linear(name string, x []float64) []float64 {
	w := f.weights[name+".weight"]
	out := make([]float64, w.shape[0])
	for i, v := range w.values {
		out[i/len(x)] += float64(v) * x[i%len(x)]
	}
	for i, v := range f.weights[name+".bias"].values {
		out[i] += float64(v)
	}
	return out
}

// norm returns x if the model has no such weight.
func (f *folder) norm(name string, x []float64) []float64 {
	var squares float64
	for _, v := range x {
		squares += v * v
	}
	out := slices.Clone(x)
	for i, w := range f.weights[name+".weight"].values {
		out[i] *= float64(w) / math.Sqrt(squares/float64(len(x))+1e-5)
	}
	return out
}

func addTo(x []float64, factor float64, y []float64) {
	for i := range x {
		x[i] += factor * y[i]
	}
}
