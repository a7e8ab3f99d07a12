package wire

import "time"

// Stats is what happened to tasks in a period, in steps of the same length. The last step is not over.
type Stats struct {
	Step         int                `json:"step_seconds" doc:"Length of a step: 5 seconds, or more for a longer period."`
	Start        time.Time          `json:"start" doc:"Start of the first step."`
	Submitted    []int              `json:"submitted" nullable:"false"`
	Completed    []int              `json:"completed" nullable:"false"`
	Failed       []int              `json:"failed" nullable:"false"`
	Cancelled    []int              `json:"cancelled" nullable:"false"`
	InputTokens  []int              `json:"input_tokens" nullable:"false" doc:"Tokens of the tasks that ended."`
	OutputTokens []int              `json:"output_tokens" nullable:"false"`
	Cost         []float64          `json:"cost" nullable:"false"`
	Currency     string             `json:"currency,omitempty" doc:"Currency of cost. With the value several, cost is 0: use /v1/usage."`
	Failures     map[string]int     `json:"failures" nullable:"false" doc:"Number of failed tasks in the whole period, by kind of error."`
	Phases       map[string]Latency `json:"phases" nullable:"false" doc:"queue: from the earliest start time to the first attempt. run: answers of engines. total: from submission to the end."`
	Missing      []string           `json:"missing_nodes" nullable:"false" doc:"Nodes that did not respond, whose tasks are not included."`
}

// Latency is how long tasks took, in seconds; null where none ended.
type Latency struct {
	P50 []*float64 `json:"p50" nullable:"false"`
	P95 []*float64 `json:"p95" nullable:"false"`
}
