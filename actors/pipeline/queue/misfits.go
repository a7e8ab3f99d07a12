package queue

import (
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
)

const (
	misfitsMax = 4096 // that a queue remembers; beyond: it asks the tasks again
	asideMax   = 128  // of them, that one claim looks behind
)

// misfits is which tasks of a queue are too long for which engines, until when.
type misfits map[misfit]time.Time

type misfit struct{ id, node, engine string }

func (m misfits) note(id string, c *taskactor.Claim, until, now time.Time) {
	if len(m) >= misfitsMax {
		for k, t := range m {
			if !t.After(now) {
				delete(m, k)
			}
		}
	}
	if len(m) >= misfitsMax {
		clear(m)
	}
	m[misfit{id, c.Node, c.Engine}] = until
}

// take is the feed's, but for what is too long for who claims. others tells that there is such.
func (m misfits) take(f *feed, n int, c *taskactor.Claim, now time.Time, load func(want int) error) (keys []taskactor.ReadyKey, others bool, err error) {
	var aside []taskactor.ReadyKey
	for len(keys) < n && len(aside) < asideMax {
		if err = load(n - len(keys)); err != nil {
			break
		}
		got := f.take(n-len(keys), now, c.Prefer)
		for _, k := range got {
			if m[misfit{k.ID, c.Node, c.Engine}].After(now) {
				aside = append(aside, k)
			} else {
				keys = append(keys, k)
			}
		}
		if len(got) == 0 || len(m) == 0 {
			break
		}
	}
	for _, k := range aside {
		f.putBack(k, now)
	}
	return keys, len(aside) > 0, err
}
