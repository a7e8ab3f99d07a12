package llama

// #include <stdlib.h>
// #include "abi.h"
import "C"

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	// Compiled in for their C and C++; their Go parts are not used.
	_ "github.com/ollama/ollama/llama/llama.cpp/src"
	_ "github.com/ollama/ollama/ml/backend/ggml/ggml/src"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/chat"
	_ "github.com/open-autoglm/autoglm/cmd/glm-worker/cpulevel" // before any C++ runs
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/wordpiece"
)

// Model is a loaded model file. Its methods may be called from any goroutine until Close.
type Model struct {
	model *C.struct_llama_model
	vocab *C.struct_llama_vocab
	size  int // tokens in the vocabulary
	eog   int32

	embedding bool                 // the model returns only vectors
	encoder   bool                 // the model reads a whole text at once; implies embedding
	pooling   C.int                // how the states of a text's tokens become one vector
	wordpiece *wordpiece.Tokenizer // of a BERT vocabulary; otherwise nil
}

// ErrUnsupported is in the error of Load for a valid model that this worker cannot run.
var ErrUnsupported = errors.New("the embedded engine cannot run this model")

// Load maps a model file into memory. Check the file with gguf.Check first: llama.cpp aborts on some broken ones.
func Load(path string) (*Model, error) {
	start()
	name := C.CString(path)
	defer C.free(unsafe.Pointer(name))
	params := C.llama_model_default_params()
	params.n_gpu_layers = 0 // this build has no GPU code
	// Repacked weights would be a second copy in each worker. The kernels read the mapped file.
	params.use_extra_bufts = false
	model := C.llama_model_load_from_file(name, params)
	if model == nil {
		return nil, fmt.Errorf("llama.load %s: %s", path, reason())
	}
	m := &Model{model: model, vocab: C.llama_model_get_vocab(model), eog: -1}
	if C.llama_vocab_type(m.vocab) == C.LLAMA_VOCAB_TYPE_NONE {
		m.Close()
		return nil, fmt.Errorf("llama.load %s: the file has no vocabulary: convert the model again, with its tokenizer", path)
	}
	m.size = int(C.llama_vocab_n_tokens(m.vocab))
	if err := m.readPooling(); err != nil {
		m.Close()
		return nil, fmt.Errorf("llama.load %s: %w", path, err)
	}
	if C.llama_vocab_type(m.vocab) == C.LLAMA_VOCAB_TYPE_WPM {
		m.wordpiece = m.newWordPiece()
	}
	for id := range int32(m.size) {
		if C.llama_vocab_is_eog(m.vocab, C.int32_t(id)) {
			m.eog = id
			break
		}
	}
	if m.eog < 0 && !m.embedding {
		m.Close()
		return nil, fmt.Errorf("llama.load %s: the vocabulary has no end token, so no answer would end: convert the model again", path)
	}
	return m, nil
}

// readPooling finds out whether the model is one for embeddings. A decoder is one if its file names
// a pooling type. Without a pooling type, the vector of a text is the mean of its states.
func (m *Model) readPooling() error {
	architecture := m.Meta("general.architecture")
	pooling, _ := strconv.Atoi(m.Meta(architecture + ".pooling_type"))
	m.encoder = slices.Contains(encoders, architecture)
	m.embedding = m.encoder || pooling > C.LLAMA_POOLING_TYPE_NONE
	m.pooling = C.int(max(pooling, C.LLAMA_POOLING_TYPE_MEAN))
	if pooling > C.LLAMA_POOLING_TYPE_LAST {
		return fmt.Errorf("%w: its pooling type is %d, as in a reranker; use a chat model or an embedding model", ErrUnsupported, pooling)
	}
	return nil
}

func (m *Model) newWordPiece() *wordpiece.Tokenizer {
	tokens := make([]string, m.size)
	for id := range tokens {
		tokens[id] = C.GoString(C.llama_vocab_get_text(m.vocab, C.int32_t(id)))
	}
	// llama.cpp has no function that returns the unknown token, but it uses that token for a
	// character that no vocabulary has.
	var unknown int32
	if ids := m.tokenize("\U0002A6D6", false); len(ids) > 0 {
		unknown = ids[0]
	}
	return wordpiece.New(tokens, unknown)
}

// Embedding reports whether the model returns only vectors and writes no text.
func (m *Model) Embedding() bool { return m.embedding }

// Encoder reports whether the model reads a whole text at once. It cannot read more tokens than
// ContextTrained.
func (m *Model) Encoder() bool { return m.encoder }

// Affixes returns the special tokens that the model expects before and after a text.
func (m *Model) Affixes() (prefix, suffix []int32) {
	plain, whole := m.tokenize("a", false), m.tokenize("a", true)
	for i := 0; i+len(plain) <= len(whole); i++ {
		if slices.Equal(whole[i:i+len(plain)], plain) {
			return whole[:i], whole[i+len(plain):]
		}
	}
	return nil, nil
}

// Close frees the model, after its contexts and matchers.
func (m *Model) Close() {
	if m.model != nil {
		C.llama_model_free(m.model)
		m.model = nil
	}
}

// Meta reads one value of the file's metadata as text, or "".
func (m *Model) Meta(key string) string {
	name := C.CString(key)
	defer C.free(unsafe.Pointer(name))
	var buf [1024]byte
	n := C.llama_model_meta_val_str(m.model, name, (*C.char)(unsafe.Pointer(&buf[0])), C.size_t(len(buf)))
	return string(buf[:max(0, min(int(n), len(buf)-1))])
}

