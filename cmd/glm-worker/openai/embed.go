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

// lookahead is how many tokens must follow a token before the rest of a text cannot change it.
const lookahead = 128

// tokens returns the first tokens of a text, at most limit with the prefix and the suffix, and
// whether the text has more. One token of the text always stays. Only as much of a long text is
// tokenized as is needed, because the time of some tokenizers grows with the square of the length.
func (d Documents) tokens(text string, limit int) (tokens []int32, cut bool) {
	room := max(1, limit-len(d.Prefix)-len(d.Suffix))
	for size := 8 * (room + lookahead); ; size *= 2 {
		tokens = d.Tokenize(text[:min(size, len(text))])
		if size >= len(text) || len(tokens) > room+lookahead {
			return slices.Concat(d.Prefix, tokens[:min(len(tokens), room)], d.Suffix), len(tokens) > room
		}
	}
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
	limit := m.Engine.Context()
	if q.Truncate != nil && *q.Truncate > 0 {
		limit = min(limit, *q.Truncate)
	}
	inputs, total := make([][]int32, len(q.Input)), 0
	for i, text := range q.Input {
		var cut bool
		switch inputs[i], cut = m.Documents.tokens(text, limit); {
		case text == "" || len(inputs[i]) == 0:
			return invalid("input", "input %d is empty", i)
		case cut && q.Truncate == nil:
			return refused(http.StatusBadRequest, "invalid_request_error", "context_length_exceeded", "input",
				"This model's maximum context length is %d tokens. However, input %d has more. "+
					"Split the text, or set truncate_prompt_tokens to -1 to embed only its beginning.", limit, i)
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
