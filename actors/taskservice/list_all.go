package taskservice

import (
	"context"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	allStreams  = 4096 // indexes that a list of all tenants' tasks merges: one for each tenant and shard
	allAtOnce   = 32   // of them that are asked for their first rows at once
	allRowsMin  = 4    // rows that are read of one at a time
	allCursor   = "*"  // begins the cursors of such a list, which are one key for all indexes
	allInShard0 = 0    // where a cursor has that key
)

// listAll merges the indexes of all tenants that have such tasks. All of them are in the order of their keys, so that one key says how far a reader is.
func (s *Service) listAll(ctx context.Context, l *look) error {
	text, ours := strings.CutPrefix(l.q.Cursor, allCursor)
	cur, err := parseCursor(text)
	if err == nil && l.q.Cursor != "" && (!ours || len(cur[allInShard0]) == 0) {
		err = fault.New(fault.Invalid, "task.list", "cursor", "does not belong to a list of all tenants' tasks").WithRemedy("use next_cursor of the previous page with the same parameters")
	}
	if err == nil && l.q.Batch != "" {
		err = errBatchOfAll()
	}
	if err != nil {
		return err
	}
	last := cur[allInShard0]
	ss, err := s.allStreams(ctx, &l.q, last)
	if err == nil {
		err = l.page(ctx, ss, func(string) bool { return true }, func(st *stream) { last = st.last })
	}
	if !l.more(err) {
		return err
	}
	if last == nil {
		sp := spanOf(&l.q, tenant.Default)
		last = sp.start()
	}
	l.found.Next = allCursor + cursor{allInShard0: last}.String()
	return nil
}

// allStreams opens the indexes of all tenants behind a key.
func (s *Service) allStreams(ctx context.Context, q *Query, last []byte) (ss []*stream, err error) {
	tally, err := s.Tally(ctx)
	if err != nil {
		return nil, err
	}
	names := tenantsWith(&tally, q.State)
	if err := tooMany(len(names), s.o.Shards); err != nil {
		return nil, err
	}
	from := cursor{}
	if last != nil {
		for n := range s.o.Shards {
			from[n] = last
		}
	}
	for _, name := range names {
		ss = append(ss, s.streams(ctx, from, spanOf(q, name), nil)...)
	}
	return ss, begin(ctx, ss, q.Limit)
}

// tooMany refuses a list that would read too many indexes.
func tooMany(tenants, shards int) error {
	if tenants*shards <= allStreams {
		return nil
	}
	return fault.New(fault.Invalid, "task.list", "tenant", "%d tenants have such tasks, but one list can include at most %d with %d shards", tenants, allStreams/shards, shards).
		WithRemedy("name one tenant; only pending and running tasks can be listed for any number of tenants")
}

// begin reads the first rows of many streams, of which a page needs few.
func begin(ctx context.Context, ss []*stream, limit int) error {
	for _, st := range ss {
		st.few, st.ahead = max(allRowsMin, limit/len(ss)), min(st.ahead, 1+limit/len(ss))
		st.bytes = aheadBytes / len(ss)
	}
	return heads(ctx, ss)
}

// Tenants returns the tenants that have tasks, and the default one.
func (s *Service) Tenants(ctx context.Context) ([]string, error) {
	tally, err := s.Tally(ctx)
	names := tenantsWith(&tally, task.None)
	if !slices.Contains(names, tenant.Default) {
		names = append(names, tenant.Default)
	}
	return names, err
}

// tenantsWith returns the tenants that have tasks in a state, or with task.None any.
func tenantsWith(t *taskactor.Tally, state task.State) (names []string) {
	has := func(n map[task.State]int64) bool {
		if state != task.None {
			return n[state] > 0
		}
		for _, c := range n {
			if c > 0 {
				return true
			}
		}
		return false
	}
	if has(t.Of(tenant.Default)) {
		names = append(names, tenant.Default)
	}
	for name, n := range t.Tenants {
		if has(n) {
			names = append(names, name)
		}
	}
	return names
}
