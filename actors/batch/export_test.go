package batch

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
)

// NotesOfEarlierVersion returns the columns of a table as if an earlier version had run its batch.
func (b *Batches) NotesOfEarlierVersion(ctx context.Context, id string, s State) (columns.Notes, error) {
	s.Incomplete, s.Warned = 0, 0
	x := &answered{b: b, ctx: ctx, s: &s, batches: []string{id}, reaches: []uint64{s.Reach}}
	return x.neededNotes()
}

// TakeChildren takes all slots that a tenant can get for expansions or for requests.
func (b *Batches) TakeChildren(tenant string, expansion bool) (release func()) {
	c, key := b.o.children, childKey{tenant, expansion}
	c.mu.Lock()
	defer c.mu.Unlock()
	var slots []*childSlot
	for mayStart(key, len(slots), len(c.running)) {
		slot := &childSlot{key: key}
		slots, c.running = append(slots, slot), append(c.running, slot)
	}
	return func() {
		for _, slot := range slots {
			c.remove(slot)
		}
	}
}

// ChildLimits returns the limits of children. A test may change them while no child can start.
func (b *Batches) ChildLimits() *isolated.Limits { return &b.o.children.limits }
