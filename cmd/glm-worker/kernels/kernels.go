package kernels

// #cgo CFLAGS: -O3
// #cgo linux,amd64 LDFLAGS: -Wl,--wrap=ggml_cpu_extra_compute_forward
// const char *kernels_name(void);
import "C"

import _ "github.com/ollama/ollama/ml/backend/ggml/ggml/src" // The kernels call its threads.

// Name returns the instruction set of the kernels, or "" if this processor has none of them.
func Name() string { return C.GoString(C.kernels_name()) }
