package openai

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"net/http"
	"slices"
)

// Documents turns the inputs of embedding requests into tokens.
type Documents struct {
	Tokenize       func(text string) []int32
	Prefix, Suffix []int32 // the model expects them around each text, such as [CLS] and [SEP]
}

// tokens returns the tokens of a text. If limit is positive, the end of the text is cut so that
// there are at most that many, but one token of the text always stays.
func (d Documents) tokens(text string, limit int) []int32 {
	tokens := d.Tokenize(text)
	if limit > 0 {
		tokens = tokens[:min(len(tokens), max(1, limit-len(d.Prefix)-len(d.Suffix)))]
	}
	return slices.Concat(d.Prefix, tokens, d.Suffix)
}

// embeddings answers with one vector of length 1 for each text.
func (s *Server) embeddings(m *Model, w http.ResponseWriter, r *http.Request) error {
	var q embeddingRequest
	if err := s.read(w, r, &q); err != nil {
		return err
	}
	if err := errors.Join(m.serves(q.Model), q.check()); err != nil {
		return err
	}
	context, limit := m.Engine.Context(), 0
	if q.Truncate != nil {
		if limit = min(*q.Truncate, context); limit < 0 {
			limit = context
		}
	}
	inputs, total := make([][]int32, len(q.Input)), 0
	for i, text := range q.Input {
		inputs[i] = m.Documents.tokens(text, limit)
		switch n := len(inputs[i]); {
		case text == "" || n == 0:
			return invalid("input", "input %d is empty", i)
		case n > context:
			return refused(http.StatusBadRequest, "invalid_request_error", "context_length_exceeded", "input",
				"This model's maximum context length is %d tokens. However, input %d has %d tokens. "+
					"Split the text, or set truncate_prompt_tokens to -1 to embed only its beginning.", context, i, n)
		}
		total += len(inputs[i])
	}
	vectors, err := m.Engine.Embed(r.Context(), inputs)
	if err != nil {
		return err
	}
	data := make([]any, len(vectors))
	for i, vector := range vectors {
		data[i] = map[string]any{"object": "embedding", "index": i, "embedding": encoded(vector, q.EncodingFormat)}
	}
	writeJSON(w, http.StatusOK, map[string]any{"object": "list", "model": m.Name, "data": data,
		"usage": map[string]any{"prompt_tokens": total, "total_tokens": total}})
	return nil
}

// encoded is the vector as OpenAI's clients want it: many ask for base64 of little-endian floats without telling.
func encoded(vector []float32, format string) any {
	if format != "base64" {
		return vector
	}
	b := make([]byte, 0, 4*len(vector))
	for _, x := range vector {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return base64.StdEncoding.EncodeToString(b)
}
