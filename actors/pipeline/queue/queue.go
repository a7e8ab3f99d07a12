package queue

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// claimWithin bounds a Claim: by then every task that can answer has.
const claimWithin = 30 * time.Second

// Queue is the waiting tasks of one owned shard, by tenant, model and priority. It hands out
// ids to claim; the tasks themselves decide. It follows the ready index as an
// Observer, so that nothing is polled. It is safe for many goroutines.
type Queue struct {
	o      *cluster.Owner
	notify func(q *Queue, name taskactor.QueueName, at time.Time) // there is, or at a time will be, something to claim; must not block

	mu      sync.Mutex
	feeds   map[taskactor.QueueName]*feed
	misfits misfits
}

// New makes the queue of a shard that is about to open. Give Observe to
// cluster.Options.Observers for taskactor.IndexReady, and call Open once the shard is open. notify is told times by this node's clock.
func New(o *cluster.Owner, notify func(q *Queue, name taskactor.QueueName, at time.Time)) *Queue {
	return &Queue{o: o, notify: notify, feeds: map[taskactor.QueueName]*feed{}, misfits: misfits{}}
}

// Resume makes the owner's clock start after the newest end of a task that an earlier owner wrote. Call it before the
// shard opens: who reads results goes on from the last end seen, and must not miss what ends now because the
// clock of the owner before was ahead.
func (q *Queue) Resume() error {
	counters, err := q.o.Counters()
	if err != nil {
		return err
	}
	var t taskactor.Tally
	t.Add(counters)
	for _, whose := range append(slices.Collect(maps.Keys(t.Tenants)), tenant.Default) {
		err := q.o.Scan(tenant.Index(taskactor.IndexEnded, whose), taskactor.EndedBound(q.o.Now()), nil, func(key, _ []byte) bool {
			if t, _, ok := entity.ParseTimeKey(key); ok {
				q.o.NotBefore(t.Add(time.Microsecond))
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Shard returns the number of the shard.
func (q *Queue) Shard() int { return q.o.Shard() }

// Local tells that the shard is owned by this node.
func (q *Queue) Local() bool { return true }

// Observe follows the ready index.
func (q *Queue) Observe(rows []persistence.Index) {
	now := q.o.Now()
	var tell map[taskactor.QueueName]time.Time
	q.mu.Lock()
	for _, r := range rows {
		k, ok := taskactor.ParseReady(r.Key, r.Value)
		if !ok {
			continue
		}
		f := q.feedLocked(k.Queue())
		if r.Delete {
			f.delete(k)
			continue
		}
		f.put(k, now)
		at := k.Visible
		if k.AtOnce && at.After(now) {
			at = now
		}
		if tell == nil {
			tell = map[taskactor.QueueName]time.Time{}
		}
		name := k.Queue()
		if t, ok := tell[name]; !ok || at.Before(t) {
			tell[name] = at
		}
	}
	q.mu.Unlock()
	for name, at := range tell {
		if at.Before(now) {
			at = now
		}
		q.notify(q, name, q.o.Local(at))
	}
}

func (q *Queue) feedLocked(name taskactor.QueueName) *feed {
	f := q.feeds[name]
	if f == nil {
		f = newFeed(name.Model, name.Priority)
		q.feeds[name] = f
		most := min(max(rowsMax/len(q.feeds), feedMin), feedMax)
		for _, other := range q.feeds {
			other.max = most // those that keep more give it back with the next row
		}
	}
	return f
}

// feedsMax is how many feeds are kept for which nothing waits: one that comes again passes what was claimed before.
const feedsMax = 256

// pruneLocked forgets feeds for which nothing waits: there is one for each tenant, model and priority that ever came.
func (q *Queue) pruneLocked() {
	if len(q.feeds) <= feedsMax {
		return
	}
	for name, f := range q.feeds {
		if f.empty() {
			delete(q.feeds, name)
		}
	}
}

// Announce notifies of every queue that may have something.
func (q *Queue) Announce() {
	q.mu.Lock()
	names := slices.Collect(maps.Keys(q.feeds))
	q.mu.Unlock()
	for _, name := range names {
		q.notify(q, name, q.o.Local(q.o.Now()))
	}
}

// Open looks for what waited before this owner, and wakes tasks that run: an attempt gets a new lease with its
// alarm, and one whose node is gone is taken back.
func (q *Queue) Open() error {
	counters, err := q.o.Counters()
	if err != nil {
		return err
	}
	var t taskactor.Tally
	t.Add(counters)
	for name := range t.Waiting {
		q.mu.Lock()
		q.feedLocked(name)
		q.mu.Unlock()
	}
	q.Announce()
	return q.wakeRunning()
}

// Next returns by this node's clock when there is something of a queue to claim: now, when there may be
// rows on disk that are not in memory, else when the first in memory may be claimed. ok
// is false when nothing waits.
func (q *Queue) Next(name taskactor.QueueName) (at time.Time, ok bool) {
	now := q.o.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for one := range name.Each() {
		if f := q.feeds[one]; f != nil {
			if first, waits := f.first(now); waits && (!ok || first.Before(at)) {
				at, ok = first, true
			}
		}
	}
	return q.o.Local(at), ok
}

// Places returns by which times the first tasks of a queue stand that can be claimed, up to n, the first one first; more tells that there are others,
// or may be.
func (q *Queue) Places(name taskactor.QueueName, n int) (places []time.Time, more bool) {
	now := q.o.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for one := range name.Each() {
		f := q.feeds[one]
		if f == nil {
			continue
		}
		if len(places) >= n || f.load(one.Model, one.Priority, n-len(places), now, q.o.Scan) != nil { // the claim says why
			return places, true
		}
		at, others := f.places(n-len(places), now)
		places, more = append(places, at...), more || others
	}
	return places, more
}

// First is Places as far as they are in memory.
func (q *Queue) First(name taskactor.QueueName, n int) (places []time.Time) {
	now := q.o.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for one := range name.Each() {
		if f := q.feeds[one]; f != nil && len(places) < n {
			at, _ := f.places(n-len(places), now)
			places = append(places, at...)
		}
	}
	return places
}

// Claim takes up to n tasks of a queue and makes them
// running under one group append. done gets what was claimed, maybe fewer, once,
// from another goroutine or this one.
func (q *Queue) Claim(name taskactor.QueueName, n int, c *taskactor.Claim, done func([]*task.Work, error)) {
	keys, err := q.take(name, n, c)
	if len(keys) == 0 {
		done(nil, err)
		return
	}
	g := &claimed{left: len(keys), works: make([]*task.Work, 0, len(keys)), done: done}
	g.limit = time.AfterFunc(claimWithin, func() { g.over(q, keys) })
	for _, k := range keys {
		q.o.Tell(&cluster.Envelope{Key: taskactor.Key(k.ID), Msg: c, Reply: func(v any, err error) {
			if e, ok := errors.AsType[*taskactor.TooLong](err); ok {
				q.mu.Lock()
				q.misfits.note(k.ID, c, e.Until, q.o.Now())
				q.mu.Unlock()
			}
			switch fault.KindOf(err) {
			case fault.Conflict, fault.NotFound: // not pending: its row is gone, or about to go
				q.mu.Lock()
				q.feedLocked(k.Queue()).forget(k, q.o.Now())
				q.mu.Unlock()
			default:
				if err != nil {
					q.mu.Lock()
					q.feedLocked(k.Queue()).putBack(k, q.o.Now())
					q.mu.Unlock()
				}
			}
			w, _ := v.(*task.Work)
			if w != nil {
				w.Claimed(taskactor.Teller(q.o.Router()))
			}
			g.add(w, err)
		}})
	}
}

func (q *Queue) take(name taskactor.QueueName, n int, c *taskactor.Claim) (keys []taskactor.ReadyKey, err error) {
	now, others := q.o.Now(), false
	q.mu.Lock()
	defer q.mu.Unlock()
	for one := range name.Each() {
		f := q.feeds[one]
		if f == nil || len(keys) >= n {
			continue
		}
		got, some, err := q.misfits.take(f, n-len(keys), c, now, func(want int) error { return f.load(one.Model, one.Priority, want, now, q.o.Scan) })
		keys, others = append(keys, got...), others || some
		if err != nil {
			return keys, err
		}
	}
	if len(keys) == 0 && others {
		return nil, taskactor.ErrOthers
	}
	return keys, nil
}

// claimed gathers the answers of one Claim.
type claimed struct {
	mu    sync.Mutex
	left  int
	works []*task.Work
	err   error // of the newest that was not a plain refusal
	done  func([]*task.Work, error)
	ended bool
	limit *time.Timer
}

func (g *claimed) add(w *task.Work, err error) {
	g.mu.Lock()
	if g.ended {
		g.mu.Unlock()
		if w != nil {
			w.GiveBack("its claim was answered too late")
		}
		return
	}
	if w != nil {
		g.works = append(g.works, w)
	}
	if _, other := errors.AsType[*taskactor.TooLong](err); err != nil && !errors.Is(err, taskactor.ErrFull) && !other && fault.KindOf(err) != fault.Conflict {
		g.err = err
	}
	g.left--
	g.ended = g.left == 0
	last := g.ended
	g.mu.Unlock()
	if last {
		g.limit.Stop()
		g.done(g.works, g.err)
	}
}

// over ends a Claim that some task never answered, because it crashed or its shard
// closed under it: what did not answer may be claimed again.
func (g *claimed) over(q *Queue, keys []taskactor.ReadyKey) {
	g.mu.Lock()
	if g.ended {
		g.mu.Unlock()
		return
	}
	g.ended = true
	got := map[string]bool{}
	for _, w := range g.works {
		got[w.ID] = true
	}
	err := fault.New(fault.Timeout, "task.claim", "", "%d of %d tasks did not answer in %v", g.left, len(keys), claimWithin)
	g.mu.Unlock()
	now := q.o.Now()
	q.mu.Lock()
	for _, k := range keys {
		if !got[k.ID] {
			q.feedLocked(k.Queue()).putBack(k, now) // a no-op for those that did answer
		}
	}
	q.mu.Unlock()
	g.done(g.works, err)
}

// Reconcile compares what the queue believes with the shard's exact counters, and
// wakes what should be awake. It heals what an observer never heard of: a write whose
// outcome was unknown when its appender gave up. Cheap when nothing is wrong.
func (q *Queue) Reconcile() error {
	counters, err := q.o.Counters()
	if err != nil {
		return err
	}
	var t taskactor.Tally
	t.Add(counters)
	var tell []taskactor.QueueName
	q.mu.Lock()
	q.pruneLocked()
	for name := range t.Waiting {
		f := q.feedLocked(name)
		if len(f.rows) == 0 && len(f.taken) == 0 && !f.more {
			f.restart(name.Model, name.Priority)
		}
		if f.more {
			tell = append(tell, name)
		}
	}
	q.mu.Unlock()
	for _, name := range tell {
		q.notify(q, name, q.o.Local(q.o.Now()))
	}
	return q.wakeRunning()
}

// wakeRunning lets every running task look at its lease: those that are awake only
// set their alarm again.
func (q *Queue) wakeRunning() error {
	return q.UnderWay(func(r taskactor.UnderWay) { q.Wake(r.ID) })
}

// UnderWay calls f with each attempt that is journaled as under way.
func (q *Queue) UnderWay(f func(taskactor.UnderWay)) error {
	return q.o.Scan(taskactor.IndexRunning, nil, nil, func(id, value []byte) bool {
		f(taskactor.ParseUnderWay(id, value))
		return true
	})
}

// Wake lets a task look at what became of its attempt.
func (q *Queue) Wake(id string) {
	q.o.Tell(&cluster.Envelope{Key: taskactor.Key(id), Msg: cluster.Wake{}})
}

// Return takes an attempt back that its node does not have.
func (q *Queue) Return(r taskactor.UnderWay, reason string) {
	q.o.Tell(&cluster.Envelope{Key: taskactor.Key(r.ID), Msg: &task.Return{Attempt: r.Attempt, Epoch: r.Epoch, Reason: reason}})
}

// Waiting returns up to limit queues of which something waits, with the time of the first of each by this node's clock.
func (q *Queue) Waiting(serves func(queue string) bool, limit int) map[taskactor.QueueName]time.Time {
	now := q.o.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	out := map[taskactor.QueueName]time.Time{}
	for name, f := range q.feeds {
		if at, ok := f.first(now); ok && len(out) < limit && serves(name.Model) {
			out[name] = q.o.Local(at)
		}
	}
	return out
}
