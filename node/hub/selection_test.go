package hub

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReferences(t *testing.T) {
	t.Setenv("HF_ENDPOINT", "https://mirror.example/hf/")
	t.Chdir(writeFiles(t, t.TempDir(), map[string]string{"models/file": ""}))
	for text, want := range map[string][2]string{ // the name and the canonical form
		"a/b":                                     {"a/b", "a/b"},
		"a/b-GGUF:ud-q4_k_xl":                     {"a/b-GGUF:ud-q4_k_xl", "a/b-GGUF:UD-Q4_K_XL"},
		"a/b@v1.0:fp16":                           {"a/b:fp16", "a/b@v1.0:F16"},
		"hf.co/a/b:Q8_0":                          {"a/b:Q8_0", "a/b:Q8_0"},
		"https://huggingface.co/a/b/tree/main":    {"a/b", "a/b"},
		"https://mirror.example/hf/a/b/?x=1":      {"a/b", "a/b"},
		"hf.co/a/b/tree/refs%2Fpr%2F1":            {"a/b", "huggingface.co/a/b/tree/refs%2Fpr%2F1"},
		"hf.co/a/b/blob/v1/d/m%20Q4_0-Q8_0.gguf":  {"a/b:Q8_0", "huggingface.co/a/b/resolve/v1/d/m%20Q4_0-Q8_0.gguf"},
		"hf.co/a/b/resolve/main/m.gguf?download=": {"a/b", "huggingface.co/a/b/resolve/main/m.gguf"},

		"https://modelscope.cn/models/a/b/summary":         {"a/b", "modelscope.cn/models/a/b"},
		"modelscope.cn/models/a/b/file/view/master/m.gguf": {"a/b", "modelscope.cn/models/a/b/resolve/master/m.gguf"},
	} {
		require.True(t, IsReference(text), text)
		r, err := parse(text)
		require.NoError(t, err)
		require.Equal(t, want, [2]string{r.name, r.String()})
		again, err := parse(r.String())
		require.NoError(t, err)
		require.Equal(t, r.String(), again.String())
	}
	require.True(t, IsReference("models"))
	require.True(t, IsReference("./models:Q4_0"))
	for _, text := range []string{"", "name", "models/file", "models/glm.gguf", "models/glm.GGUF", "a/b/c", "/a/b", "./a", "../a", "a/..",
		"a/b:", "a/b@..", "a b/c", "https://other.example/a/b", "hf.co.example/a/b"} {
		require.False(t, IsReference(text), text)
	}
	for _, text := range []string{"hf.co/a", "hf.co/a/b/blob/main/README.md", "hf.co/a/b/blob/main/..%2Fm.gguf",
		"hf.co/../b", "hf.co/a/b/tree/.."} {
		_, err := parse(text)
		require.ErrorContains(t, err, "OWNER/REPO", text)
	}
}

func TestQuantOf(t *testing.T) {
	for name, want := range map[string]string{
		"ggml-model-Q4_K_M": "Q4_K_M", "m.q5_k_s.gguf": "Q5_K_S", "GLM-4.7-Flash-UD-Q4_K_XL": "UD-Q4_K_XL", "m-IQ2_XXS-imat": "IQ2_XXS",
		"m-fp16": "F16", "m-BF16": "BF16", "Q6_K/m": "Q6_K", "m-bf16-q8_0": "Q8_0", "m_Q4_0_4_8": "Q4_0_4_8", "Q2_K_L": "Q2_K_L",
		"Qwen3-4B": "", "seq2seq": "",
	} {
		require.Equal(t, want, quantOf(name), name)
	}
}

func TestSelectFiles(t *testing.T) {
	const large = 5 << 30
	for _, c := range []struct {
		files, quant string
		size         int64
		want, err    string
	}{
		{files: "m-Q8_0.gguf m-Q4_K_M.gguf m-Q2_K.gguf", size: large, want: "m-Q4_K_M.gguf"},
		{files: "m-Q8_0.gguf m-Q4_K_M.gguf", want: "m-Q8_0.gguf"},
		{files: "m-F16.gguf mmproj-Q8_0.gguf", want: "m-F16.gguf"},
		{files: "m.gguf m-imatrix.gguf", want: "m.gguf"},
		{files: "m-UD-Q4_K_XL.gguf m-Q4_K_M.gguf", quant: "Q4_K_XL", want: "m-UD-Q4_K_XL.gguf"},
		{files: "m-BF16.gguf m-F16.gguf", quant: "F16", want: "m-F16.gguf"},
		{files: "m-Q4_0.gguf m-Q4_0-00001-of-00002.gguf m-Q4_0-00002-of-00002.gguf", want: "m-Q4_0.gguf"},
		{files: "m-00002-of-00002.gguf m-00001-of-00002.gguf", want: "m-00001-of-00002.gguf m-00002-of-00002.gguf"},
		{files: "m-Q4_0.gguf model.safetensors config.json", want: "m-Q4_0.gguf"},
		{files: "m-Q4_0.gguf model.safetensors config.json x.py", quant: "Q8_0", want: "config.json model.safetensors"},
		{files: "consolidated.safetensors model-1.safetensors model-2.safetensors", want: "model-1.safetensors model-2.safetensors"},
		{files: "m-00001-of-00003.gguf m-00003-of-00003.gguf", err: "one of 3 parts, and 2 exist"},
		{files: "a-Q4_0.gguf b-Q4_0.gguf", err: "several GGUF files fit: a-Q4_0.gguf, b-Q4_0.gguf"},
		{files: "m-Q4_0.gguf m-Q6_K.gguf", quant: "Q8_0", err: "use one of Q4_0, Q6_K"},
		{files: "config.json model.safetensors", size: large, err: "config.json has more than 64 MiB"},
		{files: "pytorch_model.bin config.json", err: "PyTorch files are never read"},
		{files: "../m.gguf /m.gguf ./m.gguf a\\m.gguf \x1b[2J.gguf", err: "neither"},
		{files: "m.gguf", size: -1, err: "neither"},
	} {
		var files []file
		for path := range strings.FieldsSeq(c.files) {
			files = append(files, file{path: path, size: c.size})
		}
		s, err := selectFiles(reference{repo: repo, quant: c.quant}, files)
		if c.err != "" {
			require.ErrorContains(t, err, c.err)
			continue
		}
		require.NoError(t, err)
		var paths []string
		for _, f := range slices.Concat(s.gguf, s.metadata, s.weights) {
			paths = append(paths, f.path)
		}
		require.Equal(t, c.want, strings.Join(paths, " "))
	}
}
