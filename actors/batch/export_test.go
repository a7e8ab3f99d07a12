package batch

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
)

// NotesOfEarlierVersion returns the columns of a table as if an earlier version had run its batch.
func (b *Batches) NotesOfEarlierVersion(ctx context.Context, id string, s State) (columns.Notes, error) {
	s.Incomplete, s.Warned = 0, 0
	x := &answered{b: b, ctx: ctx, s: &s, batches: []string{id}, reaches: []uint64{s.Reach}}
	return x.neededNotes()
}
