package collectionactor

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	taskTexts       = 16 // passages of one embedding task
	taskSlots       = segmentPassages / taskTexts
	passagePriority = task.Priority(8) // low
)

// work deletes garbage and makes missing vectors, until nothing is due. All its steps can be
// repeated, and the actor checks each write, so two drivers of one collection do no harm.
func (s *Store) work(ctx context.Context, job *driver.Job) error {
	ctx = tenant.With(ctx, tenant.Of(job.ID))
	for {
		state, err := s.sweep(ctx, job.ID)
		switch {
		case err != nil:
		case slices.ContainsFunc(state.Segments, state.outdated):
			err = s.putVectors(ctx, job.ID, state.Embedding.Space, nil)
		case slices.ContainsFunc(state.Segments, state.incomplete) && !state.Embedding.RetryAt.After(s.o.Now()):
			err = s.embedAndSweep(ctx, job, state.Embedding.Space)
		default:
			return nil
		}
		if err != nil {
			return err
		}
		job.Succeeded()
	}
}

// sweep deletes the garbage of a collection, and returns the state that it found.
func (s *Store) sweep(ctx context.Context, id string) (State, error) {
	state, err := s.load(ctx, id)
	if err != nil || len(state.Garbage) == 0 {
		return state, err
	}
	// Every way to end the embedding of a collection leaves garbage, except a change of the model.
	// So the tasks are deleted here, also after a crash.
	if !slices.ContainsFunc(state.Segments, state.incomplete) {
		if err := s.deleteTasks(ctx, id); err != nil {
			return state, err
		}
	}
	var blobs []string
	for _, g := range state.Garbage {
		if g.Unfinished {
			err = s.blobs.Sweep(ctx, g.ID)
		} else {
			err = s.blobs.Delete(ctx, g.Ref)
		}
		if err != nil {
			return state, err
		}
		blobs = append(blobs, g.ID)
	}
	return state, s.ask(ctx, id, swept{blobs})
}

func (s *Store) deleteTasks(ctx context.Context, id string) error {
	group, deleting := errgroup.WithContext(ctx)
	for slot := range taskSlots {
		group.Go(func() error { return s.o.Tasks.DeleteSubtask(deleting, taskID(id, slot)) })
	}
	return group.Wait()
}

// embedAndSweep makes the vectors of one segment. Its tasks wait as long as their engine is down,
// so it also deletes new garbage, and it ends when the vectors are no longer wanted.
func (s *Store) embedAndSweep(ctx context.Context, job *driver.Job, space string) error {
	embedding, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- s.embedSegment(embedding, job.ID, space) }()
	for {
		select {
		case err := <-ended:
			if err == nil || ctx.Err() != nil {
				return err
			}
			if err := s.deleteTasks(ctx, job.ID); err != nil { // A failed task would fail the next try.
				return err
			}
			return s.ask(ctx, job.ID, stall{space, collection.Cut(tenant.Plain(ctx, fault.Shown(err)), 500)})
		case <-job.Changed():
			state, err := s.sweep(ctx, job.ID)
			if err != nil || state.Embedding.Space == space && slices.ContainsFunc(state.Segments, state.incomplete) {
				continue // The timer of the actor repeats a failed sweep.
			}
			cancel()
			_ = <-ended //nolint:staticcheck // The embedding was stopped, so its error says nothing.
			return s.deleteTasks(ctx, job.ID)
		}
	}
}

// embedSegment makes the vectors that the first incomplete segment lacks.
func (s *Store) embedSegment(ctx context.Context, id, space string) error {
	v, err := s.view(ctx, id)
	if err != nil {
		return err
	}
	s.release(v) // Only one segment is kept while the tasks run.
	at := slices.IndexFunc(v.Segments, v.incomplete)
	if at < 0 || v.Embedding.Space != space {
		return nil
	}
	var chunks []collection.Chunk
	for _, part := range v.segments[at].parts {
		chunks = append(chunks, part.Chunks...)
	}
	chunks = slices.DeleteFunc(chunks, func(c collection.Chunk) bool { return c.Vector != nil })
	// Long texts share a task, so few tasks are repeated if the model refuses such texts.
	slices.SortStableFunc(chunks, func(a, b collection.Chunk) int { return a.Size() - b.Size() })

	// Tokens would be wasted if the quota had no room for the vectors.
	const usualVector = 1 << 10
	settled, err := s.o.Admit(ctx, tenant.Of(id), int64(len(chunks))*usualVector)
	if err != nil {
		return err
	}
	settled(false)

	model := v.Embedding.Model
	group, running := errgroup.WithContext(ctx)
	for slot, some := range slices.Collect(slices.Chunk(chunks, taskTexts)) {
		group.Go(func() error {
			texts := make([]string, len(some))
			for i, c := range some {
				texts[i] = c.Title + "\n" + c.Text
			}
			made, err := s.embed(running, embedding{id, taskID(id, slot), model, passagePriority}, texts)
			for i := range made {
				some[i].Vector = made[i]
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fresh := vectors{}
	fresh.learn(chunks)
	return s.putVectors(ctx, id, space, fresh)
}

// putVectors stores vectors of a space, and removes those of other spaces.
func (s *Store) putVectors(ctx context.Context, id, space string, fresh vectors) error {
	return s.change(ctx, id, func(v *view) (*plan, error) {
		if p := v.planVectors(fresh); v.Embedding.Space == space && len(p.remove) > 0 {
			return p, nil
		}
		return nil, nil
	})
}
