package llama

// #include <stdlib.h>
// #include "abi.h"
//
// // control is shared between a running computation and other threads.
// struct control { uint64_t operations; bool abort; };
//
// // llama.cpp calls this after each operation of the model, and stops if it returns true.
// static bool after_operation(struct control *c) {
//     __atomic_fetch_add(&c->operations, 1, __ATOMIC_RELAXED);
//     return __atomic_load_n(&c->abort, __ATOMIC_RELAXED);
// }
// static void *after_operation_address(void) { return after_operation; }
// static uint64_t operations_of(struct control *c) {
//     return __atomic_load_n(&c->operations, __ATOMIC_RELAXED);
// }
// static void request_abort(struct control *c) {
//     __atomic_store_n(&c->abort, true, __ATOMIC_RELAXED);
// }
import "C"

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"unsafe"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/kernels"
)

// SlotsMax is the most sequences that llama.cpp decodes together.
const SlotsMax = 256

// microBatchMax is the most tokens that llama.cpp computes at once. It sizes the compute buffer.
const microBatchMax = 512

// With one cache for all slots, a computation has a mask with 6 bytes for each of its tokens and
// each cell of the cache. maskMax limits their product, down to sharedBatchMin tokens.
const (
	maskMax        = 8 << 20
	sharedBatchMin = 64
)

// Shape is the size of a context.
type Shape struct {
	Slots   int // sequences decoded together, at most SlotsMax
	Tokens  int // room of each, in tokens
	Batch   int // tokens in one call of Decode
	Threads int // until SetThreads changes it; see package cores
}

// Context holds the memory of running sequences. It belongs to the goroutine that decodes.
type Context struct {
	model    *Model
	shape    Shape
	ctx      *C.struct_llama_context // nil for an embedding model
	embedder embedder                // for a chat model it is made when the first embedding is asked for
	control  *C.struct_control
	batch    C.struct_llama_batch
	width    int // values of an embedding
	rows     columns
	shares   bool // All slots use one cache, and can share its cells.
}

// columns are the batch's C arrays, seen from Go.
type columns struct {
	token, pos, seqs []int32
	seq              []*int32
	logits           []int8
}

var _ engine.Backend = (*Context)(nil)

// NewContext reserves memory for all slots at once, so that it fails here and not under load. An
// embedding model needs no slots.
func (m *Model) NewContext(shape Shape) (*Context, error) {
	if shape.Slots < 1 || shape.Slots > SlotsMax || shape.Tokens < 1 || shape.Batch < 1 || shape.Threads < 1 ||
		shape.Slots*shape.Tokens > math.MaxInt32 {
		return nil, fmt.Errorf("llama.context: impossible shape %+v: slots are 1..%d, the rest at least 1", shape, SlotsMax)
	}
	shape.Batch = min(shape.Batch, shape.Slots*shape.Tokens) // llama.cpp lowers it to that, and aborts on a larger one
	c := &Context{model: m, shape: shape, width: int(C.llama_model_n_embd(m.model))}
	c.control = (*C.struct_control)(C.calloc(1, C.sizeof_struct_control))
	if trained := m.ContextTrained(); shape.Tokens > trained {
		slog.Warn("the context is longer than the model was trained for; long prompts get wrong answers",
			"ctx", shape.Tokens, "trained", trained)
	}
	var err error
	if m.embedding {
		err = c.openEmbedder()
	} else {
		cells := shape.Slots * shape.Tokens
		p := c.params(shape.Slots, cells, shape.Batch)
		if c.shares = m.canShareCache() && max(shape.Slots, sharedBatchMin) <= maskMax/cells; c.shares {
			p.kv_unified, p.n_ubatch = true, min(p.n_ubatch, C.uint32_t(maskMax/cells))
		}
		c.ctx, err = m.open(p)
	}
	if err != nil {
		C.free(unsafe.Pointer(c.control))
		return nil, err
	}
	n := max(shape.Batch, c.embedder.rows)
	c.batch = C.llama_batch_init(C.int32_t(n), 0, 1)
	c.rows = columns{
		token:  unsafe.Slice((*int32)(unsafe.Pointer(c.batch.token)), n),
		pos:    unsafe.Slice((*int32)(unsafe.Pointer(c.batch.pos)), n),
		seqs:   unsafe.Slice((*int32)(unsafe.Pointer(c.batch.n_seq_id)), n),
		seq:    unsafe.Slice((**int32)(unsafe.Pointer(c.batch.seq_id)), n),
		logits: unsafe.Slice((*int8)(unsafe.Pointer(c.batch.logits)), n),
	}
	return c, nil
}

// canShareCache reports whether one cache can serve all slots. llama.cpp then computes any batch in
// one pass over the weights. Otherwise it needs a pass for each group of equally long parts.
func (m *Model) canShareCache() bool {
	scaling := m.Meta("general.architecture") + ".rope.scaling."
	switch {
	case kernels.Name() == "": // The attention of ggml is slow with many hidden cells.
	case bool(C.llama_model_is_recurrent(m.model) || C.llama_model_is_hybrid(m.model)): // A state has no prefixes.
	case C.llama_model_n_swa(m.model) > 0: // Other slots would overwrite the cells before a sliding window.
	case m.Meta(scaling+"original_context_length") != "" && m.Meta(scaling+"type") != "yarn":
		// LongRoPE chooses its factors by the size of the cache.
	default:
		return true
	}
	return false
}

