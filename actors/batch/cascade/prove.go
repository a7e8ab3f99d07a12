package cascade

import (
	"context"
	"fmt"
	"slices"
)

// withFirstModel audits the answers of a first model. They never change, so one audit is enough.
func (r *run) withFirstModel(ctx context.Context, propose Propose) error {
	answers, err := propose(ctx, r.openItems())
	if err != nil {
		return err
	}
	if len(answers) != len(r.answers) {
		return fmt.Errorf("cascade: got %d proposals for %d items", len(answers), len(r.answers))
	}
	var unanswered []int
	for item, a := range answers {
		r.proposals[item] = proposal{value: r.index(a), doubt: 1}
		if a.Failed {
			unanswered = append(unanswered, item)
		} else if a.Score > 0 {
			r.proposals[item].doubt = float32(1 - min(a.Score, 1))
		}
	}
	r.reason = "the first model did not agree with the model often enough to pass the audit"
	if len(answers)-len(unanswered) < r.roundMin() {
		r.reason = "the first model answered too few rows"
	}
	if err := r.ask(ctx, unanswered); err != nil {
		return err
	}
	_, err = r.prove(ctx, 1-Confidence, false)
	return err
}

// prove freezes the proposals of the open items, and asks until the audit passes or no item is
// open. If mayStop is true, it returns false as soon as more training seems to be cheaper.
func (r *run) prove(ctx context.Context, risk float64, mayStop bool) (done bool, err error) {
	a := &audit{risk: risk}
	r.audit = a
	items := r.openItems()
	r.shuffle(items, len(items))
	r.sortByPriority(items)
	for len(items) > 0 && r.bound(a, r.openCells) > allowedWrong(r.budget, r.openCells) {
		outlooks := r.outlooks(items)
		p := makePlan(outlooks, r.budget, a.missing(allowedWrong(r.budget, r.openCells)))
		if mayStop && len(a.draws) >= 2*r.roundMin() && p.cost() > r.asked {
			return false, nil
		}
		size := max(r.roundMin(), min(p.cost(), r.roundMax()))
		// Some draws are always needed, because the doubtful items say nothing about the others.
		doubtful := min(p.doubtful, size-size/randomShare, len(items))
		if r.calibration == (calibration{}) { // Nothing shows yet that the doubts mean anything.
			doubtful = 0
		}
		rest := outlooks[0]
		for _, o := range outlooks {
			if int(o.items) >= len(items)-doubtful {
				rest = o
			}
		}
		drawn := sample(r.random, items[doubtful:], r.Weights, size-doubtful)
		if err := r.auditRound(ctx, items[:doubtful], drawn, rest.bet(p.slack)); err != nil {
			return false, err
		}
		items = slices.DeleteFunc(items, func(item int) bool { return r.answers[item] != open })
	}
	return true, nil
}

// auditRound asks about chosen items and about items that were drawn from the others, and records
// the answers in the audit. A failed answer counts as a wrong proposal.
func (r *run) auditRound(ctx context.Context, chosen, drawn []int, bet float64) error {
	items, openCells := slices.Concat(chosen, drawn), r.openCells
	if err := r.ask(ctx, items); err != nil {
		return err
	}
	for i, item := range items {
		wrong := r.compare(item)
		if i >= len(chosen) {
			r.audit.draws = append(r.audit.draws, draw{item, r.audit.found, openCells, bet, wrong})
		}
		r.audit.found += count(wrong) * r.Weights[item]
		openCells -= r.Weights[item]
	}
	return nil
}
