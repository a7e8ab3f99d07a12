package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Sources is what the routes of sources need of the node; *feedactor.Feeds is one.
type Sources = resources[feed.SourceDefinition, feed.State]

type sourceHandlers = resourceRoutes[feed.SourceDefinition, feed.State, wire.Source]

type sourceInput struct {
	Name   string `path:"name" maxLength:"63" doc:"Name of the source."`
	Tenant string `query:"tenant" doc:"Name of the tenant whose tasks are created. Empty: your own."`
}

func (in sourceInput) target() (tenantName, name string) { return in.Tenant, in.Name }

type listSourcesInput struct {
	Tenant string `query:"tenant" doc:"Only sources of this tenant."`
}

// sourceRoutes registers /v1/sources. Only the operator may change a source, because nodes connect with their passwords for it. A definition has a task, whose JSON
// only this package's own decoder reads as POST /v1/tasks does.
func (s *Server) sourceRoutes(mux *http.ServeMux, api huma.API) {
	routes := &sourceHandlers{server: s, noun: "source", operatorOnly: true, store: s.sources,
		view: func(ctx context.Context, st *feed.State) (wire.Source, error) {
			return wire.SourceOf(tenant.From(ctx), st), nil
		}}
	mux.HandleFunc("POST /v1/sources", func(w http.ResponseWriter, r *http.Request) { s.createSource(w, r, routes) })
	routes.documentCreate(api,
		"The nodes create one task for each message of a topic. Repeating the same request changes nothing."+operatorNote,
		&huma.Param{Name: "tenant", In: "query", Description: "Name of the tenant whose tasks are created. Empty: your own.",
			Schema: &huma.Schema{Type: "string"}})
	huma.Register(api, huma.Operation{OperationID: "list-sources", Method: "GET", Path: "/v1/sources", Tags: []string{"sources"},
		Summary: "List sources", Description: "Only the operator sees those of other tenants.", Errors: []int{422, 503}},
		func(ctx context.Context, in *listSourcesInput) (*resourceOutput[wire.Sources], error) {
			all, err := routes.list(ctx, in.Tenant)
			return &resourceOutput[wire.Sources]{wire.Sources{Sources: all}}, err
		})
	registerResource[sourceInput](api, routes, resourceDocs{
		get:    "Get a source with its progress",
		pause:  "No messages are read until you resume the source.",
		resume: "Continues with the first message that was not acknowledged.",
		delete: "Its tasks are kept, and its consumer group stays on the broker. The name can be used again.",
	})
}

func (s *Server) createSource(w http.ResponseWriter, r *http.Request, routes *sourceHandlers) {
	st, whose, err := s.newSource(w, r, routes)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	writeJSON(w, wire.SourceOf(whose, &st))
}

func (s *Server) newSource(w http.ResponseWriter, r *http.Request, routes *sourceHandlers) (st feed.State, whose string, err error) {
	if err := s.onlyHere(r); err != nil {
		return st, "", err
	}
	body, err := s.readBody(w, r, int(s.limits().BodyMax))
	if err != nil {
		return st, "", err
	}
	d, err := feed.ReadDefinition(body)
	if err != nil {
		return st, "", inputProblem(err)
	}
	whose = r.URL.Query().Get("tenant")
	st, err = routes.createFor(r.Context(), whose, d.Name, d)
	return st, cmp.Or(whose, tenant.From(r.Context())), err
}
