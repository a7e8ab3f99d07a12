package taskservice

import (
	"bytes"
	"context"
	"math"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// CursorEnd is the cursor after all results that there are now.
const CursorEnd = "end"

// resultsQuery says which results are wanted: those behind a cursor, of all tasks or of the lines of a batch.
type resultsQuery struct {
	after string
	upTo  string // cursor of the last ones, "": all that are complete by now
	batch string // whole id; "": all tasks
}

// Results walks final tasks as they ended.
func (s *Service) Results(ctx context.Context, after string, f func(Item) bool) (string, error) {
	return s.walk(ctx, resultsQuery{after: after}, f)
}

// BatchResults walks the lines of a batch as they ended.
func (s *Service) BatchResults(ctx context.Context, batch, after string, f func(Item) bool) (string, error) {
	whole := tenant.Own(ctx, batch)
	if _, err := s.o.Batch(ctx, whole); err != nil {
		return after, err
	}
	return s.walk(ctx, resultsQuery{after: after, batch: whole}, f)
}

func (s *Service) walk(ctx context.Context, q resultsQuery, f func(Item) bool) (string, error) {
	if q.after == CursorEnd {
		c, err := s.end(ctx, q.batch)
		return c.String(), err
	}
	cur, err := resultCursor(q.after, q.batch)
	if err != nil {
		return q.after, err
	}
	ss, err := s.ends(ctx, cur, q.batch)
	if err == nil && q.upTo != "" {
		ss, err = upTo(ss, q.upTo, q.batch)
	}
	if err == nil {
		err = heads(ctx, ss)
	}
	if err != nil {
		return q.after, err
	}
	err = merge(ss, func(st *stream, r *indexRow) (bool, error) {
		if err := ctx.Err(); err != nil {
			return false, err
		}
		rec, err := st.record()
		if err != nil {
			return false, err
		}
		id := tenant.Bare(r.id)
		st.pop()
		cur[st.shard] = st.last
		if rec == nil {
			return true, nil
		}
		return f(Item{ID: id, Record: rec}), nil
	})
	return cur.String(), err
}

// resultCursor reads a cursor of the results of all tasks, or of a batch: each has keys of its own.
func resultCursor(text, batch string) (cursor, error) {
	cur, err := parseCursor(text)
	if err != nil {
		return nil, err
	}
	for _, key := range cur {
		of, _, _, line := taskactor.ParseLineEndKey(key)
		if line != (batch != "") || line && of != batch {
			return nil, fault.New(fault.Invalid, "task.results", "cursor", "belongs to a different list of results").WithRemedy("use a cursor from the same batch or, without a batch, from all results; or start again without a cursor")
		}
	}
	return cur, nil
}

// ends opens the index of ends on every shard.
func (s *Service) ends(ctx context.Context, cur cursor, batch string) ([]*stream, error) {
	if batch == "" {
		return s.streams(ctx, cur, spanOf(&Query{State: task.Completed}, tenant.From(ctx)), taskactor.EndedBound), nil
	}
	return s.streams(ctx, cur, lineSpan(&Query{}, batch), endBound(batch)), nil
}

// endBound is a key of a batch's ends that is before all that are not before a time, and behind all others.
func endBound(batch string) func(time.Time) []byte {
	return func(t time.Time) []byte { return taskactor.LineEndKey(batch, t.Add(-time.Microsecond), math.MaxUint64) }
}

// upTo ends each stream behind its key in a cursor; a shard that the cursor has no key of gave nothing. What lies between two cursors
// never changes, for all of it was complete when they were made.
func upTo(ss []*stream, text, batch string) ([]*stream, error) {
	to, err := resultCursor(text, batch)
	if err != nil {
		return nil, err
	}
	var bounded []*stream
	for _, st := range ss {
		last, ok := to[st.shard]
		if !ok {
			continue
		}
		read := st.read
		st.read = func(from []byte, n int) ([]indexRow, bool, error) {
			rows, ended, err := read(from, n)
			for i, r := range rows {
				if bytes.Compare(r.key, last) > 0 {
					return rows[:i], true, err
				}
			}
			return rows, ended, err
		}
		bounded = append(bounded, st)
	}
	return bounded, nil
}

// end is where every shard's results are complete.
func (s *Service) end(ctx context.Context, batch string) (cursor, error) {
	index, bound := tenant.Index(taskactor.IndexEnded, tenant.From(ctx)), taskactor.EndedBound
	if batch != "" {
		index, bound = taskactor.IndexLineEnd, endBound(batch)
	}
	c := cursor{}
	for n := range s.o.Shards {
		p, err := s.o.System.Router.Scan(ctx, n, index, nil, nil, 0)
		if err != nil {
			return nil, err
		}
		c[n] = bound(p.Complete())
	}
	return c, nil
}

// ForSink is Results between two cursors, for a sink by its whole id: it sees what its tenant does.
func (s *Service) ForSink(ctx context.Context, id, after, upTo string, f func(id string, r *task.Record) bool) (string, error) {
	return s.walk(tenant.With(ctx, tenant.Of(id)), resultsQuery{after: after, upTo: upTo}, func(it Item) bool { return f(it.ID, it.Record) })
}

// ResultKeys returns the last key of taskactor.IndexEnded in each shard that a cursor of Results has behind it.
func ResultKeys(cursor string) (map[int][]byte, error) { return resultCursor(cursor, "") }
