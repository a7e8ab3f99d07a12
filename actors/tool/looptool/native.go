package looptool

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
)

// object is a part of a request in OpenAI's format.
type object = map[string]any

// nativeTask returns a turn as a whole request with the field tools.
func (l *loop) nativeTask() *task.Spec {
	base := l.question(dataNotice)
	messages := []object{{"role": "system", "content": base.Messages[0].Content}, {"role": "user", "content": l.Prompt}}
	for _, t := range l.history {
		var calls, results []object
		for _, c := range t.calls {
			called := object{"name": c.name, "arguments": c.validArguments()}
			calls = append(calls, object{"id": c.id, "type": "function", "function": called})
			results = append(results, object{"role": "tool", "tool_call_id": c.id, "content": c.result})
		}
		said := object{"role": "assistant", "content": t.text, "tool_calls": calls}
		if t.reasoning != "" {
			said["reasoning_content"] = t.reasoning
		}
		messages = append(append(messages, said), results...)
	}
	var tools []object
	for _, f := range l.functions {
		definition := object{"name": f.name, "description": f.description, "parameters": f.parameters.text}
		tools = append(tools, object{"type": "function", "function": definition})
	}
	request := requestFields(base)
	request["messages"], request["tools"] = messages, tools
	s := &task.Spec{Request: json.RawMessage(encode(request))}
	if len(l.history) == 0 { // Some engines refuse tools with the status 500.
		s.Retry = l.fewRetries()
	}
	return s
}

// requestFields returns the parameters of a task as fields of a request.
func requestFields(s *task.Spec) object {
	raw := map[string]json.RawMessage{}
	own := task.Spec{MaxTokens: s.MaxTokens, Temperature: s.Temperature, TopP: s.TopP, Seed: s.Seed, Stop: s.Stop}
	_ = json.Unmarshal([]byte(encode(own)), &raw) // These fields have the same names in a request.
	maps.Copy(raw, engine.EffortFields(s.ReasoningEffort))
	maps.Copy(raw, s.Params)
	fields := object{}
	for name, value := range raw {
		if string(value) != "null" {
			fields[name] = value
		}
	}
	return fields
}

// parseNative reads the response to nativeTask in turn n.
func parseNative(r *flow.Result, n int) (t turn, ok bool) {
	var body struct {
		Choices []struct {
			Message struct {
				task.Reply
				ToolCalls []struct {
					ID       string `json:"id"`
					Function struct {
						Name      string          `json:"name"`
						Arguments json.RawMessage `json:"arguments"`
					} `json:"function"`
				} `json:"tool_calls"`
			} `json:"message"`
		} `json:"choices"`
	}
	if r.Failure != nil || json.Unmarshal(r.Body, &body) != nil || len(body.Choices) == 0 {
		return t, false
	}
	m := &body.Choices[0].Message
	t.text, t.reasoning = m.Split(r.Incomplete == task.CutOff, true)
	for i, c := range m.ToolCalls {
		id := cmp.Or(c.ID, fmt.Sprintf("call_%d_%d", n, i+1))
		t.calls = append(t.calls, call{id: id, name: functionName(c.Function.Name), arguments: argumentsText(c.Function.Arguments)})
	}
	// An engine without a parser for the calls of its model leaves them in the text.
	return t, len(t.calls) > 0 || !strings.Contains(t.text, "<tool_call>")
}

// argumentsText returns the JSON of arguments, which engines give as an object or inside a string.
func argumentsText(raw json.RawMessage) string {
	text := string(raw)
	var quoted string
	if json.Unmarshal(raw, &quoted) == nil {
		text = quoted
	}
	return cmp.Or(strings.TrimSpace(text), "{}")
}

// sawTools tells whether the engine has counted more tokens in the first turn than the messages
// alone can have. Otherwise it may have ignored the tools.
func (l *loop) sawTools(r *flow.Result) bool {
	const templateTokens = 30
	halves := 0 // A token has at least two bytes of ordinary ASCII text, or one other byte.
	for _, b := range []byte(l.question(dataNotice).Messages[0].Content + l.Prompt) {
		if halves++; b >= utf8.RuneSelf || b >= '0' && b <= '9' {
			halves++
		}
	}
	return r.Tokens.Prompt > halves/2+templateTokens
}
