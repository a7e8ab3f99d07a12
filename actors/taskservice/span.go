package taskservice

import (
	"bytes"
	"context"
	"encoding/binary"
	"iter"
	"math"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// span is the part of an index that a query reads, on every shard.
type span struct {
	index    string
	prefix   []byte // all keys begin so
	from, to []byte // from <= key < to; nil: no bound
	back     bool   // in descending order of the keys
	parse    func(key []byte) (id string, ok bool)
	skip     func(id string, r cluster.IndexRow) bool // the row alone says that the task is not wanted; may be nil
}

func (sp *span) rows(all []cluster.IndexRow) (rows []indexRow) {
	for _, r := range all {
		if id, ok := sp.parse(r.Key); ok {
			skip := task.IsSubtask(tenant.Bare(id)) || sp.skip != nil && sp.skip(id, r)
			rows = append(rows, indexRow{sort: r.Key, key: r.Key, id: id, skip: skip})
		}
	}
	return rows
}

// start is a key before the first of the span, in its order: a cursor without progress.
func (sp *span) start() []byte {
	if sp.back {
		return append(bytes.Clone(sp.prefix), bytes.Repeat([]byte{math.MaxUint8}, 9)...)
	}
	return append(bytes.Clone(sp.prefix), 0) // no key is so short
}

// ending bounds a span whose keys have the time at which a task ended behind the prefix.
func (sp *span) ending(q *Query) {
	sp.from, sp.to = sp.prefix, after(sp.prefix)
	if !q.Since.IsZero() {
		sp.from = append(bytes.Clone(sp.prefix), taskactor.EndedBound(q.Since)...)
	}
	if !q.Until.IsZero() {
		sp.to = append(bytes.Clone(sp.prefix), taskactor.EndedBound(q.Until)...)
	}
}

// after is the first key behind all that begin with a prefix.
func after(prefix []byte) []byte {
	if len(prefix) == 0 {
		return nil
	}
	to := bytes.Clone(prefix)
	to[len(to)-1]++
	return to
}

// oneIndex tells whether one index has the tasks of all tenants in the order that a query wants.
func oneIndex(q *Query) bool {
	return (q.State == task.Pending || q.State == task.Running) && !q.Newest
}

// spanOf chooses the index that has a state's tasks in the order that a query wants. What waits and runs is in one index for all tenants, whose
// order only the operator's lists show: a cursor there may tell ids of others. Another tenant's come out of all of its own.
func spanOf(q *Query, whose string) span {
	byTime := func(key []byte) (string, bool) { _, id, ok := entity.ParseTimeKey(key); return id, ok }
	switch s := q.State; {
	case s == task.Completed:
		sp := span{index: tenant.Index(taskactor.IndexEnded, whose), parse: byTime, back: q.Newest,
			skip: func(_ string, r cluster.IndexRow) bool { return len(r.Value) > 0 && r.Value[0] != byte(task.Completed) }}
		sp.ending(q)
		return sp
	case s.Final():
		sp := span{index: tenant.Index(taskactor.IndexTrouble, whose), prefix: taskactor.TroublePrefix(s), back: q.Newest,
			parse: func(key []byte) (string, bool) { return byTime(key[1:]) }}
		sp.ending(q)
		return sp
	case whose == tenant.Default && s == task.Pending && oneIndex(q):
		sp := span{index: taskactor.IndexReady, parse: func(key []byte) (string, bool) { k, ok := taskactor.ParseReadyKey(key); return k.ID, ok }}
		if q.Model != "" {
			sp.skip = func(_ string, r cluster.IndexRow) bool {
				k, _ := taskactor.ParseReady(r.Key, r.Value)
				return k.Own && task.SplitQueue(k.Model).Model != q.Model
			}
		}
		return sp
	case whose == tenant.Default && s == task.Running && oneIndex(q):
		return span{index: taskactor.IndexRunning, parse: func(key []byte) (string, bool) { return string(key), true }}
	}
	sp := span{index: tenant.Index(taskactor.IndexAll, whose), parse: byTime} // the newest first
	if !q.Until.IsZero() {
		sp.from = entity.NewestKey(q.Until.Add(-time.Microsecond), "")
	}
	if !q.Since.IsZero() {
		sp.to = entity.NewestKey(q.Since.Add(-time.Microsecond), "")
	}
	return sp
}

// lineSpan is the ended lines of a batch, as they ended.
func lineSpan(q *Query, batchID string) span {
	sp := span{index: taskactor.IndexLineEnd, prefix: taskactor.LinePrefix(batchID), back: q.Newest,
		parse: func(key []byte) (string, bool) {
			_, _, number, ok := taskactor.ParseLineEndKey(key)
			return batch.LineID(batchID, number), ok
		},
		skip: func(_ string, r cluster.IndexRow) bool {
			row, ok := taskactor.ParseLineRow(r.Value)
			return ok && q.State != task.None && row.Failed != (q.State != task.Completed)
		}}
	sp.ending(q)
	return sp
}

// linesOf opens the lines of the query's batch: ended ones as they ended, what waits and runs where all such tasks are, and else as in the input.
func (s *Service) linesOf(ctx context.Context, l *look, sp *span, cur cursor) ([]*stream, error) {
	if l.q.All {
		return nil, errBatchOfAll()
	}
	batchID := tenant.Own(ctx, l.q.Batch)
	lines, err := s.o.Batch(ctx, batchID)
	if err != nil {
		return nil, err
	}
	switch {
	case l.q.State.Final():
		*sp = lineSpan(&l.q, batchID)
	case sp.index == taskactor.IndexReady, sp.index == taskactor.IndexRunning:
		sp.skip = func(id string, _ cluster.IndexRow) bool { return !strings.HasPrefix(id, batchID+"-") }
	default:
		*sp = span{index: taskactor.IndexLine, prefix: taskactor.LinePrefix(batchID), back: l.q.Newest}
	}
	for _, key := range cur {
		if !bytes.HasPrefix(key, sp.prefix) {
			return nil, fault.New(fault.Invalid, "task.list", "cursor", "belongs to a different list").WithRemedy("use next_cursor of the previous page with the same parameters")
		}
	}
	ss := s.streams(ctx, cur, *sp, nil)
	if sp.parse == nil { // no index has the lines that have not ended: they are counted
		for n, st := range ss {
			st.read = func(from []byte, max int) (rows []indexRow, ended bool, err error) {
				for number := range numbers(from, sp.prefix, lines, sp.back) {
					if id := batch.LineID(batchID, number); s.o.System.Router.ShardOf(taskactor.Key(id)) == n {
						key := taskactor.LineKey(batchID, number)
						if rows = append(rows, indexRow{sort: key, key: key, id: id}); len(rows) == max {
							return rows, false, nil
						}
					}
				}
				return rows, true, nil
			}
		}
	}
	return ss, nil
}

func errBatchOfAll() error {
	return fault.New(fault.Invalid, "task.list", "batch", "cannot be combined with all tenants").WithRemedy("name the tenant of the batch")
}

// numbers walks the numbers of a batch's lines: up from the key from on, or back, down from before it.
func numbers(from, prefix []byte, lines uint64, back bool) iter.Seq[uint64] {
	at, begun := uint64(0), len(from) >= len(prefix)+8
	if begun {
		at = min(binary.BigEndian.Uint64(from[len(prefix):]), lines)
	}
	return func(yield func(uint64) bool) {
		if back {
			if !begun {
				at = lines
			}
			for at > 0 && yield(at-1) {
				at--
			}
			return
		}
		if len(from) > len(prefix)+8 { // the first key after that of a line
			at++
		}
		for at < lines && yield(at) {
			at++
		}
	}
}
