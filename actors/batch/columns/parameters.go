package columns

import (
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Parameters say how the model answers each question. They are the task fields of the same names.
type Parameters struct {
	MaxTokens       int                        `json:"max_tokens,omitempty" required:"false" doc:"Maximum number of tokens of an answer."`
	Temperature     *float64                   `json:"temperature,omitempty" required:"false" doc:"Sampling temperature, 0 to 2."`
	ReasoningEffort string                     `json:"reasoning_effort,omitempty" required:"false" doc:"As in a task."`
	Params          map[string]json.RawMessage `json:"params,omitempty" required:"false" doc:"Further fields of each request."`
}

// Empty reports whether no parameter is set.
func (p *Parameters) Empty() bool {
	return p.MaxTokens == 0 && p.Temperature == nil && p.ReasoningEffort == "" && len(p.Params) == 0
}

// Apply sets the parameters in a task, and returns the task.
func (p *Parameters) Apply(s *task.Spec) *task.Spec {
	s.MaxTokens, s.Temperature, s.ReasoningEffort, s.Params = p.MaxTokens, p.Temperature, p.ReasoningEffort, p.Params
	return s
}
