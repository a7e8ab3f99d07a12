package cascade

import (
	"context"
	"fmt"
)

// Confidence is the probability with which a result reaches the accuracy of its job.
const Confidence = 0.95

// Job describes a column to fill. An item is a distinct question, and items are numbered from 0.
type Job struct {
	// Accuracy is the share of the cells that must equal the model's answers, from 0.5 to below 1.
	Accuracy float64
	// Seed decides all random choices. The same job with the same answers asks the same rounds.
	Seed uint64
	// Weights has the number of cells that each item fills, which is at least 1.
	Weights []int
	// Values lists the possible answers, if they are known. The report also shows the unused ones.
	Values []string
	// Ask returns the model's answer for each item of a round. The items are in ascending order,
	// and none is asked twice. An error ends the job.
	Ask func(ctx context.Context, items []int) ([]Answer, error)
}

// Answer is what a model said about an item. Two answers agree if their values are equal strings.
type Answer struct {
	Value  string
	Failed bool // The model gave no usable answer.
	// Score is the confidence of a first model, from 0 to 1. Leave it 0 if the engine gives none.
	Score float64
}

// Embed returns the vector of each item, or nil for an item that has none. It is called at most
// once for each item, with consecutive items.
type Embed func(ctx context.Context, items []int) ([][]float32, error)

// Propose returns the first model's answers. It is called at most once, with all items.
type Propose func(ctx context.Context, items []int) ([]Answer, error)

// Result has the value of each item.
type Result struct {
	Values    []string // The value is empty if the model was asked and failed.
	Predicted []bool   // It is true if the model was not asked about the item.
	Report    Report
}

// WithClassifier fills a column with the model's answers and those of a classifier on embeddings.
// It does not call embed if the table is too small to save questions.
func WithClassifier(ctx context.Context, job Job, embed Embed) (*Result, error) {
	r, err := newRun(job)
	if err != nil {
		return nil, err
	}
	return r.finish(ctx, func() error { return r.withClassifier(ctx, embed) })
}

// WithFirstModel fills a column with the answers of the model and those of a cheaper one. It does
// not call propose if the table is too small to save questions.
func WithFirstModel(ctx context.Context, job Job, propose Propose) (*Result, error) {
	r, err := newRun(job)
	if err != nil {
		return nil, err
	}
	return r.finish(ctx, func() error { return r.withFirstModel(ctx, propose) })
}

func (j Job) validate() error {
	if !(j.Accuracy >= 0.5 && j.Accuracy < 1) {
		return fmt.Errorf("cascade: the accuracy must be at least 0.5 and below 1, but is %v", j.Accuracy)
	}
	for item, weight := range j.Weights {
		if weight < 1 {
			return fmt.Errorf("cascade: item %d has the weight %d", item, weight)
		}
	}
	return nil
}
