package enginetest

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strings"
)

// Answer is what every engine answers to a prompt, which is the text of the last user message.
func Answer(prompt string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(prompt))
	return fmt.Sprintf("the answer is %016x.", h.Sum64())
}

// Tokens is how many tokens a text has here: one for each four bytes of a word, and at least one, as with real tokenizers.
func Tokens(text string) (n int) {
	for word := range strings.FieldsSeq(text) {
		n += (len(word) + 3) / 4
	}
	return n
}

// Embedding is the vector of a text.
func Embedding(text string) []float64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	v, n := make([]float64, 4), h.Sum64()
	for i := range v {
		v[i] = float64(n>>(16*i)&0xffff)/0x8000 - 1
	}
	return v
}

// request is what of a body matters.
type request struct {
	Model    string `json:"model"`
	Messages []struct {
		Role    string          `json:"role"`
		Content json.RawMessage `json:"content"`
	} `json:"messages"`
	Max    int             `json:"max_tokens"`
	MaxNew int             `json:"max_completion_tokens"`
	Stream *bool           `json:"stream"`
	Input  json.RawMessage `json:"input"`   // of embeddings
	Text   string          `json:"content"` // of llama-server's /tokenize

	fields map[string]json.RawMessage
	prompt string
	tokens int // of all messages
	images int
}

// messageTokens is what a message costs beside its text.
const messageTokens = 4

func parse(body []byte) (q request, err error) {
	if err = json.Unmarshal(body, &q); err != nil {
		return q, err
	}
	if err = json.Unmarshal(body, &q.fields); err != nil {
		return q, err
	}
	q.Max = max(q.Max, q.MaxNew)
	for _, m := range q.Messages {
		text, images, err := content(m.Content)
		if err != nil {
			return q, err
		}
		q.tokens += Tokens(text) + messageTokens
		q.images += images
		if m.Role == "user" {
			q.prompt = text
		}
	}
	return q, nil
}

// content reads a message's content: a text, or parts of which some may be images.
func content(raw json.RawMessage) (text string, images int, err error) {
	if len(raw) == 0 || raw[0] != '[' {
		if len(raw) > 0 {
			err = json.Unmarshal(raw, &text)
		}
		return text, 0, err
	}
	var parts []struct{ Type, Text string }
	err = json.Unmarshal(raw, &parts)
	var all strings.Builder
	for _, p := range parts {
		all.WriteString(p.Text)
		if p.Type == "image_url" {
			images++
		}
	}
	return all.String(), images, err
}

// inputs are the texts of an embeddings request.
func (q *request) inputs() (texts []string, err error) {
	if len(q.Input) > 0 && q.Input[0] == '"' {
		texts = make([]string, 1)
		return texts, json.Unmarshal(q.Input, &texts[0])
	}
	return texts, json.Unmarshal(q.Input, &texts)
}
