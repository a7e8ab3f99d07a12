package api

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Sinks is what the routes of sinks need of the node; *sinkactor.Sinks is one.
type Sinks interface {
	resources[sink.Definition, sink.State]

	// Waiting returns when the oldest result ended that a sink wants and does not have; zero: it has all.
	Waiting(ctx context.Context, s *sink.State) (time.Time, error)
}

// sinkRoutes registers /v1/sinks. A sink carries every result of a tenant out of the cluster, to where nodes may write and with their
// passwords: so only the operator may change one.
func (s *Server) sinkRoutes(api huma.API) {
	r := &resourceRoutes[sink.Definition, sink.State, wire.Sink]{server: s, noun: "sink", operatorOnly: true, store: s.sinks,
		view: s.sinkOf}
	huma.Register(api, huma.Operation{OperationID: "create-sink", Method: "POST", Path: "/v1/sinks", Tags: []string{"sinks"}, DefaultStatus: http.StatusCreated,
		Summary:     "Create a sink",
		Description: "The nodes write each result once to the destination. Repeating the same request changes nothing." + operatorNote,
		Middlewares: huma.Middlewares{s.localOnly}, Errors: []int{403, 409, 422, 429, 503}},
		func(ctx context.Context, in *createSinkInput) (*resourceOutput[wire.Sink], error) {
			st, err := r.createFor(ctx, in.Tenant, in.Body.Name, in.Body)
			return r.respond(ctx, in.Tenant, &st, err)
		})
	huma.Register(api, huma.Operation{OperationID: "list-sinks", Method: "GET", Path: "/v1/sinks", Tags: []string{"sinks"},
		Summary: "List sinks", Description: "Only the operator sees those of other tenants.", Errors: []int{422, 503}},
		func(ctx context.Context, in *listSinksInput) (*resourceOutput[wire.Sinks], error) {
			all, err := r.list(ctx, in.Tenant)
			return &resourceOutput[wire.Sinks]{wire.Sinks{Sinks: all}}, err
		})
	registerResource[sinkInput](api, r, resourceDocs{
		get:    "Get a sink with its progress",
		pause:  "Nothing is written until you resume the sink.",
		resume: "Continues at the last position, and retries a failed write immediately.",
		delete: "Data that it has written is kept. The name can be used again.",
	})
}

type sinkInput struct {
	Name   string `path:"name" maxLength:"63" doc:"Name of the sink."`
	Tenant string `query:"tenant" doc:"Name of the tenant whose results are written. Empty: your own."`
}

func (in sinkInput) target() (tenantName, name string) { return in.Tenant, in.Name }

type createSinkInput struct {
	Tenant string `query:"tenant" doc:"Name of the tenant whose results are written. Empty: your own."`
	Body   sink.Definition
}

type listSinksInput struct {
	Tenant string `query:"tenant" doc:"Only sinks of this tenant."`
}

// lagWithin limits the search for the lag of one sink. The search reads an index of every shard and
// many tasks, which takes long on a busy node.
const lagWithin = 3 * time.Second

func (s *Server) sinkOf(ctx context.Context, st *sink.State) (wire.Sink, error) {
	search, cancel := context.WithTimeout(ctx, lagWithin)
	defer cancel()
	waiting, err := s.sinks.Waiting(search, st)
	v := wire.SinkOf(tenant.From(ctx), st, waiting, time.Now())
	if err != nil && search.Err() != nil && ctx.Err() == nil {
		v.LagUnknown, err = true, nil
	}
	return v, err
}