// params describes a context of llama.cpp with room for this many tokens in all sequences together.
func (c *Context) params(sequences, tokens, batch int) C.struct_llama_context_params {
	p := C.llama_context_default_params()
	p.n_ctx = C.uint32_t(tokens)
	p.n_batch = C.uint32_t(batch)
	p.n_ubatch = C.uint32_t(min(batch, microBatchMax))
	p.n_seq_max = C.uint32_t(sequences)
	// Where layers with a cache and layers with a state are mixed, separate caches would each get
	// the room of all.
	p.kv_unified = C.llama_model_is_hybrid(c.model.model)
	p.swa_full = true // else layers with a sliding window forget what Drop goes back to
	p.no_perf = true
	p.abort_callback, p.abort_callback_data = C.after_operation_address(), unsafe.Pointer(c.control)
	return p
}

func (m *Model) open(p C.struct_llama_context_params) (*C.struct_llama_context, error) {
	ctx := C.llama_init_from_model(m.model, p)
	if ctx == nil {
		return nil, fmt.Errorf("llama.context: %s; ask for fewer slots or a shorter context", reason())
	}
	return ctx, nil
}

// BatchMax is how many tokens one Decode takes: what was asked for, or less where all slots hold less.
func (c *Context) BatchMax() int { return c.shape.Batch }

// Close frees the context. Nothing may be decoding.
func (c *Context) Close() {
	if c.control == nil {
		return
	}
	C.llama_batch_free(c.batch)
	C.llama_free(c.ctx) // accepts a null pointer
	C.llama_free(c.embedder.ctx)
	C.free(unsafe.Pointer(c.control))
	c.ctx, c.embedder.ctx, c.control = nil, nil, nil
}

// SetThreads implements engine.Backend.
func (c *Context) SetThreads(n int) { c.shape.Threads = n }

// Operations implements engine.Backend.
func (c *Context) Operations() uint64 { return uint64(C.operations_of(c.control)) }

// Abort implements engine.Backend.
func (c *Context) Abort() { C.request_abort(c.control) }

// Decode runs one batch. engine.ErrNoRoom means that nothing of it was kept.
func (c *Context) Decode(batch []engine.Token) error {
	if c.ctx == nil {
		return errors.New("llama.decode: an embedding model writes no text")
	}
	if len(batch) == 0 || len(batch) > c.shape.Batch {
		return fmt.Errorf("llama.decode: %d tokens, 1 to %d fit", len(batch), c.shape.Batch)
	}
	return c.decode(c.ctx, batch)
}

func (c *Context) decode(ctx *C.struct_llama_context, batch []engine.Token) error {
	c.fill(batch)
	C.llama_set_n_threads(ctx, C.int32_t(c.shape.Threads), C.int32_t(c.shape.Threads))
	return verdict(C.llama_decode(ctx, c.batch))
}

func (c *Context) fill(batch []engine.Token) {
	for i, t := range batch {
		c.rows.token[i], c.rows.pos[i], c.rows.seqs[i], *c.rows.seq[i] = t.ID, t.Pos, 1, t.Slot
		c.rows.logits[i] = 0
		if t.Logits {
			c.rows.logits[i] = 1
		}
	}
	c.batch.n_tokens = C.int32_t(len(batch))
}

func verdict(code C.int32_t) error {
	switch code {
	case 0:
		return nil
	case 1:
		return engine.ErrNoRoom
	}
	return fmt.Errorf("llama.decode: code %d: %s", code, reason())
}

// Logits are the scores of the next token after the batch's token i. They are llama.cpp's memory, valid and writable
// until the next Decode.
func (c *Context) Logits(i int) []float32 {
	p := C.llama_get_logits_ith(c.ctx, C.int32_t(i))
	if p == nil {
		return nil
	}
	return unsafe.Slice((*float32)(unsafe.Pointer(p)), c.model.size)
}

// Drop forgets what a slot holds from a position on, and returns how many positions it still holds. That is none for a
// recurrent model, whose state is one for all positions.
func (c *Context) Drop(slot, from int) (kept int) {
	memory := C.llama_get_memory(c.ctx)
	if !C.llama_memory_seq_rm(memory, C.int32_t(slot), C.int32_t(from), -1) {
		C.llama_memory_seq_rm(memory, C.int32_t(slot), 0, -1)
		return 0
	}
	return from
}

// Shares implements engine.Backend.
func (c *Context) Shares() bool { return c.shares }

// Share implements engine.Backend. It copies nothing: the cells then belong to both slots.
func (c *Context) Share(from, to, n int) {
	c.Drop(to, 0)
	C.llama_memory_seq_cp(C.llama_get_memory(c.ctx), C.int32_t(from), C.int32_t(to), 0, C.int32_t(n))
}
