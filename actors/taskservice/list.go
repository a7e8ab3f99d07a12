package taskservice

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	pageMax   = 1000     // tasks of one page
	pageBytes = 16 << 20 // of the tasks of one page, as sizeOf counts them
	scanMax   = 20_000   // tasks read for one page: a page may be short and still have a next
	skipMax   = 500_000  // index rows for one page whose tasks need not be read

	briefPageBytes = 4 << 20 // A page of a Brief query keeps this many bytes.
)

// List returns a page of tasks, and the cursor of the next one.
func (s *Service) List(ctx context.Context, q Query) ([]Item, string, error) {
	p, err := s.Search(ctx, q)
	return p.Items, p.Next, err
}

// Search merges the shards' pages.
func (s *Service) Search(ctx context.Context, q Query) (Page, error) {
	if q.Limit < 1 || q.Limit > pageMax {
		return Page{}, fault.New(fault.Invalid, "task.list", "limit", "is %d: use 1 to %d", q.Limit, pageMax)
	}
	l := look{q: q}
	err := s.look(ctx, &l)
	return l.found, err
}

// look fills a page.
func (s *Service) look(ctx context.Context, l *look) error {
	q := &l.q
	asked := ctx
	if q.Within > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, q.Within)
		defer cancel()
	}
	l.over = func() bool { return q.Within > 0 && ctx.Err() != nil && asked.Err() == nil }
	if q.All && !oneIndex(q) {
		return s.listAll(ctx, l)
	}
	return s.listOne(ctx, l)
}

// listOne reads the index of a tenant, or the one that all tenants share.
func (s *Service) listOne(ctx context.Context, l *look) error {
	whose := tenant.From(ctx)
	if l.q.All {
		whose = tenant.Default // what waits and runs is in one index for all
	}
	cur, err := parseCursor(l.q.Cursor)
	if err != nil {
		return err
	}
	sp := spanOf(&l.q, whose)
	var ss []*stream
	if l.q.Batch != "" {
		ss, err = s.linesOf(ctx, l, &sp, cur)
	} else {
		ss = s.streams(ctx, cur, sp, nil)
	}
	if err == nil {
		for _, st := range ss {
			st.ahead = min(st.ahead, 1+l.q.Limit/len(ss))
		}
		err = l.page(ctx, ss, func(name string) bool { return l.q.All || name == whose }, func(st *stream) { cur[st.shard] = st.last })
	}
	if l.more(err) {
		if len(cur) == 0 {
			cur[0] = sp.start()
		}
		l.found.Next = cur.String()
		return nil
	}
	return err
}

// look fills the page of a query.
type look struct {
	q     Query
	over  func() bool // the time of the query is over
	read  int         // tasks; others were passed by their index row
	size  int         // of the page, as sizeOf counts it
	rest  bool        // the indexes may have more
	found Page

	kept    int // These are the bytes that the page of a Brief query keeps.
	largest int // This is the size of the largest task that was read.

	counts bool // the tasks are counted, not kept
	n      int  // of them
}

// full tells whether the page has no room for another task.
func (l *look) full() bool {
	return len(l.found.Items) == l.q.Limit || l.size >= pageBytes || l.kept >= briefPageBytes
}

// more tells whether the page needs a cursor for what follows, after a search that ended with err. An error is none once the time is over: a read was cut off then.
func (l *look) more(err error) bool {
	if err != nil && !l.over() {
		return false
	}
	l.found.Partial = (err != nil || l.rest) && !l.full()
	return err != nil || l.rest
}

