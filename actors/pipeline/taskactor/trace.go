package taskactor

import (
	"go.opentelemetry.io/otel/attribute"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
)

// trace records the spans that a commit has ended, with the journaled times. So nothing is kept for a task that waits for days, and a crash loses
// the spans of one commit at most.
//
//	request ─► task ─┬─ delay      not_before, or the wait after a failed attempt
//	                 ├─ queue      until an engine claims it
//	                 ├─ attempt    until its outcome is journaled; the engine's node puts the call under it
//	                 └─ callback   by package callback
func (t *Task) trace(id string, r *task.Record) {
	request := trace.Parent(r.Trace)
	whole := request.Under(trace.SpanOf(request, id, 0))
	spans, final := ended(r)
	for _, s := range spans {
		if s.Name == spanAttempt {
			s.ID = trace.SpanOf(request, id, r.Attempt)
		}
		t.policy().Tracer.Record(whole, s)
	}
	if final != nil {
		name, bare := tenant.Split(id)
		final.ID = trace.SpanOf(request, id, 0)
		final.Attributes = append(final.Attributes, attribute.String("autoglm.task.id", bare), attribute.String("autoglm.tenant", name))
		t.policy().Tracer.Record(request, *final)
	}
}

const spanAttempt = "attempt"

// ended returns the spans under a task's that its newest fact has ended, and with its last fact that of the task.
func ended(r *task.Record) (spans []trace.Past, whole *trace.Past) {
	n := len(r.Attempts)
	if r.State == task.Running {
		claimed, since := r.Attempts[n-1].ClaimedAt, r.CreatedAt
		if !claimed.Equal(r.UpdatedAt) { // The newest event is the progress of a flow.
			return nil, nil
		}
		if n > 1 {
			since = r.Attempts[n-2].EndedAt
		}
		due := since
		if !r.AtOnce && r.NotBefore.After(since) && r.NotBefore.Before(claimed) {
			due = r.NotBefore
			spans = append(spans, trace.Past{Name: "delay", Begin: since, End: due})
		}
		return append(spans, trace.Past{Name: "queue", Begin: due, End: claimed}), nil
	}
	if n > 0 && r.Attempts[n-1].EndedAt.Equal(r.UpdatedAt) {
		spans = append(spans, attempt(&r.Attempts[n-1]))
	}
	if r.State.Final() && r.UpdatedAt.Equal(r.EndedAt) {
		whole = &trace.Past{Name: "task", Begin: r.CreatedAt, End: r.EndedAt, Attributes: []attribute.KeyValue{
			attribute.String("autoglm.task.state", r.State.String()), attribute.String("gen_ai.request.model", r.Model), attribute.Int("autoglm.task.attempts", int(r.Attempt))}}
		if r.State == task.Failed && r.Error != nil {
			whole.Error = r.Error.Kind
		}
	}
	return spans, whole
}

func attempt(a *task.Attempt) trace.Past {
	s := trace.Past{Name: spanAttempt, Begin: a.ClaimedAt, End: a.EndedAt, Attributes: []attribute.KeyValue{attribute.Int("autoglm.attempt", int(a.Number)),
		attribute.String("autoglm.node", a.Node), attribute.String("autoglm.engine", a.Engine), attribute.String("autoglm.attempt.outcome", a.Outcome)}}
	switch {
	case a.Error != nil:
		s.Error = a.Error.Kind
	case a.Outcome == task.OwnerMoved.String():
		s.Error = a.Outcome
	}
	return s
}
