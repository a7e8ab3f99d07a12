package queue

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

// Backlog is the tasks of one queue that can start now, or are being claimed.
type Backlog struct {
	Name    taskactor.QueueName
	Waiting int64         // In a long queue, it includes tasks whose time has not come.
	Age     time.Duration // since the place of the first task; see task.Record.Place
}

// Backlog returns those of the wanted queues that have a task to start. It reads the store only for
// queues that are not completely in memory.
func (q *Queue) Backlog(wanted func(queue string) bool) (all []Backlog, err error) {
	now := q.o.Now()
	var long []int // indexes of all
	q.mu.Lock()
	for name, f := range q.feeds {
		if f.empty() || !wanted(name.Model) {
			continue
		}
		if err = f.load(name.Model, name.Priority, 1, now, q.o.Scan); err != nil {
			break
		}
		n, first := f.backlog(now)
		if n == 0 {
			continue
		}
		if f.more && f.visible(now) == len(f.rows) {
			long = append(long, len(all))
		}
		all = append(all, Backlog{name, int64(n), now.Sub(first)})
	}
	q.mu.Unlock()
	if len(long) == 0 || err != nil {
		return all, err
	}
	counters, err := q.o.Counters()
	var t taskactor.Tally
	t.Add(counters)
	for _, i := range long {
		all[i].Waiting = max(all[i].Waiting, t.Waiting[all[i].Name])
	}
	return all, err
}

// backlog counts the rows in memory that can be claimed or are being claimed, and returns the place
// of the first one, which is not after now.
func (f *feed) backlog(now time.Time) (n int, first time.Time) {
	n, first = f.visible(now), now
	if n > 0 {
		first = f.rows[0].Visible
	} else if at, ok := f.first(now); ok && !at.After(now) {
		n = 1
	}
	for _, h := range f.taken {
		if k, ok := taskactor.ParseReadyKey(h.key); ok && k.Visible.Before(first) {
			first = k.Visible
		}
	}
	return n + len(f.taken), first
}
