package collectionactor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	questionSlots  = 64               // questions that a node embeds at once
	questionWithin = 10 * time.Second // After this time, a search continues without embeddings.
	loadWithin     = 2 * time.Minute  // The same for a model that is loaded on demand.
	questionPause  = 30 * time.Second // After a failure, searches do not ask the model for so long.
)

// questions is the state of the embedding of questions on a node.
type questions struct {
	slots chan int // the free ones

	mu       sync.Mutex
	failures map[[2]string]failure // by tenant and model
}

type failure struct {
	err   error
	until time.Time
}

func newQuestions() *questions {
	q := &questions{slots: make(chan int, questionSlots), failures: map[[2]string]failure{}}
	for slot := range questionSlots {
		q.slots <- slot
	}
	return q
}

// Search implements collection.Searcher.
func (s *Store) Search(ctx context.Context, name, query string, limit int) (found collection.Found, err error) {
	if err := collection.CheckSearch(query, limit); err != nil {
		return found, err
	}
	v, err := s.existing(ctx, name)
	if err != nil {
		return found, err
	}
	defer s.release(v)
	x, err := s.indexOf(ctx, v)
	if err != nil {
		return found, err
	}
	id := tenant.Own(ctx, name)
	s.chooseDefault(ctx, id, v.State)
	sum, _ := v.Counts()
	var vector []byte
	if sum.Embedded > 0 && !slices.ContainsFunc(v.Segments, v.outdated) {
		if vector, err = s.embedQuestion(ctx, id, v.Embedding.Model, query); ctx.Err() != nil {
			return found, context.Cause(ctx)
		}
	}
	var compared int
	found.Passages, compared = x.Search(query, vector, cmp.Or(limit, collection.LimitDefault))
	switch {
	case err != nil:
		found.Note = "Embeddings were not used: " + tenant.Plain(ctx, fault.Shown(err))
	case v.Embedding.Space == "" || compared == sum.Passages:
	case vector != nil && compared < sum.Embedded:
		found.Note = "The embedding model has changed, so some vectors cannot be used. Set the model to none, and then set it again."
	default:
		found.Note = fmt.Sprintf("Embeddings are not complete: %d of %d passages have one.", compared, sum.Passages)
	}
	return found, nil
}

// embedQuestion returns the vector of a question. It fails at once if the model has just failed.
func (s *Store) embedQuestion(ctx context.Context, id, model, query string) ([]byte, error) {
	q, key := s.questions, [2]string{tenant.Of(id), model}
	q.mu.Lock()
	last := q.failures[key]
	q.mu.Unlock()
	if s.o.Now().Before(last.until) {
		return nil, last.err
	}
	if !s.o.Tasks.Embeds(ctx, model) {
		return nil, fmt.Errorf("no engine serves the model %s", model)
	}
	limited, cancel := s.limitQuestion(ctx, model)
	defer cancel()
	vector, err := s.runQuestion(limited, id, model, query)
	if err == nil || ctx.Err() != nil {
		return vector, err
	}
	if limited.Err() != nil {
		err = context.Cause(limited)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.failures[key] = failure{err, s.o.Now().Add(questionPause)}
	return nil, err
}

// limitQuestion ends a context after questionWithin. A model that is loaded on demand gets more
// time, but at most half of what ctx has left, so that the search can still do without it.
func (s *Store) limitQuestion(ctx context.Context, model string) (context.Context, func()) {
	longest := loadWithin
	if end, ok := ctx.Deadline(); ok {
		longest = min(longest, max(time.Until(end)/2, questionWithin))
	}
	late := func(d time.Duration) error {
		return fmt.Errorf("the model %s did not answer within %v", model, d.Round(time.Second))
	}
	ctx, stop := context.WithTimeoutCause(ctx, longest, late(longest))
	limited, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(questionWithin, func() {
		if s.o.OnDemand == nil || !s.o.OnDemand(limited, model) {
			cancel(late(questionWithin))
		}
	})
	return limited, func() { timer.Stop(); stop() }
}

func (s *Store) runQuestion(ctx context.Context, id, model, query string) ([]byte, error) {
	var slot int
	select {
	case slot = <-s.questions.slots:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	e := embedding{collection: id, task: taskID("\x00"+s.o.Node, slot), model: model}
	defer func() {
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpWithin)
		defer cancel()
		_ = s.o.Tasks.DeleteSubtask(late, e.task) // Otherwise the next question in this slot replaces it.
		s.questions.slots <- slot
	}()
	all, err := s.embed(ctx, e, []string{query})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}
