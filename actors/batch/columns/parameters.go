package columns

import (
	"cmp"
	"encoding/json"
	"maps"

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

// Apply sets those parameters in a task that have a value, and returns the task.
func (p *Parameters) Apply(s *task.Spec) *task.Spec {
	s.MaxTokens, s.Temperature = cmp.Or(p.MaxTokens, s.MaxTokens), cmp.Or(p.Temperature, s.Temperature)
	s.ReasoningEffort = cmp.Or(p.ReasoningEffort, s.ReasoningEffort)
	if len(p.Params) > 0 {
		merged := maps.Clone(p.Params)
		for name, value := range s.Params {
			if _, own := merged[name]; !own {
				merged[name] = value
			}
		}
		s.Params = merged
	}
	return s
}
