package taskservice

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Count tells how many tasks match a query, and whether that is only a part of them: its time was over. Limit and Cursor are not used.
func (s *Service) Count(ctx context.Context, q Query) (n int64, partial bool, err error) {
	if q.counted() {
		tally, err := s.Tally(ctx)
		return countIn(&tally, &q, tenant.From(ctx)), err != nil, nil
	}
	q.Limit, q.Cursor = 1, ""
	l := look{q: q, counts: true}
	err = s.look(ctx, &l)
	return int64(l.n), l.found.Partial, err
}

// plain is the query without the filters that counters and the keys of indexes know.
func (q *Query) plain() bool {
	return len(q.Metadata) == 0 && q.ErrorKind == "" && !q.Open && !q.Ended && q.Text == "" && q.Reference == nil
}

// counted tells whether the shards count what matches.
func (q *Query) counted() bool {
	return q.plain() && q.Batch == "" && q.Since.IsZero() && q.Until.IsZero() && (q.Model == "" || q.State == task.Pending)
}

// inKeys tells whether the key of an index row says all that the query asks: then its task need not be read.
func (q *Query) inKeys() bool {
	if q.Batch != "" { // the row of a line that failed is that of one that was cancelled
		return q.plain() && q.Model == "" && q.State == task.Completed
	}
	return q.plain() && q.Model == "" && (q.State.Final() || q.State == task.None)
}

// countIn reads the counters. Pending tasks of a model are those that wait in its queues.
func countIn(t *taskactor.Tally, q *Query, whose string) (n int64) {
	if q.Model != "" {
		for name, waiting := range t.Waiting {
			if lot := task.SplitQueue(name.Model); lot.Model == q.Model && (q.All || lot.Tenant == whose) {
				n += waiting
			}
		}
		return n
	}
	by := t.ByState
	if !q.All {
		by = t.Of(whose)
	}
	for state, has := range by {
		if q.State == task.None || q.State == state {
			n += has
		}
	}
	return n
}
