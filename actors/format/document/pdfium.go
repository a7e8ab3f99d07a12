package document

import (
	"context"
	"io"
	"runtime"
	"sync"

	"github.com/klippa-app/go-pdfium"
	"github.com/klippa-app/go-pdfium/webassembly"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const wasmPageBytes = 64 << 10

// The first PDF of a process starts the compilation of PDFium, which takes seconds. The code is
// kept until the process ends.
var (
	compileOnce sync.Once
	compiled    = make(chan struct{}) // is closed when pdfiumPool and errCompile are set
	pdfiumPool  pdfium.Pool
	errCompile  error
)

func compilePDFium() {
	defer close(compiled)
	pdfiumPool, errCompile = webassembly.Init(webassembly.Config{
		Context:  experimental.WithCompilationWorkers(context.Background(), runtime.GOMAXPROCS(0)),
		MaxTotal: readersMax,
		FSConfig: wazero.NewFSConfig(), // Without this, the module could read all files.
		Stdout:   io.Discard,
		Stderr:   io.Discard,
		RuntimeConfig: wazero.NewRuntimeConfig().
			WithCoreFeatures(api.CoreFeaturesV2 | experimental.CoreFeaturesExceptionHandling).
			WithMemoryLimitPages(pdfMemoryMax / wasmPageBytes).
			WithCloseOnContextDone(true), // This also lets the garbage collector interrupt a long loop.
	})
}

// newPDFium returns a new instance, which is stopped when ctx ends. The caller must call stop.
func newPDFium(ctx context.Context) (instance pdfium.Pdfium, stop func(), err error) {
	compileOnce.Do(func() { go compilePDFium() })
	select {
	case <-compiled:
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
	if err = errCompile; err == nil {
		instance, err = pdfiumPool.GetInstanceWithContext(ctx)
	}
	if err != nil {
		return nil, nil, fault.New(fault.Unavailable, op, "", "the reader of PDF files cannot be started: %w", err).
			WithRemedy("check the free memory, and that the system allows executable memory")
	}
	kill := sync.OnceFunc(func() { _ = instance.Kill() }) // It only releases memory.
	forget := context.AfterFunc(ctx, kill)
	return instance, func() { forget(); kill() }, nil
}
