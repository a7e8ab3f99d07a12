package taskservice

import (
	"encoding/json"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/task"
)

const excerptMax = 200 // characters

// excerpts returns the start of the last message of a task and of its answer.
func excerpts(r *task.Record) (prompt, answer string) {
	if s := r.Spec; s != nil {
		if prompt = s.Prompt; prompt == "" && len(s.Messages) > 0 {
			prompt = s.Messages[len(s.Messages)-1].Content
		} else if prompt == "" {
			prompt = requestText(s.Request)
		}
	}
	if r.State == task.Completed {
		answer = r.Text()
	}
	return excerpt(prompt), excerpt(answer)
}

// excerpt returns a copy, so that a page does not keep the whole text in memory.
func excerpt(text string) string {
	start := fmt.Sprintf("%.*s", excerptMax, text)
	if len(start) < len(text) {
		return start + "…"
	}
	return start
}

// requestText returns the last message, the prompt or the input of a request to OpenAI's API.
func requestText(request json.RawMessage) string {
	var body struct {
		Messages      []any
		Prompt, Input any
	}
	_ = json.Unmarshal(request, &body) // Another form has no excerpt.
	return lastText([]any{body.Input, body.Prompt, body.Messages})
}

// lastText returns the last text in a list of texts, messages or parts of a message.
func lastText(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case map[string]any:
		return lastText([]any{v["text"], v["content"]})
	case []any:
		for i := len(v) - 1; i >= 0; i-- {
			if text := lastText(v[i]); text != "" {
				return text
			}
		}
	}
	return ""
}
