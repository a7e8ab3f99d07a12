package llama

// #include "abi.h"
import "C"

import (
	"errors"
	"fmt"
	"math"
	"unsafe"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
)

const (
	// textsMax is the most texts in one batch.
	textsMax = 64
	// meanRowsMax is the most tokens in one batch of a decoder whose states are averaged. llama.cpp
	// also stores the scores of the whole vocabulary for each of them.
	meanRowsMax = 64
)

var errNoEmbedding = errors.New("llama.embed: the model returned no usable vector: its file may be damaged")

// embedder is a context of llama.cpp that computes vectors.
type embedder struct {
	ctx    *C.struct_llama_context
	texts  int // in one group, at most
	tokens int // in one group, at most
	rows   int // tokens in one call of llama_decode; an encoder takes a whole group
}

// openEmbedder makes the context for vectors. All texts of a group share the room of one slot.
func (c *Context) openEmbedder() error {
	m := c.model
	e := embedder{texts: textsMax, tokens: c.shape.Tokens, rows: min(c.shape.Batch, c.shape.Tokens)}
	pooling := C.int(C.LLAMA_POOLING_TYPE_NONE) // pooled in Go, so that a text may take several calls
	switch {
	case m.encoder:
		e.rows, pooling = e.tokens, m.pooling
	case m.pooling == C.LLAMA_POOLING_TYPE_MEAN:
		e.rows = min(e.rows, meanRowsMax)
	}
	if C.llama_model_is_recurrent(m.model) || C.llama_model_is_hybrid(m.model) {
		e.texts = 1 // each further text would need a state of its own
	}
	e.texts = min(e.texts, e.rows)
	p := c.params(e.texts, e.tokens, e.rows)
	p.n_ubatch, p.kv_unified, p.embeddings, p.pooling_type = p.n_batch, true, true, pooling
	if !m.encoder {
		p.n_ubatch = min(p.n_ubatch, microBatchMax)
	}
	var err error
	if e.ctx, err = m.open(p); err == nil {
		c.embedder = e
	}
	return err
}

// Embed returns the vector of each text, with the model's pooling and at length 1.
func (c *Context) Embed(texts [][]int32) ([][]float32, error) {
	if c.embedder.ctx == nil {
		if err := c.openEmbedder(); err != nil {
			return nil, err
		}
	}
	e := &c.embedder
	vectors := make([][]float32, 0, len(texts))
	for len(texts) > 0 {
		n, tokens := 0, 0
		for n < min(len(texts), e.texts) && len(texts[n]) > 0 && tokens+len(texts[n]) <= e.tokens {
			tokens += len(texts[n])
			n++
		}
		if n == 0 {
			return nil, fmt.Errorf("llama.embed: %d tokens, 1 to %d fit", len(texts[0]), e.tokens)
		}
		sums, err := c.pool(texts[:n])
		if err != nil {
			return nil, err
		}
		for _, sum := range sums {
			vector, ok := unit(sum)
			if !ok {
				return nil, errNoEmbedding
			}
			vectors = append(vectors, vector)
		}
		texts = texts[n:]
	}
	return vectors, nil
}

// pool computes a group of texts and returns for each the sum of the states that its pooling uses.
func (c *Context) pool(texts [][]int32) ([][]float64, error) {
	e, m := &c.embedder, c.model
	defer C.llama_memory_clear(C.llama_get_memory(e.ctx), false) // accepts an encoder's missing cache
	var rows []engine.Token
	sums := make([][]float64, len(texts))
	for slot, text := range texts {
		sums[slot] = make([]float64, c.width)
		for i, id := range text {
			pooled := m.encoder || m.pooling == C.LLAMA_POOLING_TYPE_MEAN ||
				m.pooling == C.LLAMA_POOLING_TYPE_CLS && i == 0 || m.pooling == C.LLAMA_POOLING_TYPE_LAST && i == len(text)-1
			rows = append(rows, engine.Token{ID: id, Pos: int32(i), Slot: int32(slot), Logits: pooled})
		}
	}
	for ; len(rows) > 0; rows = rows[min(e.rows, len(rows)):] {
		batch := rows[:min(e.rows, len(rows))]
		if err := c.decode(e.ctx, batch); err != nil {
			return nil, err
		}
		for i, row := range batch {
			var state *C.float
			switch {
			case m.encoder && row.Pos == 0: // llama.cpp has pooled the text, and applied any layers after that
				state = C.llama_get_embeddings_seq(e.ctx, C.int32_t(row.Slot))
			case !m.encoder && row.Logits:
				state = C.llama_get_embeddings_ith(e.ctx, C.int32_t(i))
			default:
				continue
			}
			if state == nil {
				return nil, errNoEmbedding
			}
			for k, x := range unsafe.Slice((*float32)(unsafe.Pointer(state)), c.width) {
				sums[row.Slot][k] += float64(x)
			}
		}
	}
	return sums, nil
}

// unit scales a vector to length 1, which also turns a sum into the direction of the mean. It fails
// for values that are not finite.
func unit(v []float64) ([]float32, bool) {
	var square float64
	for _, x := range v {
		square += x * x
	}
	out := make([]float32, len(v))
	if square > 0 {
		for i, x := range v {
			out[i] = float32(x / math.Sqrt(square))
		}
	}
	return out, !math.IsNaN(square) && !math.IsInf(square, 0)
}
