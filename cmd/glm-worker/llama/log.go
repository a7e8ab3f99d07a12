package llama

// #include "abi.h"
// extern void glmLog(int level, char *text, void *user);
// static void log_to_go(void) { llama_log_set((void (*)(int, const char *, void *))glmLog, 0); }
import "C"

import (
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

// The levels of llama.cpp's log that are worth passing on; below them it narrates every tensor.
const (
	levelWarn  = 3
	levelError = 4
)

// otherContext is part of llama.cpp's warnings that the context differs from the model's own. They
// count the room of all slots in a shared cache, so NewContext has its own warning.
const otherContext = " n_ctx_train ("

// lastError keeps the newest error line: llama.cpp returns only a null pointer and logs the reason.
var lastError atomic.Pointer[string]

//export glmLog
func glmLog(level C.int, text *C.char, _ unsafe.Pointer) {
	if level != levelWarn && level != levelError {
		return
	}
	line := strings.TrimSpace(C.GoString(text))
	if line == "" || strings.Contains(line, otherContext) {
		return
	}
	if level == levelError {
		if !strings.HasSuffix(line, ": failed to load model") { // that follows the line with the reason
			lastError.Store(&line)
		}
		slog.Error("llama.cpp", "text", line)
		return
	}
	slog.Warn("llama.cpp", "text", line)
}

// reason is what llama.cpp last complained about, to go into an error.
func reason() string {
	if line := lastError.Load(); line != nil {
		return *line
	}
	return "llama.cpp gave no reason"
}

// start prepares the library once, for whatever is called first.
var start = sync.OnceFunc(func() {
	// On abort ggml would fork a debugger to print a stack. A worker that dies must do so at once and alone.
	os.Setenv("GGML_NO_BACKTRACE", "1")
	C.log_to_go()
	C.llama_backend_init()
})
