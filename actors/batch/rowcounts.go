package batch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/tableindex"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// Limits of counting rows for lists.
const (
	countsPatience = 300 * time.Millisecond // Then a list does without the counts that are not ready.
	countsKept     = 4096                   // batches
	largeRows      = 10_000
	largeCountsMax = 2 // tables with more than largeRows that are counted at once
)

// RowCounts counts all rows by their state.
type RowCounts struct {
	Answered uint64 `json:"answered"`
	Warning  uint64 `json:"warning"`
	Pending  uint64 `json:"pending"`
	Failed   uint64 `json:"failed"`
	Doubtful uint64 `json:"doubtful" doc:"Rows in any state with a warning, or with a confidence below 0.8."`
}

// Total returns the number of all rows.
func (n *RowCounts) Total() uint64 { return n.Answered + n.Warning + n.Pending + n.Failed }

// flawless reports whether the state of the batch shows that each cell has a good answer. A step or
// a collection can give an answer that does not fit the columns.
func (x *answered) flawless() bool {
	s := x.s
	return s.Phase == Completed && s.Failed+s.Incomplete+s.Warned+x.head.Refused == 0 && x.head.Counted && len(x.batches) == 1 &&
		!slices.ContainsFunc(x.q.Asks, func(a columns.Ask) bool { return len(a.Confidence) > 0 || a.Schema != nil && !a.TakesExamples() })
}

func (x *answered) countRows() (counts *RowCounts, err error) {
	if x.flawless() {
		return &RowCounts{Answered: x.planned}, nil
	}
	err = x.withIndex(func(index *tableindex.Index) error {
		n, err := index.Counts(x.ctx)
		counts = &RowCounts{Answered: n.ByState[tableindex.Answered], Warning: n.ByState[tableindex.Warning],
			Pending: n.ByState[tableindex.Pending], Failed: n.ByState[tableindex.Failed], Doubtful: n.Doubtful}
		return err
	})
	return counts, err
}

// rowCounter remembers the counts of batches, so that a list needs no index for one that has ended.
type rowCounter struct {
	large chan struct{}

	mu      sync.Mutex
	batches map[lineKey]*rowCount
}

type rowCount struct {
	counts *RowCounts    // the newest; may be nil
	final  bool          // The batch had ended before they were counted.
	done   chan struct{} // is closed at the end of the count that runs; nil: none runs
}

// CountRows returns the counts of rows for each batch, or nil if it has no rows or they are not
// counted yet. Counting goes on in the background, and a later call has the result.
func (b *Batches) CountRows(ctx context.Context, items []Item) []*RowCounts {
	ctx, cancel := context.WithTimeout(ctx, countsPatience)
	defer cancel()
	entries, waits := make([]*rowCount, len(items)), make([]chan struct{}, 0, len(items))
	for i := range items {
		if items[i].State.Header.Table == nil {
			continue
		}
		var done chan struct{}
		if entries[i], done = b.startCount(items[i]); done != nil {
			waits = append(waits, done)
		}
	}
	for _, done := range waits {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	b.counter.mu.Lock()
	defer b.counter.mu.Unlock()
	all := make([]*RowCounts, len(items))
	for i, e := range entries {
		if e != nil && (e.final || !items[i].State.Phase.Final()) { // An ended batch never shows older counts.
			all[i] = e.counts
		}
	}
	return all
}

// startCount starts to count a batch, unless that is needless. done is nil if no count runs.
func (b *Batches) startCount(item Item) (e *rowCount, done chan struct{}) {
	c, key := &b.counter, lineKeyOf(item.ID, item.State.CreatedAt, 0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if e = c.batches[key]; e == nil {
		if c.batches == nil {
			c.batches = map[lineKey]*rowCount{}
		}
		maps.DeleteFunc(c.batches, func(_ lineKey, o *rowCount) bool { return len(c.batches) >= countsKept && o.done == nil })
		e = &rowCount{}
		c.batches[key] = e
	}
	if e.final || e.done != nil {
		return e, e.done
	}
	started := b.indexes.Go(func(ctx context.Context) {
		counts, err := b.countBatch(tenant.With(ctx, tenant.Of(item.ID)), item.ID)
		c.mu.Lock()
		defer c.mu.Unlock()
		if err == nil { // The route of the rows reports an error.
			e.counts, e.final = counts, item.State.Phase.Final()
		}
		close(e.done)
		e.done = nil
	})
	if started {
		e.done = make(chan struct{})
	}
	return e, e.done
}

func (b *Batches) countBatch(ctx context.Context, id string) (*RowCounts, error) {
	x, _, err := b.openAnswered(ctx, id)
	if err != nil {
		return nil, err
	}
	defer x.close() //nolint:errcheck // It was only read.
	if x.s.Header.Cells == "" {
		return nil, nil
	}
	if x.planned > largeRows && !x.flawless() {
		select {
		case b.counter.large <- struct{}{}:
			defer func() { <-b.counter.large }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return x.countRows()
}
