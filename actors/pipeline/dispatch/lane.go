package dispatch

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch/fair"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// lane is where something of one tenant, model and priority waits.
type lane struct {
	fair.Lane
	hints []*hint // one a shard
}

// hint says that a shard may have something of a lane at a time.
type hint struct {
	lane   *lane
	queue  Queue
	name   taskactor.QueueName
	at     time.Time
	count  uint64              // Ready messages so far: tells a stale "empty" from a fresh one
	asked  bool                // a claim is under way
	passed int                 // times that others of the lane were asked since it was
	gone   bool                // dropped from its lane
	rests  map[*slot]time.Time // engines for which there was nothing but for others; they ask again then
}

// rest keeps an engine from asking a shard for a while, and nobody else.
func (h *hint) rest(s *slot, until time.Time) {
	if h.rests == nil {
		h.rests = map[*slot]time.Time{}
	}
	h.rests[s] = until
}

// resting tells whether an engine is kept from asking, and until when.
func (h *hint) resting(s *slot, now time.Time) (until time.Time, rests bool) {
	if until = h.rests[s]; until.After(now) {
		return until, true
	}
	delete(h.rests, s)
	return until, false
}

// laneOf is the lane of a queue. What an older node tells of counts as most of it is.
func laneOf(n taskactor.QueueName) fair.Lane {
	l := fair.Lane{Tenant: task.SplitQueue(n.Model).Tenant, Queue: n.Model, Priority: n.Priority}
	if l.Priority == taskactor.AnyPriority {
		l.Priority = task.PriorityDefault
	}
	return l
}

func (b *Dispatcher) ready(m *Ready) {
	key := laneOf(m.Name)
	l := b.lanes[key]
	if l == nil {
		l = &lane{Lane: key}
		b.lanes[key] = l
	}
	for _, h := range l.hints {
		if h.queue == m.Queue && h.name == m.Name {
			h.count++
			if m.At.Before(h.at) {
				h.at = m.At
			}
			return
		}
	}
	l.hints = append(l.hints, &hint{lane: l, queue: m.Queue, name: m.Name, at: m.At, count: 1})
}

// drop forgets a shard that has nothing of a lane any more.
func (b *Dispatcher) drop(h *hint) {
	h.gone = true
	l := h.lane
	if l.hints = slices.DeleteFunc(l.hints, func(x *hint) bool { return x == h }); len(l.hints) == 0 {
		delete(b.lanes, l.Lane)
		b.turns.Close(l.Lane)
	}
}

// due returns the shards that may be asked now.
func (l *lane) due(now time.Time) (asks []*hint) {
	for _, h := range l.hints {
		if !h.asked && !h.at.After(now) {
			asks = append(asks, h)
		}
	}
	return asks
}
