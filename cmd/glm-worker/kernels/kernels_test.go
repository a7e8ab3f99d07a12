//go:build linux && amd64

package kernels

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	require.NoError(t, err, "%s %v\n%s", name, args, out)
	return strings.TrimSpace(string(out))
}

// Each kernel that the processor can run gives the results of plain loops, and ggml.h describes the
// structures of the ggml that go.mod names.
func TestKernelsAndLayout(t *testing.T) {
	t.Logf("the fastest kernels are %q", Name())
	ggml := output(t, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/ollama/ollama") + "/ml/backend/ggml/ggml"
	check := func(flags ...string) string {
		exe := filepath.Join(t.TempDir(), "check")
		output(t, "cc", append(flags, "-I"+ggml+"/include", "-I"+ggml+"/src", "-I"+ggml+"/src/ggml-cpu", "-ffunction-sections",
			"-fdata-sections", "-Wl,--gc-sections", "-o", exe, "testdata/check.c", "-lm", "-pthread")...)
		return output(t, exe)
	}
	require.Equal(t, check("-DREAL_HEADERS"), check(ggml+"/src/ggml-quants.c"))
}
