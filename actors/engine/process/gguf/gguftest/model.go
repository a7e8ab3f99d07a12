package gguftest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Sizes of all models.
const (
	width   = 64
	heads   = 2
	head    = width / heads
	headsKV = 1
	inner   = 96 // of the feed-forward layers
	state   = 8  // of recurrent layers, for each of their channels
	rank    = 4
	context = 2048
)

// Model describes a file.
type Model struct {
	Name         string
	Architecture string
	Layers       int
	Window       int    // of layers with a sliding window; 0 has none
	Template     string // chat template; empty leaves it out
	Pieces       bool   // a SentencePiece vocabulary, in place of byte-pair encoding
	Begin, End   string // control tokens that begin and end a text; Begin may be empty
	AddsBegin    bool
	Controls     []string // other control tokens
	Words        []string // tokens that are found in any text, such as <think>
}

// Write makes the file and returns its path.
func Write(t testing.TB, m Model) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), m.Name+".gguf")
	require.NoError(t, os.WriteFile(path, m.Bytes(), 0o600))
	return path
}

// file collects the parts of a GGUF file.
type file struct {
	pairs, infos, data bytes.Buffer
	keys, tensors      uint64
	random             *rand.Rand
}

func put(b *bytes.Buffer, values ...any) {
	for _, v := range values {
		if s, ok := v.(string); ok {
			put(b, uint64(len(s)))
			b.WriteString(s)
			continue
		}
		_ = binary.Write(b, binary.LittleEndian, v)
	}
}

// kinds of values, by Go's type.
func kind(v any) uint32 {
	switch v.(type) {
	case uint32:
		return 4
	case int32:
		return 5
	case float32:
		return 6
	case bool:
		return 7
	}
	return 8
}

func (f *file) set(key string, v any) {
	f.keys++
	put(&f.pairs, key, kind(v), v)
}

func list[T any](f *file, key string, items []T) {
	f.keys++
	put(&f.pairs, key, uint32(9), kind(items[0]), uint64(len(items)))
	for _, v := range items {
		put(&f.pairs, v)
	}
}

// tensor adds one of random numbers: of this spread, around a middle.
func (f *file) tensor(name string, middle, spread float64, dims ...uint64) {
	f.tensors++
	put(&f.infos, name, uint32(len(dims)))
	count := uint64(1)
	for _, n := range dims {
		put(&f.infos, n)
		count *= n
	}
	put(&f.infos, uint32(0), uint64(f.data.Len()))
	for range count {
		put(&f.data, float32(middle+spread*f.random.NormFloat64()))
	}
	f.data.Write(make([]byte, -f.data.Len()&31))
}

// matrix adds weights that keep the size of what passes them.
func (f *file) matrix(name string, in, out uint64) {
	f.tensor(name+".weight", 0, 1.5/math.Sqrt(float64(in)), in, out)
}

func (f *file) norm(name string, size uint64) { f.tensor(name+".weight", 1, 0.1, size) }

// Bytes is the content of the file.
func (m Model) Bytes() []byte {
	f := &file{random: rand.New(rand.NewPCG(1, uint64(len(m.Name))))}
	f.set("general.architecture", m.Architecture)
	f.set("general.name", m.Name)
	set := func(key string, v any) { f.set(m.Architecture+"."+key, v) }
	set("context_length", uint32(context))
	set("embedding_length", uint32(width))
	set("block_count", uint32(m.Layers))
	set("attention.layer_norm_rms_epsilon", float32(1e-6))
	if m.Window > 0 {
		set("attention.sliding_window", uint32(m.Window))
	}
	vocabulary := uint64(m.vocabulary(f))
	f.tensor("token_embd.weight", 0, 1, width, vocabulary)
	f.norm("output_norm", width)
	if m.Architecture != "gemma3" { // uses the embeddings
		f.matrix("output", width, vocabulary)
	}
	if m.recurrent(0) {
		set("ssm.conv_kernel", uint32(4))
		set("ssm.inner_size", uint32(2*width))
		set("ssm.state_size", uint32(state))
		set("ssm.time_step_rank", uint32(rank))
	}
	if m.Architecture == "mamba" {
		set("feed_forward_length", uint32(0))
		set("attention.head_count", uint32(0))
	} else {
		set("feed_forward_length", uint32(inner))
		set("attention.head_count", uint32(heads))
		set("attention.key_length", uint32(head))
		set("attention.value_length", uint32(head))
		set("rope.dimension_count", uint32(head))
		kv := make([]int32, m.Layers)
		for i := range kv {
			if !m.recurrent(i) {
				kv[i] = headsKV
			}
		}
		list(f, m.Architecture+".attention.head_count_kv", kv)
	}
	for i := range m.Layers {
		m.layer(f, fmt.Sprintf("blk.%d.", i), i)
	}
	var out bytes.Buffer
	put(&out, uint32(0x46554747), uint32(3), f.tensors, f.keys)
	out.Write(f.pairs.Bytes())
	out.Write(f.infos.Bytes())
	out.Write(make([]byte, -out.Len()&31))
	out.Write(f.data.Bytes())
	return out.Bytes()
}

// recurrent says whether a layer has a state in place of attention.
func (m Model) recurrent(layer int) bool {
	return m.Architecture == "mamba" || m.Architecture == "jamba" && layer%2 == 0
}

func (m Model) layer(f *file, at string, i int) {
	f.norm(at+"attn_norm", width)
	if m.recurrent(i) {
		m.state(f, at)
	} else {
		m.attention(f, at)
	}
	if m.Architecture == "mamba" {
		return
	}
	f.norm(at+"ffn_norm", width)
	f.matrix(at+"ffn_down", inner, width)
	if m.Architecture == "phi3" { // has both in one
		f.matrix(at+"ffn_up", width, 2*inner)
	} else {
		f.matrix(at+"ffn_gate", width, inner)
		f.matrix(at+"ffn_up", width, inner)
	}
	if m.Architecture == "gemma3" {
		f.norm(at+"post_attention_norm", width)
		f.norm(at+"post_ffw_norm", width)
	}
}

func (m Model) attention(f *file, at string) {
	f.matrix(at+"attn_output", width, width)
	if m.Architecture == "phi3" { // has all three in one
		f.matrix(at+"attn_qkv", width, width+2*headsKV*head)
		return
	}
	f.matrix(at+"attn_q", width, width)
	f.matrix(at+"attn_k", width, headsKV*head)
	f.matrix(at+"attn_v", width, headsKV*head)
	if m.Architecture == "gemma3" || m.Architecture == "qwen3" {
		f.norm(at+"attn_q_norm", head)
		f.norm(at+"attn_k_norm", head)
	}
}

func (m Model) state(f *file, at string) {
	f.matrix(at+"ssm_in", width, 4*width)
	f.tensor(at+"ssm_conv1d.weight", 0, 0.5, 4, 2*width)
	f.tensor(at+"ssm_conv1d.bias", 0, 0.1, 2*width)
	f.matrix(at+"ssm_x", 2*width, rank+2*state)
	f.matrix(at+"ssm_dt", rank, 2*width)
	f.tensor(at+"ssm_dt.bias", 0, 0.1, 2*width)
	f.tensor(at+"ssm_a", -1, 0.1, state, 2*width)
	f.tensor(at+"ssm_d", 1, 0.1, 2*width)
	f.matrix(at+"ssm_out", 2*width, width)
	if m.Architecture == "jamba" {
		f.norm(at+"ssm_dt_norm", rank)
		f.norm(at+"ssm_b_norm", state)
		f.norm(at+"ssm_c_norm", state)
	}
}
