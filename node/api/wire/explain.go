package wire

import "github.com/open-autoglm/autoglm/actors/task/explain"

// These are the parts of an Explanation.
type (
	ExplanationEvent = explain.Step
	ExplanationWhy   = explain.Why
)
