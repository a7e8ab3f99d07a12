package gguf

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShape(t *testing.T) {
	type keys = map[string]any
	for architecture, c := range map[string]struct {
		keys keys
		want Shape
	}{
		"llama": {keys{"block_count": 24, "embedding_length": 2048, "attention.head_count": 32, "context_length": 8192},
			Shape{Context: 8192, Width: 2048, TokenBytes: 196608}},
		"glm4moe": {keys{"block_count": 47, "nextn_predict_layers": 1, "attention.head_count": 96, "attention.head_count_kv": 8,
			"attention.key_length": 128, "attention.value_length": 128}, Shape{TokenBytes: 46 * 8 * 256 * 2}},
		"deepseek2": {keys{"block_count": 47, "attention.head_count": 20, "attention.head_count_kv": 1, "attention.key_length": 576,
			"attention.value_length": 512, "attention.key_length_mla": 256}, Shape{TokenBytes: 47 * 1088 * 2}},
		"mamba": {keys{"block_count": 2, "attention.head_count": 0, "ssm.conv_kernel": 4, "ssm.inner_size": 100, "ssm.state_size": 16},
			Shape{StateBytes: 2 * 4 * (300 + 1600)}},
		"jamba": {keys{"block_count": 3, "embedding_length": 64, "attention.head_count": 2, "attention.head_count_kv": []int32{0, 1, 0},
			"ssm.conv_kernel": 4, "ssm.inner_size": 100, "ssm.state_size": 16},
			Shape{Width: 64, TokenBytes: 128, StateBytes: 2 * 4 * 1900}},
		"qwen3next": {keys{"block_count": 8, "embedding_length": 64, "attention.head_count": 2, "ssm.inner_size": 10, "ssm.state_size": 2},
			Shape{Width: 64, TokenBytes: 2 * 256, StateBytes: 6 * 4 * 20}},
		"bert": {keys{"block_count": 6, "embedding_length": 384, "attention.head_count": 12}, Shape{Width: 384, Embedding: true}},
		"qwen3": {keys{"block_count": 1, "embedding_length": 64, "attention.head_count": 2, "pooling_type": 3},
			Shape{Width: 64, TokenBytes: 256, Embedding: true}},
		"absurd": {keys{"block_count": -1, "attention.head_count": -1, "attention.key_length": -1}, Shape{TokenBytes: bytesMax}},
	} {
		f := (&file{}).put(magic, uint32(3), uint64(0), uint64(len(c.keys)+2))
		for key, v := range c.keys {
			if list, ok := v.([]int32); ok {
				f.put(architecture+"."+key, uint32(kindList), uint32(5), uint64(len(list)), list)
			} else {
				f.put(architecture+"."+key, uint32(kindU32), uint32(v.(int)))
			}
		}
		f.put("tokenizer.ggml.tokens", uint32(kindList), uint32(kindText), uint64(2), "a", "b")
		f.put("general.architecture", uint32(kindText), architecture)
		info, err := Read(bytes.NewReader(f.Bytes()), int64(f.Len()))
		require.NoError(t, err, architecture)
		c.want.Vocabulary = 2
		require.Equal(t, c.want, info.Shape, architecture)
	}
}

func TestSplitModel(t *testing.T) {
	part := (&file{}).put(magic, uint32(3), uint64(0), uint64(1), "split.count", uint32(kindU16), uint16(2)).Bytes()
	dir := t.TempDir()
	first, second := filepath.Join(dir, "m-00001-of-00002.gguf"), filepath.Join(dir, "m-00002-of-00002.gguf")
	require.NoError(t, os.WriteFile(first, part, 0o600))
	_, err := CheckModel(first)
	require.ErrorContains(t, err, second+": part 2 of 2 is missing")

	require.NoError(t, os.WriteFile(second, part[:30], 0o600))
	_, err = CheckModel(first)
	require.ErrorIs(t, err, ErrDamaged)

	require.NoError(t, os.WriteFile(second, part, 0o600))
	info, err := CheckModel(first)
	require.NoError(t, err)
	require.EqualValues(t, 2*len(part), info.Size)

	_, err = CheckModel(second)
	require.ErrorContains(t, err, "name the first one")
}
