package engine

import (
	"encoding/json"
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Scope returns a warning if a model was not made for a prompt and its response format, or "".
type Scope func(prompt string, format json.RawMessage) string

// warning applies the scope to the last user message of a request, or to the prompt of a
// completion.
func (s Scope) warning(r *Request) string {
	if s == nil || r.Endpoint == task.EndpointEmbeddings {
		return ""
	}
	prompt, format := "", r.Format
	for _, m := range r.Messages {
		if m.Role == "user" {
			prompt = m.Content
		}
	}
	var body struct {
		Messages []struct {
			Role    string
			Content task.Content
		}
		Prompt lenient[string]
		Format json.RawMessage `json:"response_format"`
	}
	if json.Unmarshal(r.Raw, &body) == nil {
		prompt, format = body.Prompt.V, body.Format
		for _, m := range slices.Backward(body.Messages) {
			if m.Role == "user" {
				return s(m.Content.Text, format)
			}
		}
	}
	return s(prompt, format)
}
