package bench

import (
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
)

// prompt is what an engine is asked, directly or by a task.
type prompt struct {
	Text      string `json:"prompt"`
	MaxTokens int    `json:"max_tokens,omitempty"`

	whole  bool   // the answer has MaxTokens, whatever the model would say: engines are compared by answers of one length
	system string // goes first; only of a whole one
}

// chat is an OpenAI request. ignore_eos is known to vLLM, SGLang, llama-server and glm-worker.
type chat struct {
	Model       string         `json:"model,omitempty"`
	Messages    []task.Message `json:"messages"`
	MaxTokens   int            `json:"max_tokens"`
	Temperature float64        `json:"temperature"`
	IgnoreEOS   bool           `json:"ignore_eos"`
}

func (p prompt) chat(model string) ([]byte, error) {
	c := chat{Model: model, MaxTokens: p.MaxTokens, IgnoreEOS: true}
	if p.system != "" {
		c.Messages = append(c.Messages, task.Message{Role: "system", Content: p.system})
	}
	c.Messages = append(c.Messages, task.Message{Role: "user", Content: p.Text})
	return json.Marshal(c)
}

// task is what of a task's JSON says what is asked.
func (p prompt) task() ([]byte, error) {
	if !p.whole {
		return json.Marshal(p)
	}
	body, err := p.chat("")
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]json.RawMessage{"request": body})
}

// request asks an engine the same, greedily as a node does.
func (p prompt) request(model string) (*engine.Request, error) {
	if !p.whole {
		return &engine.Request{Model: model, Messages: []engine.Message{{Role: "user", Content: p.Text}}, MaxTokens: p.MaxTokens, Temperature: new(float64), Key: "bench"}, nil
	}
	body, err := p.chat(model)
	return &engine.Request{Model: model, Endpoint: task.EndpointChat, Raw: body, Key: "bench"}, err
}

// asWhole asks for answers of so many tokens; 0 leaves the prompts as they are.
func asWhole(all []prompt, tokens int) []prompt {
	if tokens == 0 {
		return all
	}
	out := make([]prompt, len(all))
	for i, p := range all {
		out[i] = prompt{Text: p.Text, MaxTokens: tokens, whole: true}
	}
	return out
}
