package batch

import (
	"bufio"
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/isolated"
)

// NotesOfEarlierVersion returns the columns of a table as if an earlier version had run its batch.
func (b *Batches) NotesOfEarlierVersion(ctx context.Context, id string, s State) (columns.Notes, error) {
	s.Incomplete, s.Warned = 0, 0
	x := &answered{b: b, ctx: ctx, s: &s, batches: []string{id}, reaches: []uint64{s.Reach}, created: []time.Time{s.CreatedAt}}
	return x.neededNotes()
}

// CellsHead returns the first line of the cells of a batch.
func (b *Batches) CellsHead(ctx context.Context, s State) ([]byte, error) {
	r, _, err := b.o.Files.Open(ctx, s.Header.Cells, 0)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return bufio.NewReader(r).ReadBytes('\n')
}

// CreateAsEarlier creates a batch that has been expanded by an earlier version, which read that
// many rows of a table and asked one question for each of them. h.InputFile has their lines.
func (b *Batches) CreateAsEarlier(ctx context.Context, id string, h *Header, rows int) (State, error) {
	cells, err := newCellsWriter(b.o.Dir, 1)
	if err != nil {
		return State{}, err
	}
	defer cells.close()
	for row := range rows {
		cells.line(0, uint64(row))
	}
	body, err := cells.reader(cellsHead{Rows: uint64(rows)})
	if err != nil {
		return State{}, err
	}
	stored, err := b.o.Files.PutInner(ctx, cellsKey(id), body)
	if err != nil {
		return State{}, err
	}
	h.Cells = stored.ID
	return b.Create(ctx, id, h)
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
