package collectionactor

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/index"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const inputMin = 100 // bytes; a text that the model refuses is cut until it has this size

// Tasks is what collections need for embeddings. Ids are local to the tenant of ctx.
type Tasks interface {
	SubmitSubtask(ctx context.Context, m *task.Submit) error
	DeleteSubtask(ctx context.Context, id string) error
	Ended(ctx context.Context, id string) (*task.Record, error)

	// Embeds tells whether an engine makes embeddings with a model.
	Embeds(ctx context.Context, model string) bool
	// EmbeddingModel returns the model of an engine that makes only embeddings, or "".
	EmbeddingModel(ctx context.Context) string
}

// embedding describes an embedding task. It is a subtask, so lists and sinks do not show it.
type embedding struct {
	collection string // qualified id
	task       string // see taskID
	model      string
	priority   task.Priority
}

// taskID returns the id of a subtask. An owner has few ids and uses them again, so a task that a
// crash has left is continued or replaced later.
func taskID(owner string, slot int) string {
	sum := sha256.Sum256([]byte("collection\x00" + owner))
	return fmt.Sprintf("sub_%x_%d", sum[:12], slot)
}

// chooseDefault gives a collection without a model the embedding model that is served, if any.
func (s *Store) chooseDefault(ctx context.Context, id string, state State) {
	if state.Embedding.Model != "" {
		return
	}
	if model := s.o.Tasks.EmbeddingModel(ctx); model != "" {
		_ = s.ask(ctx, id, choose{Model: model, Default: true}) // The next request tries again.
	}
}

// embed returns a vector for each text. The caller deletes the task. Engines do not tell the size
// of a model's context, so embed cuts the longest texts when the model refuses them.
func (s *Store) embed(ctx context.Context, e embedding, texts []string) ([][]byte, error) {
	texts = slices.Clone(texts)
	for {
		r, err := s.run(ctx, e, texts)
		if err != nil {
			return nil, err
		}
		if r.State == task.Completed && len(r.Answers) > 0 {
			return vectorsOf(r.Answers[0].Body, len(texts))
		}
		if r.Error == nil {
			return nil, fault.New(fault.Unavailable, "collection.embed", "", "the embedding task was cancelled")
		}
		longest := len(slices.MaxFunc(texts, func(a, b string) int { return len(a) - len(b) }))
		if longest <= inputMin || r.Error.Kind != fault.Invalid.String() && r.Error.Kind != fault.TooLarge.String() {
			return nil, fault.New(fault.Unavailable, "collection.embed", "", "%s", r.Error.Message)
		}
		for i := range texts {
			texts[i] = collection.Cut(texts[i], longest*2/3)
		}
	}
}

func (s *Store) run(ctx context.Context, e embedding, texts []string) (*task.Record, error) {
	body, err := json.Marshal(map[string]any{"model": e.model, "input": texts})
	if err != nil {
		return nil, err
	}
	spec := &task.Spec{ID: e.task, Endpoint: task.EndpointEmbeddings, Request: body, Priority: &e.priority}
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	parent := &task.Parent{ID: "collection " + tenant.Bare(e.collection), Since: s.o.Now().UTC()}
	if err := s.o.Tasks.SubmitSubtask(ctx, &task.Submit{Spec: spec, Model: e.model, Parent: parent}); err != nil {
		return nil, err
	}
	return s.o.Tasks.Ended(ctx, e.task)
}

// vectorsOf reads the response to a request for the embeddings of count texts.
func vectorsOf(body []byte, count int) ([][]byte, error) {
	all := index.ReadVectors(body, count)
	if all == nil {
		return nil, fault.New(fault.Unavailable, "collection.embed", "",
			"the engine did not return a vector of 1 to %d numbers for each text", index.DimensionsMax)
	}
	return all, nil
}
