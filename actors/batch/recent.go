package batch

import (
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/task"
)

const recentBytes = 32 << 20 // of the recent answers of a node

// lineKey identifies a line. The id of a deleted batch can be used again, so it has the time too.
type lineKey struct {
	batch   string
	created int64
	number  uint64
}

func lineKeyOf(batch string, created time.Time, number uint64) lineKey {
	return lineKey{batch, created.UnixMicro(), number}
}

// recentAnswers keeps the outcomes of the lines that a node has read last. Reading a task costs a
// tenth of running it, and the cache, dependent cells, equal cells and the download all need the
// same ones. It is safe for many goroutines, and the zero value is ready.
type recentAnswers struct {
	mu         sync.Mutex
	young, old map[lineKey]columns.Answer
	size       int // of young
}

func (a *recentAnswers) get(key lineKey) (columns.Answer, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	v, ok := a.young[key]
	if !ok {
		v, ok = a.old[key]
	}
	return v, ok
}

// put keeps the outcome of a line if it has ended, because only then it never changes.
func (a *recentAnswers) put(key lineKey, r *task.Record) {
	if !r.State.Final() {
		return
	}
	v := answerOf(r, true)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.young == nil || a.size > recentBytes/2 {
		a.young, a.old, a.size = map[lineKey]columns.Answer{}, a.young, 0
	}
	a.young[key] = v
	a.size += 200 + len(v.Text) + len(v.Failure) + len(v.Warning) + len(v.Sources) // with the map's own
}
