package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/collectionactor"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// WithCollections serves /v1/collections.
func WithCollections(x *collectionactor.Store) Option { return func(s *Server) { s.collections = x } }

type (
	collectionInput struct {
		Name string `path:"name" maxLength:"63" doc:"Name of the collection."`
	}
	collectionFilesInput struct {
		Name  string `path:"name" maxLength:"63" doc:"Name of the collection."`
		After string `query:"after" doc:"Only files whose source follows this one."`
		Limit int    `query:"limit" default:"1000" minimum:"1" maximum:"2000"`
	}
	collectionRemoveInput struct {
		Name    string   `path:"name" maxLength:"63" doc:"Name of the collection."`
		Sources []string `query:"source,explode" required:"true" maxItems:"1000" doc:"Name of a file or of a folder. It is repeatable."`
	}
	collectionSearchInput struct {
		Name  string `path:"name" maxLength:"63" doc:"Name of the collection."`
		Query string `query:"query" required:"true" doc:"A question, or some words."`
		Limit int    `query:"limit" default:"8" minimum:"1" maximum:"100" doc:"Number of passages."`
	}
)

// collectionRoute registers a route below /v1/collections whose response is a V.
func collectionRoute[I, V any](s *Server, api huma.API, op huma.Operation, serve func(context.Context, *I) (V, error)) {
	op.Path, op.Tags, op.Errors = "/v1/collections"+op.Path, []string{"collections"}, []int{404, 422, 429, 503}
	huma.Register(api, op, func(ctx context.Context, in *I) (*resourceOutput[V], error) {
		body, err := serve(ctx, in)
		if err != nil {
			return nil, s.problem(ctx, err)
		}
		return &resourceOutput[V]{body}, nil
	})
}

func (s *Server) collectionRoutes(mux *http.ServeMux, api huma.API) {
	collectionRoute(s, api, huma.Operation{OperationID: "list-collections", Method: "GET", Summary: "List collections"}, s.listCollections)
	collectionRoute(s, api, huma.Operation{OperationID: "get-collection", Method: "GET", Path: "/{name}", Summary: "Get a collection"},
		func(ctx context.Context, in *collectionInput) (wire.Collection, error) {
			state, err := s.collections.Get(ctx, in.Name)
			return collectionOf(in.Name, state), err
		})
	collectionRoute(s, api, huma.Operation{OperationID: "list-collection-files", Method: "GET", Path: "/{name}/files",
		Summary: "List the files of a collection", Description: "Sorted by source."}, s.listCollectionFiles)
	collectionRoute(s, api, huma.Operation{OperationID: "remove-collection-files", Method: "DELETE", Path: "/{name}/files",
		Summary: "Remove files from a collection", Description: "If a source matches no file, nothing is removed."},
		func(ctx context.Context, in *collectionRemoveInput) (wire.CollectionRemoved, error) {
			removed, err := s.collections.Remove(ctx, in.Name, in.Sources)
			return wire.CollectionRemoved{Removed: removed}, err
		})
	collectionRoute(s, api, huma.Operation{OperationID: "search-collection", Method: "GET", Path: "/{name}/search",
		Summary: "Search a collection", Description: "Combines words, links between documents, and embeddings if the collection has them."},
		s.searchCollection)
	huma.Register(api, huma.Operation{OperationID: "delete-collection", Method: "DELETE", Path: "/v1/collections/{name}",
		Tags: []string{"collections"}, Summary: "Delete a collection", DefaultStatus: http.StatusNoContent, Errors: []int{404, 503}},
		s.deleteCollection)
	mux.HandleFunc("POST /v1/collections/{name}/files", s.addCollectionFiles)
	describeAddCollectionFiles(api)
}

func (s *Server) listCollections(ctx context.Context, _ *struct{}) (wire.Collections, error) {
	all, err := s.collections.List(ctx)
	out := wire.Collections{Collections: make([]wire.Collection, len(all))}
	for i, e := range all {
		out.Collections[i] = collectionOf(e.Name, e.State)
	}
	return out, err
}

func (s *Server) listCollectionFiles(ctx context.Context, in *collectionFilesInput) (wire.CollectionFiles, error) {
	page, more, err := s.collections.Files(ctx, in.Name, in.After, in.Limit)
	out := wire.CollectionFiles{Files: make([]wire.CollectionFile, len(page)), More: more}
	for i, f := range page {
		out.Files[i] = collectionFileOf(f)
	}
	return out, err
}

func (s *Server) searchCollection(ctx context.Context, in *collectionSearchInput) (wire.Passages, error) {
	found, err := s.collections.Search(ctx, in.Name, in.Query, in.Limit)
	out := wire.Passages{Passages: make([]wire.Passage, len(found.Passages)), Note: found.Note}
	for i, p := range found.Passages {
		out.Passages[i] = wire.Passage(p)
	}
	return out, err
}

func (s *Server) deleteCollection(ctx context.Context, in *collectionInput) (*struct{}, error) {
	_, err := s.collections.Get(ctx, in.Name)
	if err == nil {
		err = s.changeFor(ctx, "collection.delete", "", in.Name, func(ctx context.Context) error {
			return s.collections.Delete(ctx, in.Name)
		})
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return nil, nil
}

func collectionOf(name string, state collectionactor.State) wire.Collection {
	sum, bytes := state.Counts()
	out := wire.Collection{Name: name, Files: sum.Files, Passages: sum.Passages, Bytes: bytes, CreatedAt: state.CreatedAt,
		UpdatedAt: state.UpdatedAt, EmbeddingModel: state.Embedding.Model, Embedded: sum.Embedded}
	if sum.Embedded < sum.Passages {
		out.EmbeddingError = state.Embedding.Problem
	}
	return out
}

func collectionFileOf(f collection.File) wire.CollectionFile {
	return wire.CollectionFile{Source: f.Source, SHA256: f.SHA256, Bytes: f.Bytes, TextColumn: f.Columns.Text, TitleColumn: f.Columns.Title,
		Passages: f.Passages, Unread: f.Unread}
}
