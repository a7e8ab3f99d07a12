package document

import (
	"context"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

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

// codeCache is the folder that CacheCode has set.
var codeCache atomic.Pointer[string]

// CacheCode keeps the compiled PDFium in a folder, so that later processes start at once. Only the
// user may be able to write there. It has no effect after the first PDF.
func CacheCode(dir string) { codeCache.Store(&dir) }

func compilePDFium() {
	defer close(compiled)
	config := wazero.NewRuntimeConfig().
		WithCoreFeatures(api.CoreFeaturesV2 | experimental.CoreFeaturesExceptionHandling).
		WithMemoryLimitPages(pdfMemoryMax / wasmPageBytes).
		WithCloseOnContextDone(true) // This also lets the garbage collector interrupt a long loop.
	if dir := codeCache.Load(); dir != nil { // A cache that is damaged or cannot be written is not used.
		if cache, err := wazero.NewCompilationCacheWithDir(*dir); err == nil {
			if pdfiumPool, err = newPool(config.WithCompilationCache(cache)); err == nil {
				return
			}
		}
	}
	pdfiumPool, errCompile = newPool(config)
}

func newPool(config wazero.RuntimeConfig) (pdfium.Pool, error) {
	ctx := experimental.WithMemoryAllocator(context.Background(),
		experimental.MemoryAllocatorFunc(func(_, _ uint64) experimental.LinearMemory { return next.memory }))
	return webassembly.Init(webassembly.Config{
		Context:       experimental.WithCompilationWorkers(ctx, runtime.GOMAXPROCS(0)),
		MaxTotal:      -1,                   // Read limits the number of instances.
		FSConfig:      wazero.NewFSConfig(), // Without this, the module could read all files.
		Stdout:        io.Discard,
		Stderr:        io.Discard,
		RuntimeConfig: config,
	})
}

// newPDFium returns a new instance, which is stopped when ctx ends. The caller must call stop after
// its last use of the instance and of the images from it.
func newPDFium(ctx context.Context) (instance pdfium.Pdfium, stop func(), err error) {
	compileOnce.Do(func() { go compilePDFium() })
	select {
	case <-compiled:
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
	var memory mappedMemory
	if err = errCompile; err == nil {
		instance, memory, err = instantiate()
	}
	if err != nil {
		return nil, nil, fault.New(fault.Unavailable, op, "", "the reader of PDF files cannot be started: %w", err).
			WithRemedy("check the free memory, and that the system allows executable memory")
	}
	kill := sync.OnceFunc(func() { _ = instance.Kill() }) // Nothing can be done if it fails.
	forget := context.AfterFunc(ctx, kill)
	return instance, func() { forget(); kill(); memory.unmap() }, nil
}

// next passes the memory of an instance to the allocator, which the pool calls without arguments of
// ours. The pool creates instances only within GetInstanceWithContext.
var next struct {
	sync.Mutex
	memory mappedMemory
}

func instantiate() (pdfium.Pdfium, mappedMemory, error) {
	memory, err := syscall.Mmap(-1, 0, pdfMemoryMax, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil, nil, err
	}
	next.Lock()
	defer next.Unlock()
	next.memory = memory
	instance, err := pdfiumPool.GetInstanceWithContext(context.Background()) // It does not wait.
	if next.memory = nil; err != nil {
		mappedMemory(memory).unmap()
	}
	return instance, memory, err
}

// mappedMemory is the memory of an instance, outside of Go's heap. Only the pages that are used
// take space. A slice that is copied to grow would take four times the limit.
type mappedMemory []byte

// Reallocate implements experimental.LinearMemory.
func (m mappedMemory) Reallocate(size uint64) []byte { return m[:size] }

// Free implements experimental.LinearMemory. It does nothing, because a killed instance may still
// be running.
func (mappedMemory) Free() {}

func (m mappedMemory) unmap() { _ = syscall.Munmap(m) } // It fails only for invalid arguments.
