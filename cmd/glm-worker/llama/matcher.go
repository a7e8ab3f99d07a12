package llama

// #include <stdlib.h>
// #include "abi.h"
import "C"

import (
	"errors"
	"strings"
	"unsafe"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
)

// Matcher follows one answer through a grammar. One owner at a time; Close frees it.
type Matcher struct {
	sampler *C.struct_llama_sampler
	array   *C.llama_token_data_array // in C memory: cgo forbids C to keep Go pointers in structs
	room    int                       // of array
}

// NewGrammar parses a GBNF grammar whose start is the rule "root".
func (m *Model) NewGrammar(gbnf string) (engine.Matcher, error) {
	if strings.TrimSpace(gbnf) == "" || strings.ContainsRune(gbnf, 0) {
		return nil, errors.New("llama.grammar: empty, or with a zero byte")
	}
	text, root := C.CString(gbnf), C.CString("root")
	defer C.free(unsafe.Pointer(text))
	defer C.free(unsafe.Pointer(root))
	sampler := C.llama_sampler_init_grammar(m.vocab, text, root)
	if sampler == nil {
		return nil, errors.New("llama.grammar: the grammar does not parse or is left recursive")
	}
	return &Matcher{sampler: sampler}, nil
}

// Clone implements engine.Matcher.
func (g *Matcher) Clone() engine.Matcher { return &Matcher{sampler: C.llama_sampler_clone(g.sampler)} }

// judge returns n candidates. Those that the grammar refuses have the score minus infinity.
func (g *Matcher) judge(n int, token func(i int) int32) []C.llama_token_data {
	if g.array == nil {
		g.array = (*C.llama_token_data_array)(C.calloc(1, C.sizeof_llama_token_data_array))
	}
	if n > g.room {
		C.free(unsafe.Pointer(g.array.data))
		g.array.data, g.room = (*C.llama_token_data)(C.malloc(C.size_t(n)*C.sizeof_llama_token_data)), n
	}
	g.array.size, g.array.selected, g.array.sorted = C.size_t(n), -1, false
	data := unsafe.Slice(g.array.data, n)
	for i := range data {
		data[i] = C.llama_token_data{id: C.int32_t(token(i))}
	}
	C.llama_sampler_apply(g.sampler, g.array)
	return data
}

// Allows says whether the answer may go on with this token. For an end token: whether it may end here.
func (g *Matcher) Allows(token int32) bool {
	return g.judge(1, func(int) int32 { return token })[0].logit == 0
}

// Allowed implements engine.Matcher.
func (g *Matcher) Allowed(tokens []int32) (allowed []int32) {
	for _, c := range g.judge(len(tokens), func(i int) int32 { return tokens[i] }) {
		if c.logit == 0 {
			allowed = append(allowed, int32(c.id))
		}
	}
	return allowed
}

// Mask puts every score whose token is not allowed to minus infinity. It walks the whole vocabulary, so callers try
// Allows on their choice first.
func (g *Matcher) Mask(logits []float32) {
	for i, c := range g.judge(len(logits), func(i int) int32 { return int32(i) }) {
		logits[i] += float32(c.logit)
	}
}

// Accept moves on by a token that Allows said yes to. Any other makes llama.cpp abort.
func (g *Matcher) Accept(token int32) { C.llama_sampler_accept(g.sampler, C.int32_t(token)) }

// Close frees the matcher.
func (g *Matcher) Close() {
	if g.sampler == nil {
		return
	}
	C.llama_sampler_free(g.sampler)
	if g.array != nil {
		C.free(unsafe.Pointer(g.array.data))
		C.free(unsafe.Pointer(g.array))
	}
	g.sampler = nil
}

// TypeSize is how ggml stores a tensor type: values in a block, bytes of a block. For gguf's own table to be tested by.
func TypeSize(kind int) (values, bytes int64) {
	return int64(C.ggml_blck_size(C.int(kind))), int64(C.ggml_type_size(C.int(kind)))
}
