package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConvertCommand(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "model.gguf")
	write := func(path, text string) { require.NoError(t, os.WriteFile(path, []byte(text), 0o600)) }
	write(filepath.Join(from, "config.json"), `{"architectures": ["LlamaForCausalLM"]}`)
	write(filepath.Join(from, "tokenizer.json"), `{"model": {"vocab": {"a": 0}}, "pre_tokenizer": {"type": "ByteLevel"}}`)
	convert := func(code int, args ...string) string {
		t.Helper()
		var out bytes.Buffer
		require.Equal(t, code, runConvert(append([]string{"--from", from}, args...), &out, io.Discard))
		return out.String()
	}

	require.JSONEq(t, `{"quant": "Q8_0"}`, convert(exitOK), "the check needs no weights")
	require.JSONEq(t, `{"quant": "Q4_K_M"}`, convert(exitOK, "--quant", "q4_k_m"))
	require.Contains(t, convert(exitFailed, "--quant", "IQ1_S"), `"kind":"invalid","remedy":"use one of F16, Q2_K`)

	write(filepath.Join(from, "model.safetensors"), "\x02\x00\x00\x00\x00\x00\x00\x00{}") // without tensors
	require.Contains(t, convert(exitFailed, "--to", to), "llama.cpp cannot load the converted model")
	require.Contains(t, convert(exitFailed, "--to", to, "--quant", "Q4_0"), "llama.cpp cannot")
	left, err := os.ReadDir(filepath.Dir(to))
	require.NoError(t, err)
	require.Empty(t, left)

	write(to, "another file")
	require.Contains(t, convert(exitFailed, "--to", to), "file exists")
	require.FileExists(t, to)
}
