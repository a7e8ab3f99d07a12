package collectionactor

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const cleanUpWithin = 10 * time.Second // after the context of a request has ended

// change carries out the plan that makePlan returns for the newest view. If another node changes
// the collection meanwhile, makePlan is called again. A nil plan changes nothing.
func (s *Store) change(ctx context.Context, id string, makePlan func(*view) (*plan, error)) error {
	state, err := s.load(ctx, id)
	if err != nil {
		return err
	}
	e, err := s.cache.use(ctx, id, memoryOf(state))
	if err != nil {
		return err
	}
	defer s.cache.release(e)
	turn := e.writing
	if err := turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer turn.Release(1)
	for try := 1; ; try++ {
		v, err := s.view(ctx, id)
		if err != nil {
			return err
		}
		s.release(v) // The entry is in use until this function returns.
		p, err := makePlan(v)
		if err != nil || p == nil {
			return err
		}
		w, err := v.writeOf(p)
		if err != nil {
			return err
		}
		if err = s.write(ctx, id, w, p.drafts); fault.KindOf(err) != fault.Conflict || try == triesMax {
			return err
		}
	}
}

// writeOf encodes the drafts of a plan. It refuses a plan that exceeds a limit of the collection.
func (v *view) writeOf(p *plan) (write, error) {
	w := write{ID: rand.Text(), Version: v.Version, Remove: p.remove, Files: p.files}
	for _, d := range p.drafts {
		if err := d.encode(v.Embedding.Space); err != nil {
			return w, err
		}
		w.Add = append(w.Add, d.newSegment)
	}
	next := v.State
	next.Garbage = slices.Clone(next.Garbage)
	_, before := v.Counts()
	sum, after := next.commit(w, time.Time{}).Counts()
	w.Growth = max(after-before, 0)
	if sum.Files > collection.FilesMax || sum.Passages > collection.PassagesMax || sum.Text > collection.TextMax {
		return w, fault.New(fault.TooLarge, "collection.add", "", "a collection can have at most %d files, %d passages and %d MiB of text",
			collection.FilesMax, collection.PassagesMax, collection.TextMax>>20).WithRemedy("remove files, or use another collection")
	}
	return w, nil
}

// write stores new segments, and swaps them in.
func (s *Store) write(ctx context.Context, id string, w write, drafts []*draft) (err error) {
	ctx, cancel := context.WithTimeout(ctx, writeWithin)
	defer cancel()
	settled := func(bool) {}
	if w.Growth > 0 {
		if settled, err = s.o.Admit(ctx, tenant.Of(id), w.Growth); err != nil {
			return err
		}
	}
	defer func() {
		if err != nil { // If this message is lost, the timer of the actor aborts the write.
			late, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpWithin)
			defer cancel()
			_ = s.ask(late, id, abort{w.ID})
		}
	}()
	err = s.ask(ctx, id, begin{w})
	if settled(err == nil); err != nil {
		return err
	}
	group, writing := errgroup.WithContext(ctx)
	group.SetLimit(transferMax)
	for _, d := range drafts {
		group.Go(func() error {
			_, err := s.blobs.Write(writing, d.ID, bytes.NewReader(d.body), 0)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return s.ask(ctx, id, commit{w.ID})
}
