package infer

import (
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Defaults are the parameters that an engine is sent for tasks that do not set them. They do not
// apply to whole requests. The default temperature is HTTPOptions.Temperature.
type Defaults struct {
	MaxTokens       int                        // 0: the engine decides
	ReasoningEffort string                     // one of task.ReasoningEfforts; "": the engine decides
	Params          map[string]json.RawMessage // further fields of the request; a task replaces them one by one

	// NoSchemaPrompt leaves the description of a task's JSON schema out of the messages. It is for
	// models that were trained on fixed prompts, such as the shipped one.
	NoSchemaPrompt bool
}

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
