package cascade

import (
	"context"
	"fmt"
	"slices"
)

const (
	candidatesMax     = 20_000 // A round of training chooses among so many of the open items.
	examplesMax       = 20_000 // Training ends when the model has answered so many questions.
	learningRoundsMax = 100    // Training also ends after so many rounds, in case most answers fail.
	// patience is the number of rounds whose questions an audit may be expected to need.
	patience = 2.2
)

// auditRisks divides the probability of missing the accuracy among the audits. A classifier that
// has been trained again needs a new audit. Most jobs need only the first.
var auditRisks = [...]float64{0.04, 0.007, 0.003}

// withClassifier alternates between training a classifier and auditing its proposals.
func (r *run) withClassifier(ctx context.Context, embed Embed) error {
	if len(r.Weights) > itemsMax {
		r.reason = fmt.Sprintf("the classifier takes at most %d distinct rows", itemsMax)
		return r.ask(ctx, r.openItems())
	}
	v, err := loadVectors(ctx, len(r.Weights), embed)
	if err != nil {
		return err
	}
	unembedded := slices.DeleteFunc(r.openItems(), v.has)
	if len(r.Weights)-len(unembedded) < itemsMin {
		r.reason = "the embedding model returned a vector for too few rows"
		return r.ask(ctx, r.openItems())
	}
	if err := r.ask(ctx, unembedded); err != nil {
		return err
	}
	c := newClassifier(v)
	for len(c.examples) == 0 {
		if r.openCells == 0 {
			r.reason = "the model gave no answers from which a classifier could learn"
			return nil
		}
		drawn := sample(r.random, r.openItems(), r.Weights, r.roundMax())
		if err := r.ask(ctx, drawn); err != nil {
			return err
		}
		if err := r.train(ctx, c, drawn); err != nil {
			return err
		}
	}
	r.reason = "the classifier did not agree with the model often enough to pass the audit"
	for i, risk := range auditRisks {
		if err := r.learn(ctx, c, risk); err != nil {
			return err
		}
		audited := r.openItems()
		if err := r.propose(ctx, c, audited); err != nil {
			return err
		}
		if done, err := r.prove(ctx, risk, i < len(auditRisks)-1 && r.asked < examplesMax); done || err != nil {
			return err
		}
		audited = slices.DeleteFunc(audited, func(item int) bool { return r.answers[item] == open })
		if err := r.train(ctx, c, r.shuffle(audited, examplesMax)); err != nil {
			return err
		}
	}
	return nil
}

// learn asks about doubtful and random items and trains the classifier with the answers, until an
// audit is expected to cost no more than a few further rounds.
func (r *run) learn(ctx context.Context, c *classifier, risk float64) error {
	r.audit = nil
	for r.openCells > 0 && len(c.examples) < examplesMax && r.rounds < learningRoundsMax {
		candidates := r.shuffle(r.openItems(), candidatesMax)
		if err := r.propose(ctx, c, candidates); err != nil {
			return err
		}
		r.sortByPriority(candidates)
		size := min(r.roundMax(), candidatesMax/4)
		p := makePlan(r.outlooks(candidates), r.budget, -log(risk))
		if p.slack > 0 && float64(p.cost()) <= patience*float64(size) {
			break
		}
		doubtful := min(size-size/randomShare, len(candidates))
		items := slices.Concat(candidates[:doubtful], sample(r.random, candidates[doubtful:], r.Weights, size-doubtful))
		if err := r.ask(ctx, items); err != nil {
			return err
		}
		r.calibration.fade()
		for _, item := range items {
			r.compare(item)
		}
		if err := r.train(ctx, c, items); err != nil {
			return err
		}
	}
	return nil
}

// train adds the answers for the items to the classifier.
func (r *run) train(ctx context.Context, c *classifier, items []int) error {
	for _, item := range items {
		if r.answers[item] != failed {
			c.add(item, r.answers[item])
		}
	}
	return c.train(ctx, r.random)
}

// propose replaces the proposals for the items by those of the classifier.
func (r *run) propose(ctx context.Context, c *classifier, items []int) error {
	for chunk := range slices.Chunk(items, 4096) {
		if err := ctx.Err(); err != nil {
			return err
		}
		for _, item := range chunk {
			r.proposals[item] = c.propose(item)
		}
	}
	return nil
}
