package process

import (
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// An engine's process gets only those environment variables of the node that engines read. The others may be secrets: keys of the node, passwords of sinks,
// keys of other engines. A name that ends in * stands for all that begin so.
var engineEnv = []string{
	// The system: programs, folders, language, certificates, proxies.
	"PATH", "HOME", "USER", "LOGNAME", "SHELL", "PWD", "HOSTNAME", "TERM", "TZ", "TMPDIR", "TMP", "TEMP", "LANG", "LANGUAGE", "LC_*", "XDG_*", "LD_*", "MALLOC_*", "GLIBC_TUNABLES",
	"SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE",
	"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "ALL_PROXY", "http_proxy", "https_proxy", "no_proxy", "all_proxy", "NO_COLOR", "FORCE_COLOR",
	// Languages, and the compilers that make kernels at run time.
	"PYTHON*", "VIRTUAL_ENV", "CONDA_PREFIX", "CONDA_DEFAULT_ENV", "GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK", "GOCOVERDIR",
	"CC", "CXX", "CPATH", "C_INCLUDE_PATH", "CPLUS_INCLUDE_PATH", "LIBRARY_PATH", "MAX_JOBS", "NVCC_*",
	// Accelerators.
	"CUDA*", "NVIDIA_*", "NCCL_*", "CUBLAS_*", "CUDNN_*", "HIP*", "ROCR_*", "ROCM_*", "ROCBLAS_*", "HSA_*", "AMD_*", "MIOPEN_*", "RCCL_*", "GPU_*", "VK_*", "ZE_*", "ZES_*", "SYCL_*", "ONEAPI_*", "ONEDNN_*",
	"CCL_*", "ASCEND_*", "HCCL_*", "HABANA_*", "PT_HPU_*", "NEURON_*", "TPU_*", "XLA_*", "PJRT_*", "MUSA_*",
	// Threads, and processes that work together.
	"OMP_*", "GOMP_*", "KMP_*", "MKL_*", "OPENBLAS_*", "NUMEXPR_*", "GLOO_*", "UCX_*", "FI_*", "OMPI_*", "RAY_*", "MASTER_ADDR", "MASTER_PORT", "RANK", "LOCAL_RANK", "WORLD_SIZE",
	// Libraries that load and run models.
	"HF_*", "HUGGINGFACE_*", "HUGGING_FACE_*", "TRANSFORMERS_*", "TOKENIZERS_*", "SAFETENSORS_*", "MODELSCOPE_*", "TORCH*", "PYTORCH_*", "TRITON_*", "FLASHINFER_*", "XFORMERS_*", "DG_*", "TIKTOKEN_*",
	// Servers.
	"VLLM_*", "SGLANG_*", "SGL_*", "LLAMA_*", "GGML_*", "OLLAMA_*", "LMCACHE_*", "MOONCAKE_*", "TRTLLM_*", "TLLM_*", "DO_NOT_TRACK",
}

// ownEnv begins the names of the node's own settings, which no engine gets.
const ownEnv = "AUTOGLM_"

var envForm = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*\*?$`)

// CheckEnvName refuses what names no variables that an engine may be given.
func CheckEnvName(name string) error {
	if !envForm.MatchString(name) {
		return fault.New(fault.Invalid, "process.env", name, "is not a valid name of an environment variable").WithRemedy("use a name, or a prefix followed by *, like AWS_*")
	}
	if strings.HasPrefix(name, ownEnv) {
		return fault.New(fault.Invalid, "process.env", name, "is a setting of the node, which may be secret").WithRemedy("use a variable with another name for the engine")
	}
	return nil
}

// childEnv returns what of an environment an engine gets: what engines read, and what more names.
func childEnv(all, more []string) []string {
	names := slices.Concat(engineEnv, more)
	return slices.DeleteFunc(slices.Clone(all), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return strings.HasPrefix(name, ownEnv) || !slices.ContainsFunc(names, func(n string) bool {
			start, several := strings.CutSuffix(n, "*")
			return name == n || several && strings.HasPrefix(name, start)
		})
	})
}
