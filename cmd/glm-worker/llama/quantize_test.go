package llama

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuantizeDeclarationsAreTheRealOnes(t *testing.T) {
	dir := output(t, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/ollama/ollama")
	layout := func(flags ...string) string {
		exe := filepath.Join(t.TempDir(), "layout")
		output(t, "cc", append(flags, "-o", exe, "testdata/quantize.c")...)
		return output(t, exe)
	}
	require.Equal(t, layout("-DREAL", "-I"+dir+"/llama/llama.cpp/include", "-I"+dir+"/ml/backend/ggml/ggml/include"), layout("-I."))

	header, err := os.ReadFile(dir + "/llama/llama.cpp/include/llama.h")
	require.NoError(t, err)
	for name, number := range Quantizations {
		require.Regexp(t, fmt.Sprintf(`LLAMA_FTYPE_MOSTLY_%s += %d,`, name, number), string(header))
	}
}
