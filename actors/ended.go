package actors

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// endedOf is what the History counts of a final task. Its time in the queue ends with its first attempt, and it ran while engines answered.
func endedOf(id string, r *task.Record) *metrics.Ended {
	tokens := r.Tokens()
	e := &metrics.Ended{Tenant: tenant.Of(id), Outcome: r.State.String(), Input: tokens.Prompt, Output: tokens.Output, Cost: r.Cost(),
		Queue: -1, Run: -1, Total: max(0, r.EndedAt.Sub(r.CreatedAt))}
	if costs := r.Costs(); len(costs) > 1 {
		e.Currency = metrics.SeveralCurrencies
	} else {
		e.Currency = costs.Single().Currency
	}
	if r.State == task.Failed && r.Error != nil {
		e.Kind = fault.KindNamed(r.Error.Kind)
	}
	if len(r.Attempts) > 0 && r.Attempts[0].Number == 1 {
		due := r.CreatedAt
		if r.Spec.NotBefore != nil && r.Spec.NotBefore.After(due) {
			due = *r.Spec.NotBefore
		}
		e.Queue = max(0, r.Attempts[0].ClaimedAt.Sub(due))
	}
	if len(r.Answers) > 0 {
		var ran time.Duration
		for i := range r.Answers {
			ran += r.Answers[i].EndedAt.Sub(r.Answers[i].StartedAt)
		}
		e.Run = max(0, ran)
	}
	return e
}
