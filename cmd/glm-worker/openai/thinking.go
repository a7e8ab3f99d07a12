package openai

import (
	"math"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/chat"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
)

// variablesMax is the most entries of chat_template_kwargs.
const variablesMax = 64

// thinkingFields are the three common ways in which a request asks for thinking.
type thinkingFields struct {
	ReasoningEffort string `json:"reasoning_effort"` // OpenAI
	Thinking        *struct {
		Type          string `json:"type"`
		ClearThinking *bool  `json:"clear_thinking"` // earlier thinking is never part of a prompt
	} `json:"thinking"` // Z.ai
	TemplateVariables map[string]any `json:"chat_template_kwargs"` // vLLM, SGLang and llama-server
}

// options reads the fields. If they disagree, chat_template_kwargs has priority over thinking, and
// thinking over reasoning_effort.
func (f *thinkingFields) options() (chat.Options, error) {
	o := chat.Options{Variables: map[string]any{}}
	if f.ReasoningEffort != "" && f.ReasoningEffort != "none" {
		o.Think, o.Effort = true, f.ReasoningEffort
	}
	if f.Thinking != nil {
		if f.Thinking.Type != "enabled" && f.Thinking.Type != "disabled" {
			return o, invalid("thinking.type", "thinking.type is %q: enabled or disabled", f.Thinking.Type)
		}
		o.Think = f.Thinking.Type == "enabled"
	}
	if n := len(f.TemplateVariables); n > variablesMax {
		return o, invalid("chat_template_kwargs", "chat_template_kwargs has %d entries: at most %d", n, variablesMax)
	}
	for _, name := range []string{"thinking", "enable_thinking"} {
		switch on := f.TemplateVariables[name].(type) {
		case nil:
		case bool:
			o.Think = on
		default:
			return o, invalid("chat_template_kwargs", "chat_template_kwargs.%s must be true or false", name)
		}
	}
	for name, value := range f.TemplateVariables {
		switch v := value.(type) {
		case []any, map[string]any:
			return o, invalid("chat_template_kwargs", "chat_template_kwargs.%s must be a string, a number, true or false", name)
		case float64:
			if v == math.Trunc(v) && math.Abs(v) < 1<<53 {
				value = int64(v)
			}
		}
		o.Variables[name] = value
	}
	return o, nil
}

// thinkingOf tells the engine what thinking to expect. A model may think although it was not asked
// to, and that is no part of its answer either. But then a grammar applies from the first token.
func thinkingOf(prompt chat.Prompt, asked, grammar bool) engine.Thinking {
	m := prompt.Markers
	switch {
	case asked:
		return engine.Thinking{Begin: m.Begin, End: m.End, Begun: prompt.Begun, Controls: m.Controls}
	case grammar:
		return engine.Thinking{}
	}
	return engine.Thinking{Begin: m.Begin, End: m.End}
}
