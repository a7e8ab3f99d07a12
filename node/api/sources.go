package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Sources is what the routes of sources need of the node; *feedactor.Feeds is one.
type Sources interface {
	Create(ctx context.Context, d feed.SourceDefinition) (feed.State, error)
	Get(ctx context.Context, name string) (feed.State, error)
	List(ctx context.Context, whose string) ([]feedactor.Owned, error)
	Say(ctx context.Context, name string, msg any) (feed.State, error)
}

type sourceOutput struct {
	Body wire.Source
}

type sourcesOutput struct {
	Body wire.Sources
}

type sourceInput struct {
	Name   string `path:"name" maxLength:"63" doc:"Name of the source."`
	Tenant string `query:"tenant" doc:"Name of the tenant whose tasks are created. Empty: your own."`
}

type listSourcesInput struct {
	Tenant string `query:"tenant" doc:"Only sources of this tenant."`
}

// sourceRoutes registers /v1/sources. Only the operator may change a source, because nodes connect with their passwords for it. A definition has a task, whose JSON
// only this package's own decoder reads as POST /v1/tasks does.
func (s *Server) sourceRoutes(mux *http.ServeMux, api huma.API) {
	const only = " This is for the operator. On a node without API keys, it works only from the node's own machine."
	tags, admin := []string{"sources"}, huma.Middlewares{s.localOnly}
	mux.HandleFunc("POST /v1/sources", s.createSource)
	reg := api.OpenAPI().Components.Schemas
	of := func(v any) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{"application/json": {Schema: reg.Schema(typeOf(v), true, "")}}
	}
	api.OpenAPI().AddOperation(&huma.Operation{OperationID: "create-source", Method: "POST", Path: "/v1/sources", Tags: tags,
		Summary: "Create a source", Description: "The nodes create one task for each message of a topic. Repeating the same request changes nothing." + only,
		Parameters:  []*huma.Param{{Name: "tenant", In: "query", Description: "Name of the tenant whose tasks are created. Empty: your own.", Schema: &huma.Schema{Type: "string"}}},
		RequestBody: &huma.RequestBody{Required: true, Content: of(feed.SourceDefinition{})},
		Responses: map[string]*huma.Response{"201": {Description: "The source", Content: of(wire.Source{})},
			"default": {Description: "Refused", Content: map[string]*huma.MediaType{wire.ProblemType: {Schema: reg.Schema(typeOf(wire.Problem{}), true, "")}}}}})
	huma.Register(api, huma.Operation{OperationID: "list-sources", Method: "GET", Path: "/v1/sources", Tags: tags,
		Summary: "List sources", Description: "Sources of all tenants, or of one.", Errors: []int{422, 503}}, s.listSources)
	huma.Register(api, huma.Operation{OperationID: "get-source", Method: "GET", Path: "/v1/sources/{name}", Tags: tags,
		Summary: "Get a source with its progress", Errors: []int{404, 503}}, s.getSource)
	huma.Register(api, huma.Operation{OperationID: "delete-source", Method: "DELETE", Path: "/v1/sources/{name}", Tags: tags, DefaultStatus: http.StatusNoContent,
		Summary: "Delete a source", Description: "Its tasks are kept, and its consumer group stays on the broker. The name can be used again." + only, Middlewares: admin, Errors: []int{403, 404, 503}}, s.deleteSource)
	for verb, d := range map[string]struct {
		msg           any
		summary, text string
	}{
		"pause":  {feedactor.Pause{}, "Pause a source", "No messages are read until you resume the source."},
		"resume": {feedactor.Resume{}, "Resume a source", "Continues with the first message that was not acknowledged."},
	} {
		huma.Register(api, huma.Operation{OperationID: verb + "-source", Method: "POST", Path: "/v1/sources/{name}/" + verb, Tags: tags,
			Summary: d.summary, Description: d.text + only, Middlewares: admin, Errors: []int{403, 404, 503}},
			func(ctx context.Context, in *sourceInput) (*sourceOutput, error) {
				st, err := s.toldSource(ctx, "source."+verb, in, d.msg)
				return s.shownSource(ctx, in.Tenant, &st, err)
			})
	}
}

func (s *Server) createSource(w http.ResponseWriter, r *http.Request) {
	st, whose, err := s.newSource(w, r)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	writeJSON(w, wire.SourceOf(whose, &st))
}

func (s *Server) newSource(w http.ResponseWriter, r *http.Request) (st feed.State, whose string, err error) {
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
	if err = s.tenantThere(r.Context(), whose); err == nil {
		err = s.changeFor(r.Context(), "source.create", whose, d.Name, func(ctx context.Context) (err error) {
			whose = tenant.From(ctx)
			st, err = s.sources.Create(ctx, d)
			return err
		})
	}
	return st, whose, err
}

func (s *Server) getSource(ctx context.Context, in *sourceInput) (*sourceOutput, error) {
	own, err := onBehalf(ctx, in.Tenant)
	var st feed.State
	if err == nil {
		st, err = s.sources.Get(own, in.Name)
	}
	return s.shownSource(ctx, in.Tenant, &st, err)
}

// toldSource tells a source something, and records that in the audit log, unless there is no such source.
func (s *Server) toldSource(ctx context.Context, act string, in *sourceInput, msg any) (st feed.State, err error) {
	own, err := onBehalf(ctx, in.Tenant)
	if err == nil {
		_, err = s.sources.Get(own, in.Name)
	}
	if err != nil {
		return st, err
	}
	err = s.changeFor(ctx, act, in.Tenant, in.Name, func(ctx context.Context) (err error) {
		st, err = s.sources.Say(ctx, in.Name, msg)
		return err
	})
	return st, err
}

func (s *Server) deleteSource(ctx context.Context, in *sourceInput) (*struct{}, error) {
	if _, err := s.toldSource(ctx, "source.delete", in, feedactor.Delete{}); err != nil {
		return nil, s.problem(ctx, err)
	}
	return nil, nil
}

func (s *Server) listSources(ctx context.Context, in *listSourcesInput) (*sourcesOutput, error) {
	_, err := onBehalf(ctx, in.Tenant)
	var all []feedactor.Owned
	if err == nil {
		all, err = s.sources.List(ctx, in.Tenant)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	out := &sourcesOutput{Body: wire.Sources{Sources: []wire.Source{}}}
	for i := range all {
		out.Body.Sources = append(out.Body.Sources, wire.SourceOf(all[i].Tenant, &all[i].State))
	}
	return out, nil
}

func (s *Server) shownSource(ctx context.Context, whose string, st *feed.State, err error) (*sourceOutput, error) {
	own := ctx
	if err == nil {
		own, err = onBehalf(ctx, whose)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return &sourceOutput{Body: wire.SourceOf(tenant.From(own), st)}, nil
}
