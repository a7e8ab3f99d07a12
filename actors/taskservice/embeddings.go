package taskservice

import (
	"context"
	"slices"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Embeds tells whether an engine of the cluster may make embeddings with a model.
func (s *Service) Embeds(ctx context.Context, model string) bool {
	embeds := func(e Serving) bool { return e.model(model) && e.endpoint(task.EndpointEmbeddings) }
	return slices.ContainsFunc(s.servedHere(), embeds) || s.ServedElsewhere(ctx, model, task.EndpointEmbeddings)
}

// EmbeddingModel returns the model of an engine that makes only embeddings, or "". Of several such
// models it returns the first by name, so that all nodes agree. Other engines are not considered,
// because the embeddings of a chat model are poor for search.
func (s *Service) EmbeddingModel(ctx context.Context) (model string) {
	for _, e := range append(s.servedHere(), s.Elsewhere(ctx)...) {
		if !slices.Equal(e.Endpoints, []string{task.EndpointEmbeddings}) || len(e.Models) == 0 {
			continue
		}
		if name := e.Models[0]; name != "*" && (model == "" || name < model) {
			model = name
		}
	}
	return model
}
