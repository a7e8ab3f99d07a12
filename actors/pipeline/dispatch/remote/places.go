package remote

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

const (
	placesMax = 8          // of one queue that are told
	knownMax  = waitingMax // queues of a shard elsewhere of which they are remembered; beyond: all are forgotten, and told again
)

// places are the times by which the first tasks of a queue stand, as they travel: microseconds since 1970, each less the one before. An older node tells
// none. They need no common clock: they are part of the tasks.
type places []int64

func placesOf(at []time.Time) (ps places) {
	last := int64(0)
	for _, t := range at[:min(len(at), placesMax)] {
		now := t.UnixMicro()
		ps = append(ps, now-last)
		last = now
	}
	return ps
}

func (ps places) times() (at []time.Time) {
	sum := int64(0)
	for _, p := range ps[:min(len(ps), placesMax)] {
		sum += p
		at = append(at, time.UnixMicro(sum))
	}
	return at
}

// learn remembers what was told of a queue; nothing forgets it.
func (q *Queue) learn(name taskactor.QueueName, ps places) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.learnLocked(name, ps)
}

func (q *Queue) learnLocked(name taskactor.QueueName, ps places) {
	if len(ps) == 0 {
		delete(q.known, name)
		return
	}
	if len(q.known) >= knownMax {
		clear(q.known)
	}
	q.known[name] = ps.times()
}

// Places returns what was told last of a queue: others may have claimed some of it since.
func (q *Queue) Places(name taskactor.QueueName, n int) ([]time.Time, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := q.known[name]
	return at[:min(n, len(at))], true
}
