package engine

import (
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Identity stands for the model of an engine and the defaults of its requests. It changes with a
// swap. Answers of an engine without one are not reused.
type Identity string

// Of returns the identity that an answer records. A task without a model gets the first one that
// its engine serves, which changes when a server is restarted with another model.
func (id Identity) Of(model string, serves []string) string {
	if id == "" || model != task.AnyModel || len(serves) == 0 {
		return string(id)
	}
	return string(id) + " " + serves[0]
}

// Wrote reports whether an answer with the recorded identity could be from this engine.
func (id Identity) Wrote(recorded string, serves []string) bool {
	base, model, unnamed := strings.Cut(recorded, " ")
	return id != "" && base == string(id) && (!unnamed || len(serves) == 0 || serves[0] == model)
}
