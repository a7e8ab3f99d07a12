package batch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of the child processes that read tables on a node.
const (
	childrenMax    = 8
	childrenShared = 4 // The other slots are only for the first child of a childKey.
	expansionsMax  = 2 // of one tenant

	childWait = 30 * time.Second // of a request for a slot
)

// childKey is what a child works for. A tenant's expansions and its requests count separately, so
// that a preview does not wait for a long expansion.
type childKey struct {
	tenant    string
	expansion bool
}

// mayStart decides whether a key that has own of all running children gets another one. One tenant
// can take at most childrenShared+1 slots, so others find a free one.
func mayStart(key childKey, own, all int) bool {
	if own == 0 {
		return all < childrenMax
	}
	return all < childrenShared && (!key.expansion || own < expansionsMax)
}

// children hands out the slots for child processes. It is safe for many goroutines.
type children struct {
	limits isolated.Limits

	mu      sync.Mutex
	running []*childSlot
	waiting []*childSlot // the oldest is the first
}

type childSlot struct {
	key     childKey
	granted chan struct{}
}

// acquire waits for a slot: an expansion until ctx ends, and a request for at most childWait.
// release may be called again.
func (c *children) acquire(ctx context.Context, key childKey) (release func(), err error) {
	if !key.expansion {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, childWait,
			fault.New(fault.Overloaded, "bulk.table", "", "the node reads too many tables at once").
				WithRemedy("try again later, or read fewer tables at once"))
		defer cancel()
	}
	slot := &childSlot{key, make(chan struct{})}
	c.mu.Lock()
	c.waiting = append(c.waiting, slot)
	c.grant()
	c.mu.Unlock()
	select {
	case <-slot.granted:
		return func() { c.remove(slot) }, nil
	case <-ctx.Done():
		c.remove(slot)
		return nil, context.Cause(ctx)
	}
}

func (c *children) remove(slot *childSlot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	same := func(s *childSlot) bool { return s == slot }
	c.running, c.waiting = slices.DeleteFunc(c.running, same), slices.DeleteFunc(c.waiting, same)
	c.grant()
}

// grant starts, in order, all that wait and may start. The caller holds mu.
func (c *children) grant() {
	left := c.waiting[:0]
	for _, slot := range c.waiting {
		own := 0
		for _, other := range c.running {
			if other.key == slot.key {
				own++
			}
		}
		if mayStart(slot.key, own, len(c.running)) {
			c.running = append(c.running, slot)
			close(slot.granted)
		} else {
			left = append(left, slot)
		}
	}
	c.waiting = left
}