// Describe names architecture, size and quantization, for the log.
func (m *Model) Describe() string {
	var buf [256]byte
	n := C.llama_model_desc(m.model, (*C.char)(unsafe.Pointer(&buf[0])), C.size_t(len(buf)))
	return string(buf[:max(0, min(int(n), len(buf)-1))])
}

// Params counts the model's parameters.
func (m *Model) Params() uint64 { return uint64(C.llama_model_n_params(m.model)) }

// ContextTrained is the context length, in tokens, that the model was trained for.
func (m *Model) ContextTrained() int { return int(C.llama_model_n_ctx_train(m.model)) }

// Vocab copies the vocabulary to Go, so that the decode loop asks C++ for nothing but logits. extraEnds are texts of
// tokens that end an answer besides those the file marks: a role token opens someone else's turn.
func (m *Model) Vocab(extraEnds ...string) engine.Vocab {
	v := engine.Vocab{Pieces: make([]string, m.size), Kinds: make([]engine.Kind, m.size), End: m.eog, Tokenize: m.Tokenize}
	const special = C.LLAMA_TOKEN_ATTR_CONTROL | C.LLAMA_TOKEN_ATTR_UNUSED | C.LLAMA_TOKEN_ATTR_UNKNOWN
	for id := range int32(m.size) {
		switch {
		case bool(C.llama_vocab_is_eog(m.vocab, C.int32_t(id))):
			v.Kinds[id] = engine.Ends
		case C.llama_vocab_get_attr(m.vocab, C.int32_t(id))&special != 0:
			v.Kinds[id] = engine.Banned
		default:
			v.Pieces[id] = m.piece(id)
		}
	}
	for _, text := range extraEnds {
		if id, ok := m.Special(text); ok {
			v.Kinds[id], v.Pieces[id] = engine.Ends, ""
		}
	}
	return v
}

// Source is what the model's tokens say about conversations.
func (m *Model) Source() chat.Source {
	const marks = C.LLAMA_TOKEN_ATTR_CONTROL | C.LLAMA_TOKEN_ATTR_USER_DEFINED | C.LLAMA_TOKEN_ATTR_UNKNOWN
	s := chat.Source{Begin: m.mark(int32(C.llama_vocab_bos(m.vocab))), End: m.mark(int32(C.llama_vocab_eos(m.vocab))),
		AddsBegin: bool(C.llama_vocab_get_add_bos(m.vocab))}
	if !s.Begin.Control && !s.AddsBegin {
		s.Begin = chat.Mark{ID: -1} // the file names none, and llama.cpp takes a token of GPT-2
	}
	for id := range int32(m.size) {
		if C.llama_vocab_get_attr(m.vocab, C.int32_t(id))&marks != 0 {
			s.Marks = append(s.Marks, m.mark(id))
		}
	}
	return s
}

// mark describes a token; without text where there is none with this id.
func (m *Model) mark(id int32) chat.Mark {
	if id < 0 || int(id) >= m.size {
		return chat.Mark{ID: -1}
	}
	attr := C.llama_vocab_get_attr(m.vocab, C.int32_t(id))
	return chat.Mark{ID: id, Text: C.GoString(C.llama_vocab_get_text(m.vocab, C.int32_t(id))),
		Control:   attr&(C.LLAMA_TOKEN_ATTR_CONTROL|C.LLAMA_TOKEN_ATTR_UNKNOWN) != 0,
		StripLeft: attr&C.LLAMA_TOKEN_ATTR_LSTRIP != 0, StripRight: attr&C.LLAMA_TOKEN_ATTR_RSTRIP != 0}
}

// piece is the bytes that a token stands for; they need not be whole characters.
func (m *Model) piece(id int32) string {
	buf := make([]byte, 64)
	for {
		n := C.llama_token_to_piece(m.vocab, C.int32_t(id), (*C.char)(unsafe.Pointer(&buf[0])), C.int32_t(len(buf)), 0, false)
		if n >= 0 {
			return string(buf[:n])
		}
		buf = make([]byte, -n)
	}
}

// Special finds a token by its exact text in the vocabulary, as in "<|user|>".
func (m *Model) Special(text string) (int32, bool) {
	name := C.CString(text)
	defer C.free(unsafe.Pointer(name))
	var id [2]C.int32_t
	n := C.llama_tokenize(m.vocab, name, C.int32_t(len(text)), &id[0], 2, false, true)
	if n != 1 || C.GoString(C.llama_vocab_get_text(m.vocab, id[0])) != text {
		return 0, false
	}
	return int32(id[0]), true
}

// Tokenize splits text into tokens. No control token comes out of it, whatever the text spells.
func (m *Model) Tokenize(text string) []int32 {
	if m.wordpiece != nil {
		return m.wordpiece.Tokenize(text)
	}
	return m.tokenize(text, false)
}

// tokenize calls the tokenizer of llama.cpp, which adds the model's special tokens around the text
// if asked to.
func (m *Model) tokenize(text string, affixes bool) []int32 {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if text == "" || len(text) > math.MaxInt32/2 {
		return nil
	}
	c := C.CString(text)
	defer C.free(unsafe.Pointer(c))
	for size := len(text) + 4; ; { // enough, unless the tokenizer expands characters
		out := make([]int32, size)
		n := C.llama_tokenize(m.vocab, c, C.int32_t(len(text)), (*C.int32_t)(unsafe.Pointer(&out[0])),
			C.int32_t(size), C.bool(affixes), false)
		if n >= 0 || n == math.MinInt32 {
			return out[:max(0, int(n))]
		}
		size = int(-n)
	}
}
