package engine

import (
	"cmp"
	"encoding/json"
	"maps"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Defaults are the parameters that an engine is sent for tasks that do not set them. They do not
// apply to whole requests. The default temperature is HTTPOptions.Temperature.
type Defaults struct {
	MaxTokens       int                        // 0: the engine decides
	ReasoningEffort string                     // one of task.ReasoningEfforts; "": the engine decides
	Params          map[string]json.RawMessage // further fields of the request; a task replaces them one by one

	// SchemaPrompt is where the messages describe the JSON schema of a task.
	SchemaPrompt SchemaPrompt
	// Scope adds a warning to answers, also to those of whole requests. It may be nil.
	Scope Scope
}

// SchemaPrompt is the position of the description of a schema in the messages.
type SchemaPrompt uint8

const (
	// SchemaInSystem uses the system message, which the tasks of one job share as a prefix.
	SchemaInSystem SchemaPrompt = iota
	// SchemaAfterPrompt appends a short description to the last user message. Small models follow
	// it better there, but the engine must read it again for each task.
	SchemaAfterPrompt
	// SchemaOmitted is for models that were trained on fixed prompts, such as the shipped one.
	SchemaOmitted
)

// afterPromptMax is the length of the longest description that SchemaAfterPrompt moves, in bytes.
const afterPromptMax = 600

// Check returns an Invalid fault whose key is the invalid setting: max_tokens, reasoning_effort,
// params or params.NAME.
func (d Defaults) Check() error {
	if d.MaxTokens < 0 {
		return fault.New(fault.Invalid, "infer.defaults", "max_tokens", "is %d", d.MaxTokens).
			WithRemedy("use a positive number, or 0 to let the engine decide")
	}
	if err := task.CheckReasoningEffort(d.ReasoningEffort, "reasoning_effort"); err != nil {
		return err
	}
	return task.CheckParams(d.Params, "params")
}

// prepare returns a copy of a task's request with the defaults and the prepared response_format.
func (d Defaults) prepare(r *Request) *Request {
	q := *r
	q.MaxTokens = cmp.Or(r.MaxTokens, d.MaxTokens)
	q.defaults, q.format = d, prepareFormat(r.Format)
	return &q
}

// furtherFields returns the fields of a request that chatRequest does not have. In ascending
// priority, they come from the engine's effort, the engine's params, the task's effort and the
// task's params. The value null means that the field is not sent.
func furtherFields(r *Request, use spellings) map[string]json.RawMessage {
	if use == 0 && len(r.defaults.Params)+len(r.Params) == 0 {
		return nil
	}
	fields := map[string]json.RawMessage{}
	if r.ReasoningEffort == "" {
		mergeFields(fields, effortFields(r.effort(), use))
	}
	mergeFields(fields, r.defaults.Params)
	for name, set := range map[string]bool{"top_p": r.TopP != nil, "seed": r.Seed != nil, "stop": len(r.Stop) > 0} {
		if set {
			delete(fields, name)
		}
	}
	if r.ReasoningEffort != "" {
		mergeFields(fields, effortFields(r.ReasoningEffort, use))
	}
	mergeFields(fields, r.Params)
	return fields
}

// mergeFields copies fields. It merges the two objects that contain a spelling of the effort key by
// key, so that other keys in them do not remove the effort.
func mergeFields(into, from map[string]json.RawMessage) {
	for name, value := range from {
		var old, added map[string]json.RawMessage
		if (name == fieldThinking || name == fieldTemplate) &&
			json.Unmarshal(into[name], &old) == nil && old != nil && json.Unmarshal(value, &added) == nil && added != nil {
			maps.Copy(old, added)
			value, _ = json.Marshal(old) // the values were read from JSON
		}
		into[name] = value
	}
}
