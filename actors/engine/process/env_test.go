package process

import (
	"bytes"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChildEnv(t *testing.T) {
	gets := []string{"PATH=/bin", "HOME=/root", "LC_ALL=C", "TMPDIR=/x", "LD_LIBRARY_PATH=/cuda", "CUDA_VISIBLE_DEVICES=0", "NVIDIA_VISIBLE_DEVICES=all", "ROCR_VISIBLE_DEVICES=1", "HSA_OVERRIDE_GFX_VERSION=10.3.0",
		"https_proxy=http://p", "HF_TOKEN=t", "HF_HOME=/hf", "VLLM_USE_V1=1", "SGLANG_PORT=1", "LLAMA_ARG_KV_UNIFIED=1", "GGML_CUDA_ENABLE_UNIFIED_MEMORY=1", "OLLAMA_MODELS=/m", "OMP_NUM_THREADS=4", "TORCHINDUCTOR_CACHE_DIR=/t", "EMPTY_IS_KEPT="}
	secret := []string{"AUTOGLM_ENCRYPTION_KEY=k", "AUTOGLM_MODEL_PATH=/m", "PGPASSWORD=p", "AWS_SECRET_ACCESS_KEY=s", "ENGINE_KEY=e", "OPENAI_API_KEY=o", "SINK_PASSWORD=x", "PATHS=x", "GITHUB_TOKEN=g", "=x", ""}
	require.Equal(t, gets, childEnv(append(gets[:len(gets):len(gets)], secret...), []string{"EMPTY_IS_KEPT", "AUTOGLM_*"}))
	require.Equal(t, []string{"AWS_SECRET_ACCESS_KEY=s"}, childEnv(secret, []string{"AWS_*", "A*x"}))
	for name, ok := range map[string]bool{"AWS_*": true, "X": true, "_x1": true, "": false, "*": false, "A B": false, "A=b": false, "1": false, "A*B": false, "AUTOGLM_KEY": false, "AUTOGLM_*": false} {
		require.Equal(t, ok, CheckEnvName(name) == nil, name)
	}
}

// TestTheDocsNameWhatEnginesGet: all of it, and nothing else.
func TestTheDocsNameWhatEnginesGet(t *testing.T) {
	docs, err := os.ReadFile("../../../docs/engines.md")
	require.NoError(t, err)
	_, section, there := strings.Cut(string(docs), "\n### The environment of an engine\n")
	require.True(t, there)
	section, _, _ = strings.Cut(section, "`model.pass_env`")
	var named []string
	for _, m := range regexp.MustCompile("`([A-Z_a-z]+\\*?)`").FindAllStringSubmatch(section, -1) {
		named = append(named, m[1])
	}
	require.ElementsMatch(t, slices.DeleteFunc(slices.Clone(engineEnv), func(n string) bool { return n == strings.ToLower(n) }), named)
}

// TestAWorkerGetsNoSecrets of the node, and its own variables.
func TestAWorkerGetsNoSecrets(t *testing.T) {
	t.Setenv("AUTOGLM_ENCRYPTION_KEY", "secret")
	t.Setenv("SINK_PASSWORD", "secret")
	t.Setenv("HF_HOME", "/hf")
	t.Setenv("MY_LICENSE", "l")
	var out bytes.Buffer
	runtime.LockOSThread() // the process ends with the thread that started it
	defer runtime.UnlockOSThread()
	p, err := startProcess(start{binary: "/usr/bin/env", env: []string{"OWN=1"}, pass: []string{"MY_*"}, out: &out})
	require.NoError(t, err)
	<-p.done
	require.NotContains(t, out.String(), "secret")
	for _, line := range []string{"HF_HOME=/hf\n", "MY_LICENSE=l\n", "OWN=1\n", "PATH="} {
		require.Contains(t, out.String(), line)
	}
}
