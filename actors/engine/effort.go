package engine

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Engines have three spellings for thinking, and most ignore the spellings of the others without an
// error. So a request has all three, except those that the engine has refused.

// spellings is a set of ways to ask for a reasoning effort.
type spellings uint8

const (
	spellEffort   spellings = 1 << iota // reasoning_effort: OpenAI, Ollama, newer GLM models
	spellThinking                       // thinking.type: Z.ai
	spellTemplate                       // chat_template_kwargs.enable_thinking: vLLM, SGLang, llama-server

	allSpellings = spellEffort | spellThinking | spellTemplate
)

// The request fields of the spellings.
const (
	fieldEffort   = "reasoning_effort"
	fieldThinking = "thinking"
	fieldTemplate = "chat_template_kwargs"
)

// spellingMentions match the lower-case error message of an engine that refuses a spelling.
var spellingMentions = map[spellings]*regexp.Regexp{
	spellEffort:   regexp.MustCompile(`reasoning[_ .]?(effort|value)|think value`),
	spellThinking: regexp.MustCompile(`\bthinking\b`),
	spellTemplate: regexp.MustCompile(`chat_template_kwargs|enable_thinking`),
}

// refusedSpellings has the spellings that an engine refused for each of task.ReasoningEfforts. An
// engine may know a field and refuse only some of its values.
type refusedSpellings [7]spellings

// sent returns the spellings for the effort of a request. The effort of a task is sent even if the
// engine has refused all spellings, so that the task gets the engine's error.
func (refused refusedSpellings) sent(r *Request) spellings {
	i := slices.Index(task.ReasoningEfforts(), r.effort())
	if i < 0 {
		return 0
	}
	if refused[i] == allSpellings && r.ReasoningEffort != "" {
		return spellEffort
	}
	return allSpellings &^ refused[i]
}

// after adds the spellings that an error message names. ok is false if the message names none that
// was still in use.
func (refused refusedSpellings) after(message string, r *Request) (next refusedSpellings, ok bool) {
	i := slices.Index(task.ReasoningEfforts(), r.effort())
	if i < 0 {
		return refused, false
	}
	next = refused
	for spelling, mention := range spellingMentions {
		if mention.MatchString(message) {
			next[i] |= spelling
		}
	}
	return next, next != refused
}

// effort returns the reasoning effort of the task, or else the default of the engine. A task that
// controls thinking with its params gets no default, which could contradict them.
func (r *Request) effort() string {
	if r.ReasoningEffort != "" || r.defaults.ReasoningEffort == "" {
		return r.ReasoningEffort
	}
	var template lenient[map[string]any]
	_ = template.UnmarshalJSON(r.Params[fieldTemplate])
	if r.Params[fieldThinking] != nil || template.V["enable_thinking"] != nil {
		return ""
	}
	return r.defaults.ReasoningEffort
}

// EffortFields returns the fields of all spellings, for a caller that writes a whole request.
func EffortFields(effort string) map[string]json.RawMessage {
	if effort == "" {
		return nil
	}
	return effortFields(effort, allSpellings)
}

// effortFields returns the request fields for one of task.ReasoningEfforts.
func effortFields(effort string, use spellings) map[string]json.RawMessage {
	thinking, template := `{"type":"disabled"}`, `{"enable_thinking":false}`
	if effort != task.EffortNone {
		// Some servers pass the level to the chat template only from chat_template_kwargs.
		thinking, template = `{"type":"enabled"}`, fmt.Sprintf(`{"enable_thinking":true,"reasoning_effort":%q}`, effort)
		if use&spellEffort == 0 {
			template = `{"enable_thinking":true}`
		}
	}
	fields := map[string]json.RawMessage{}
	if use&spellEffort != 0 {
		fields[fieldEffort] = fmt.Appendf(nil, "%q", effort)
	}
	if use&spellThinking != 0 {
		fields[fieldThinking] = json.RawMessage(thinking)
	}
	if use&spellTemplate != 0 {
		fields[fieldTemplate] = json.RawMessage(template)
	}
	return fields
}

// effortWarning returns a warning if the engine did not follow the reasoning effort of a request
// that was sent with the given spellings, or "".
func effortWarning(r *Request, sent spellings, res *Response) string {
	switch effort := r.ReasoningEffort; {
	case r.effort() == task.EffortNone && (res.Reasoning != "" || res.thoughts > 0):
		return "the model thought although reasoning_effort is none: use low for a model that always thinks"
	case effort != "" && effort != task.EffortNone && sent&spellEffort == 0:
		return fmt.Sprintf("the engine refused reasoning_effort %s: it was only asked to switch thinking on", effort)
	}
	return ""
}
