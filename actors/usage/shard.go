package usage

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// foldKey is the journal of the folds. Each shard has its own. Its sequence number makes a repeated
// fold harmless, and tells a reader whether a fold happened during the read.
var foldKey = persistence.Key{Kind: "autoglm.usage", ID: "folds"}

// Limits of one fold. They keep its write below persistence.AppendMax.
const (
	foldRowsMax = 1000 // pending rows
	foldSumsMax = 200  // rows of indexDays
)

// owner is what a shard needs of *cluster.Owner.
type owner interface {
	Read(key persistence.Key, after uint64) (persistence.Log, error)
	Scan(index string, from, to []byte, f func(key, value []byte) bool) error
	Append(w persistence.Write, done func(persistence.Outcome, error))
	Settled() time.Time
}

// shard is the usage of one shard under one owner. One goroutine folds, and many may read.
type shard struct {
	o      owner
	polled atomic.Bool // totals was called since the last fold

	// No pending row has a key before start, so scans skip the tombstones of folded rows.
	start atomic.Pointer[[]byte]
	// No write with a key before settled was under way when the previous fold began.
	settled []byte
}

// fold moves pending rows into the sums with one write, and tells whether more rows are waiting.
func (s *shard) fold(ctx context.Context) (more bool, err error) {
	settled := binary.BigEndian.AppendUint64(nil, uint64(s.o.Settled().UnixMicro()))
	w := persistence.Write{Key: foldKey, Data: []byte("fold"), Snap: &persistence.Snapshot{State: []byte("{}"), Truncate: true}}
	if w.After, err = s.sequence(); err != nil {
		return false, err
	}
	days := sums{}
	var next []byte // the first row that stays pending
	err = s.scan(indexPending, s.first(), nil, func(key, value []byte) (bool, error) {
		if len(w.Index) >= foldRowsMax || len(days) >= foldSumsMax {
			next = bytes.Clone(key)
			return false, nil
		}
		w.Index = append(w.Index, persistence.Index{Name: indexPending, Key: bytes.Clone(key), Delete: true})
		return true, parsePending(key, value, func(r Row) { days.add(r.Key, r.Counts) })
	})
	if err == nil && len(w.Index) > 0 {
		err = s.commit(ctx, w, days)
	}
	if err != nil {
		return false, err
	}
	// A write whose outcome was unknown can still be applied, but not after a later write of this
	// owner. So this scan saw every row before the time at which the previous fold began.
	start := s.settled
	if next != nil && bytes.Compare(next, start) < 0 {
		start = next
	}
	s.start.Store(&start)
	if len(w.Index) > 0 {
		s.settled = settled
	}
	return next != nil, nil
}

// commit adds the new sums to a write that deletes pending rows, and makes the write durable.
func (s *shard) commit(ctx context.Context, w persistence.Write, days sums) error {
	periods := sums{}
	for k, counts := range days {
		k.Model = ""
		periods.add(k, counts)
		periods.add(k.month(), counts)
	}
	for index, added := range map[string]sums{indexDays: days, indexPeriods: periods} {
		for k, counts := range added {
			key := k.bytes()
			err := s.sums(index, key, append(k.bytes(), 0), func(old Row) bool {
				counts = counts.Plus(old.Counts)
				return false
			})
			if err != nil {
				return err
			}
			w.Index = append(w.Index, persistence.Index{Name: index, Key: key, Value: counts.append(nil)})
		}
	}
	done := make(chan error, 1)
	s.o.Append(w, func(_ persistence.Outcome, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fault.New(fault.Timeout, "usage.fold", "", "%w", context.Cause(ctx))
	}
}

// read calls stored, which reads sums, and then calls pending with the pending rows. If a fold
// moved rows meanwhile, read begins again, so stored must also reset the result.
func (s *shard) read(ctx context.Context, stored func() error, pending func(Row)) error {
	for ctx.Err() == nil {
		before, err := s.sequence()
		if err == nil {
			err = stored()
		}
		if err == nil {
			err = s.scan(indexPending, s.first(), nil, func(key, value []byte) (bool, error) {
				return true, parsePending(key, value, pending)
			})
		}
		if err != nil {
			return err
		}
		if after, err := s.sequence(); err != nil || after == before {
			return err
		}
	}
	return fault.New(fault.Timeout, "usage.read", "", "%w", context.Cause(ctx))
}

func (s *shard) sequence() (uint64, error) {
	l, err := s.o.Read(foldKey, 0)
	return l.Last, err
}

func (s *shard) first() []byte {
	if start := s.start.Load(); start != nil {
		return *start
	}
	return nil
}

// sums calls f with the rows of indexDays or indexPeriods until f returns false.
func (s *shard) sums(index string, from, to []byte, f func(Row) bool) error {
	return s.scan(index, from, to, func(key, value []byte) (bool, error) {
		row, err := parseSum(key, value)
		return err == nil && f(row), err
	})
}

// scan is owner.Scan with a function that can fail.
func (s *shard) scan(index string, from, to []byte, f func(key, value []byte) (bool, error)) (failed error) {
	err := s.o.Scan(index, from, to, func(key, value []byte) (more bool) {
		more, failed = f(key, value)
		return more && failed == nil
	})
	if err != nil {
		return err
	}
	return failed
}