// page merges streams into a page of what matches. passed is told of each row, once the stream is behind it.
func (l *look) page(ctx context.Context, ss []*stream, wanted func(tenant string) bool, passed func(*stream)) error {
	if err := heads(ctx, ss); err != nil {
		return err
	}
	return merge(ss, func(st *stream, r *indexRow) (bool, error) {
		if l.full() || l.q.Within == 0 && (l.read == scanMax || l.found.Searched-l.read == skipMax) || ctx.Err() != nil {
			l.rest = true
			return false, nil
		}
		name, id := tenant.Split(r.id)
		if r.skip || !wanted(name) {
			l.found.Searched++
			st.pop()
			passed(st)
			return true, nil
		}
		if l.counts && l.q.inKeys() {
			l.n++
			l.found.Searched++
			st.pop()
			passed(st)
			return true, nil
		}
		// A filter may read many tasks to find few, so all shards read small tasks at once.
		if r.rec == nil && l.q.Filtered() && l.read > 0 && l.largest <= st.bytes {
			if err := loadHeads(ss); err != nil {
				return false, err
			}
		}
		rec, err := st.record()
		if err != nil {
			return false, err
		}
		l.found.Searched++
		l.read++
		if rec != nil {
			l.largest = max(l.largest, sizeOf(rec))
		}
		st.pop()
		passed(st)
		switch {
		case rec == nil || !matches(&l.q, rec):
		case l.counts:
			l.n++
		default:
			l.size += sizeOf(rec)
			item := Item{ID: id, Tenant: name, Record: rec}
			if l.q.Excerpts {
				item.Prompt, item.Answer = excerpts(rec)
			}
			if l.q.Brief {
				item.Record = brief(rec)
				l.kept += sizeOf(item.Record) + len(item.Prompt) + len(item.Answer)
			}
			l.found.Items = append(l.found.Items, item)
		}
		return true, nil
	})
}

// loadHeads reads the next tasks of all streams that have read their rows.
func loadHeads(ss []*stream) error {
	var wg sync.WaitGroup
	errs := make([]error, len(ss))
	for i, st := range ss {
		if len(st.rows) > 0 && st.rows[0].rec == nil && !st.rows[0].skip {
			wg.Go(func() { _, errs[i] = st.record() })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

// sizeOf is about what a record takes in memory: what its client and its engines said.
func sizeOf(r *task.Record) int {
	n := 0
	if r.Spec != nil {
		n = r.Spec.Bytes()
	}
	for i := range r.Answers {
		n += len(r.Answers[i].Text) + len(r.Answers[i].Body)
	}
	if r.Error != nil {
		n += len(r.Error.Message)
	}
	return n
}

// brief returns what lists show of a task, and what actions on many tasks need.
func brief(r *task.Record) *task.Record {
	b := &task.Record{State: r.State, Version: r.Version, Model: r.Model, Line: r.Line, Attempt: r.Attempt, Error: r.Error,
		CreatedAt: r.CreatedAt, UpdatedAt: r.UpdatedAt, EndedAt: r.EndedAt, RetriedAs: r.RetriedAs}
	if s := r.Spec; s != nil {
		b.Spec = &task.Spec{Model: s.Model, Metadata: s.Metadata, Priority: s.Priority, RetryOf: s.RetryOf}
	}
	return b
}

// matches holds a record against the filters. The state is checked again: the task
// may have moved on since its row was read.
func matches(q *Query, r *task.Record) bool {
	if q.State != task.None && r.State != q.State || q.Model != "" && r.Model != q.Model || q.Reports && !r.IsReport() {
		return false
	}
	if q.ErrorKind != "" && (r.Error == nil || r.Error.Kind != q.ErrorKind) || q.Open && r.RetriedAs != "" || q.Ended && !r.State.Final() {
		return false
	}
	at := r.CreatedAt
	if q.State.Final() {
		at = r.EndedAt
	}
	if !q.Since.IsZero() && at.Before(q.Since.Truncate(time.Microsecond)) || !q.Until.IsZero() && !at.Before(q.Until) {
		return false
	}
	for k, v := range q.Metadata {
		if got, ok := r.Spec.Metadata[k]; !ok || got != v {
			return false
		}
	}
	if q.Reference != nil && !slices.Contains(q.Reference, r.TraceID()) && (r.Line == nil || !slices.Contains(q.Reference, r.Line.CustomID)) {
		return false
	}
	return q.Text == "" || hasText(r, q.Text)
}
