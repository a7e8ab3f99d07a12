package engine

// Price is what an engine's tokens cost, in whatever money its owner counts. Zero costs nothing.
type Price struct {
	Input, Output float64 // of a million tokens of prompts, and of answers
}

// Of is what an answer cost.
func (p Price) Of(prompt, output int) float64 {
	return (p.Input*float64(prompt) + p.Output*float64(output)) / 1e6
}
