package engine

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/task"
)

// The response_format of a task reaches the model in two ways: as a description in the messages,
// and as the most exact response_format that the engine accepts. Runner.Check validates the answer
// against the task's own format in each case.
//
//	json_schema ─ refused ─► json_object ─ refused ─► only the description

// formats is a set of types of response_format.
type formats uint8

const (
	formatSchema formats = 1 << iota
	formatObject
)

const (
	objectFormat = `{"type":"json_object"}`
	objectPrompt = "Answer only with a JSON object."
)

// These patterns match the lower-case error message of an engine.
var (
	// formatRefusal matches any refusal of response_format. Z.ai does not name the invalid
	// parameter.
	formatRefusal = regexp.MustCompile(`response[_ ]format|schema|json[_ ](object|mode)|structured output|grammar|guided|` +
		`invalid api parameter`)

	// typeRefusal matches the refusal of a type of response_format, whatever the schema is.
	typeRefusal = regexp.MustCompile(`response[_ ]format\W{1,4}type|` +
		`(response_format|json_schema|json_object|json mode|structured outputs?)\W+((is|are) (unsupported|unavailable|not available)|` +
		`(is |are )?not supported)|` +
		`(not support|unsupported|unknown|unrecognized)( \w+){0,3}\W+(response_format|json_schema|json_object|json mode|structured output)`)

	// schemaRefusal matches a refusal that depends on the request, even if typeRefusal matches too.
	schemaRefusal = regexp.MustCompile(`\bschema\b|json_schema\.|keyword|feature|propert|grammar|pattern|\$ref|strict|thinking`)

	// jsonWordRefusal matches the error of an engine whose json_object needs "JSON" in the
	// messages.
	jsonWordRefusal = regexp.MustCompile(`the word \W?json`)

	// systemRefusal matches the error of a chat template without system messages.
	systemRefusal = regexp.MustCompile(`system (role|message|prompt|instruction)|role\W+system|'system'|roles must alternate|` +
		`developer instruction`)
)

// outputFormat is the response_format of a task, prepared for requests. The zero value is text.
type outputFormat struct {
	types  formats         // the types that can express it
	exact  json.RawMessage // the task's response_format, without a wrong claim of strict mode
	prompt string          // the description for the model
}

// prepareFormat reads a response_format that task.Spec.Validate has accepted.
func prepareFormat(raw json.RawMessage) outputFormat {
	var f task.Format
	if len(raw) == 0 || json.Unmarshal(raw, &f) != nil {
		return outputFormat{exact: raw}
	}
	switch f.Type {
	case "json_object":
		return outputFormat{types: formatObject, exact: raw, prompt: objectPrompt}
	case "json_schema":
		out := outputFormat{types: formatSchema, exact: raw, prompt: jsonschema.Describe(f.Schema.Schema)}
		if jsonschema.RequiresObject(f.Schema.Schema) {
			out.types |= formatObject
		}
		if f.Schema.Strict && !jsonschema.StrictHolds(f.Schema.Schema) {
			out.exact = withoutStrict(raw)
		}
		return out
	}
	return outputFormat{exact: raw}
}

// withoutStrict sets json_schema.strict to false. It keeps the order of the schema's properties.
func withoutStrict(format json.RawMessage) json.RawMessage {
	fields, err := task.RequestFields(format)
	if err != nil {
		return format
	}
	inner, err := task.WithField(fields["json_schema"], "strict", []byte("false"))
	if err != nil {
		return format
	}
	changed, err := task.WithField(format, "json_schema", inner)
	if err != nil {
		return format
	}
	return changed
}

// bestFormat returns the most exact type for a request that the engine has not refused, or 0.
func (p params) bestFormat(r *Request) formats {
	if left := r.format.types &^ (p.refusedFormats | p.refusedForSchema); left&formatSchema == 0 {
		return left
	}
	return formatSchema
}

// applyFormat returns the response_format and the messages to send.
func (p params) applyFormat(r *Request) (json.RawMessage, []Message) {
	f := &r.format
	best := p.bestFormat(r)
	switch {
	case f.types == 0:
		return f.exact, r.Messages
	case best == 0:
		return nil, p.describedMessages(r)
	case best == formatObject && f.types&formatSchema != 0:
		return json.RawMessage(objectFormat), p.describedMessages(r)
	case r.defaults.SchemaPrompt == SchemaOmitted, best == formatObject && !p.needsJSONWord:
		return f.exact, r.Messages
	}
	return f.exact, p.describedMessages(r)
}

// describedMessages returns a copy of the messages with the description of the format.
func (p params) describedMessages(r *Request) []Message {
	text, last := r.format.prompt, len(r.Messages)-1
	if r.defaults.SchemaPrompt != SchemaAfterPrompt || len(text) > afterPromptMax || last < 0 || r.Messages[last].Role != "user" {
		return withInstruction(r.Messages, text, p.noSystem)
	}
	messages := slices.Clone(r.Messages)
	messages[last].Content += "\n\n" + text
	return messages
}

// withInstruction returns a copy of the messages with a text at the end of the system message,
// where the tasks of one job share it as a prefix. With noSystem it adds no system message, and
// puts the text before the first message.
func withInstruction(messages []Message, text string, noSystem bool) []Message {
	hasSystem := len(messages) > 0 && messages[0].Role == "system"
	if !hasSystem && (!noSystem || len(messages) == 0) {
		return slices.Concat([]Message{{Role: "system", Content: text}}, messages)
	}
	messages = slices.Clone(messages)
	if hasSystem {
		messages[0].Content += "\n\n" + text
	} else {
		messages[0].Content = text + "\n\n" + messages[0].Content
	}
	return messages
}

// afterFormat returns the params for the next request if an error message is about the format or
// its description. A refusal counts for the whole model only if it is clearly about the type of the
// format, and if the model has never answered with that type. Otherwise one task's schema could
// switch structured output off for all others.
func (p params) afterFormat(message string, r *Request) (next params, ok bool) {
	best := p.bestFormat(r)
	switch {
	case r.format.types != 0 && !p.noSystem && systemRefusal.MatchString(message):
		p.noSystem = true
	case best == formatObject && !p.needsJSONWord && jsonWordRefusal.MatchString(message):
		p.needsJSONWord = true
	case best == 0 || !formatRefusal.MatchString(message):
		return p, false
	case p.provenFormats&best == 0 && typeRefusal.MatchString(message) && !schemaRefusal.MatchString(message):
		p.refusedFormats |= best
	default:
		p.refusedForSchema |= best
	}
	return p, true
}

// fencedBlock matches a code block of Markdown that is marked as JSON or not marked.
var fencedBlock = regexp.MustCompile("(?is)```(?:json[c5]?)?(.*)```")

// unfenced returns the JSON of an answer that consists of one code block, with or without text
// around it. It returns any other answer unchanged.
func unfenced(text string) string {
	if !strings.Contains(text, "```") || json.Valid([]byte(text)) {
		return text
	}
	if m := fencedBlock.FindStringSubmatch(text); m != nil && json.Valid([]byte(m[1])) {
		return strings.TrimSpace(m[1])
	}
	return text
}
