package looptool

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
)

// constrainedReply is a turn for an engine without tool calls of its own.
type constrainedReply struct {
	Calls  []constrainedCall `json:"calls"`
	Answer string            `json:"answer"`
}

type constrainedCall struct {
	Tool      string          `json:"tool"`
	Arguments json.RawMessage `json:"arguments"`
}

// constrainedTask returns a turn as a conversation whose answer is a constrainedReply.
func (l *loop) constrainedTask() *task.Spec {
	instructions := "You can call these tools:\n"
	for _, f := range l.functions {
		instructions += fmt.Sprintf("- %s: %s Arguments: %s\n", f.name, f.description, encode(f.parameters.Properties))
	}
	instructions += `To call tools, reply {"calls":[{"tool":NAME,"arguments":{…}}],"answer":""}. ` +
		`When you know the answer, reply {"calls":[],"answer":TEXT}. ` + dataNotice
	s := l.question(instructions, task.Message{Role: "user", Content: l.Prompt})
	for _, t := range l.history {
		var said constrainedReply
		for _, c := range t.calls {
			said.Calls = append(said.Calls, constrainedCall{c.name, json.RawMessage(c.validArguments())})
		}
		s.Messages = append(s.Messages, task.Message{Role: "assistant", Content: encode(said)},
			task.Message{Role: "user", Content: t.results()})
	}
	if s.Format = l.replyFormat(true); len(s.Format) > task.SchemaMax {
		s.Format = l.replyFormat(false)
	}
	return s
}

// replyFormat returns the response_format of a constrainedReply. With exact, it has the schemas of
// the arguments, except those whose references would not resolve inside another schema.
func (l *loop) replyFormat(exact bool) json.RawMessage {
	var choices []string
	for _, f := range l.functions {
		schema := string(f.parameters.text)
		if !exact || strings.Contains(schema, `"$ref"`) {
			schema = anyParameters
		}
		choices = append(choices, fmt.Sprintf(`{"type":"object","properties":{"tool":{"type":"string","enum":[%q]},"arguments":%s},`+
			`"required":["tool","arguments"],"additionalProperties":false}`, f.name, schema))
	}
	return schemaFormat(fmt.Sprintf(`{"type":"object","properties":{"calls":{"type":"array","items":{"anyOf":[%s]},"maxItems":%d},`+
		`"answer":{"type":"string"}},"required":["calls","answer"],"additionalProperties":false}`, strings.Join(choices, ","), callsMax))
}

// parseConstrained reads the answer to constrainedTask. It also reads one that does not match its
// format, so that the model learns what is wrong with each call.
func parseConstrained(r *flow.Result) (t turn) {
	text := r.Text
	if r.Failure != nil {
		text = r.Failure.Answer
	}
	var said constrainedReply
	if json.Unmarshal([]byte(text), &said) != nil {
		return t
	}
	for _, c := range said.Calls {
		t.calls = append(t.calls, call{name: functionName(c.Tool), arguments: argumentsText(c.Arguments)})
	}
	if len(t.calls) == 0 {
		t.text = said.Answer
	}
	return t
}
