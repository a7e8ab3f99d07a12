package taskservice

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	resultsPage  = 256 // rows read from a shard at a time
	recordsAhead = 32  // tasks read from a shard at a time

	aheadBytes = 2 << 20 // The tasks that one list or stream reads ahead have this size together.
)

// stream is one shard's index rows in order, read ahead a little, with the tasks they are of.
type stream struct {
	shard int
	rows  []indexRow
	last  []byte // key of the newest row handed out or skipped
	first []byte // key at which it begins; nil: the first of all
	back  bool   // in descending order: read gets the key before which it reads, nil for the last of all
	ended bool
	ahead int // tasks read at a time
	few   int // rows read at a time; 0: resultsPage
	bytes int // This is the stream's share of aheadBytes.
	read  func(from []byte, n int) (rows []indexRow, ended bool, err error)
	load  func(ids []string) ([]*task.Record, error) // of the first of them, at least one
}

type indexRow struct {
	sort []byte // what shards are merged by
	key  []byte
	id   string
	rec  *task.Record // nil until it is loaded
	skip bool         // the row alone says that the task is not wanted
}

// head returns the next row, reading more when needed.
func (s *stream) head() (*indexRow, error) {
	for len(s.rows) == 0 && !s.ended {
		from := s.first
		switch {
		case s.back:
			from = s.last
		case s.last != nil:
			from = append(bytes.Clone(s.last), 0) // the first key after it
		}
		rows, ended, err := s.read(from, cmp.Or(s.few, resultsPage))
		if err != nil {
			return nil, err
		}
		s.rows, s.ended = rows, ended
	}
	if len(s.rows) == 0 {
		return nil, nil
	}
	return &s.rows[0], nil
}

// record returns the task of the next row; nil when it is gone.
func (s *stream) record() (*task.Record, error) {
	if s.rows[0].rec == nil {
		ids := make([]string, min(s.ahead, len(s.rows)))
		for i := range ids {
			ids[i] = s.rows[i].id
		}
		recs, err := s.load(ids)
		if err != nil {
			return nil, err
		}
		for i, r := range recs {
			s.rows[i].rec = r
		}
		s.ahead = min(2*s.ahead, recordsAhead) // a filter may want few of many
	}
	return s.rows[0].rec, nil
}

func (s *stream) pop() {
	s.last = s.rows[0].key
	s.rows[0].rec = nil // The array would keep the task in memory.
	s.rows = s.rows[1:]
}

// heads reads the next rows of all streams that have none, side by side.
func heads(ctx context.Context, ss []*stream) error {
	var wg sync.WaitGroup
	errs := make([]error, len(ss))
	room := make(chan struct{}, allAtOnce)
	for i, st := range ss {
		if len(st.rows) > 0 || st.ended {
			continue
		}
		if err := ctx.Err(); err != nil {
			errs[i] = fault.New(fault.Timeout, "task.list", "", "%w", err)
			break
		}
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			_, errs[i] = st.head()
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// merge walks the rows of all streams in order until f returns false.
func merge(ss []*stream, f func(s *stream, r *indexRow) (bool, error)) error {
	for {
		var best *stream
		var row *indexRow
		for _, s := range ss {
			r, err := s.head()
			if err != nil {
				return err
			}
			if r != nil && (best == nil || bytes.Compare(r.sort, row.sort) < 0 != s.back) {
				best, row = s, r
			}
		}
		if best == nil {
			return nil
		}
		if more, err := f(best, row); err != nil || !more {
			return err
		}
	}
}

// streams opens an index on every shard behind the cursor. settled, unless it is nil, makes the key at which each stream ends of the time
// up to which its rows are complete now.
func (s *Service) streams(ctx context.Context, cur cursor, sp span, settled func(time.Time) []byte) []*stream {
	ss := make([]*stream, s.o.Shards)
	for n := range ss {
		st := &stream{shard: n, last: cur[n], first: sp.from, back: sp.back, ahead: recordsAhead, bytes: aheadBytes / len(ss)}
		scan := func(from, to []byte, max int) (cluster.Page, error) {
			return s.o.System.Router.Scan(ctx, n, sp.index, from, to, max)
		}
		end := sp.to
		asked := false
		st.read = func(from []byte, max int) (rows []indexRow, ended bool, err error) {
			if settled != nil && !asked {
				// How far the index is complete is asked first: what settled by then is in the pages. It is the shard's own
				// time, whatever other clocks say, and asked once: a reader comes to an end while tasks go on ending.
				p, err := scan(nil, nil, 0)
				if err != nil {
					return nil, false, err
				}
				end, asked = settled(p.Complete()), true
			}
			if bytes.Compare(from, sp.from) < 0 { // a cursor from before any row
				from = sp.from
			}
			p, err := scan(from, end, max)
			if err != nil {
				return nil, false, err
			}
			rows = sp.rows(p.Rows)
			return rows, p.Ended || len(rows) == 0, nil
		}
		if sp.back {
			st.read = func(before []byte, max int) ([]indexRow, bool, error) {
				if before == nil || sp.to != nil && bytes.Compare(before, sp.to) > 0 {
					before = sp.to
				}
				p, err := s.o.System.Router.ScanBack(ctx, n, sp.index, sp.from, before, max)
				rows := sp.rows(p.Rows)
				return rows, p.Ended || len(rows) == 0, err
			}
		}
		st.load = func(ids []string) ([]*task.Record, error) { return s.records(ctx, n, ids, st.bytes) }
		ss[n] = st
	}
	return ss
}

// records returns the first of some tasks of a shard, at least one, and else at most size bytes.
func (s *Service) records(ctx context.Context, shard int, ids []string, size int) ([]*task.Record, error) {
	keys := make([]persistence.Key, len(ids))
	for i, id := range ids {
		keys[i] = taskactor.Key(id)
	}
	logs, err := s.o.System.Router.ReadUpTo(ctx, shard, keys, size)
	if err != nil {
		return nil, err
	}
	recs := make([]*task.Record, len(logs))
	var pace cluster.Pacer
	for i, l := range logs {
		pace.Did(l.Size())
		r, _, err := s.o.System.Tasks.Fold(ids[i], l)
		if err != nil {
			return nil, err
		}
		if r.State != task.None { // else it was deleted since its row was read
			recs[i] = &r
		}
	}
	return recs, nil
}
