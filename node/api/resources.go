package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const operatorNote = " This is for the operator. On a node without API keys, it works only from the node's own machine."

// resources is the access to sinks, sources or schedules, with the definition D and the state S.
type resources[D, S any] interface {
	Create(ctx context.Context, definition D) (S, error)
	Get(ctx context.Context, name string) (S, error)
	List(ctx context.Context, tenantName string) ([]resourceactor.Entry[S], error)
	Say(ctx context.Context, name string, msg any) (S, error)
}

// resourceRoutes has the handlers that sinks, sources and schedules share. V is the response body.
type resourceRoutes[D, S, V any] struct {
	server       *Server
	noun         string
	operatorOnly bool // Only the operator may change a resource.
	store        resources[D, S]
	view         func(ctx context.Context, state *S) (V, error) // ctx has the tenant of the resource.
}

// resourceInput is a request about one resource. An empty tenantName means the caller's tenant.
type resourceInput interface {
	target() (tenantName, name string)
}

type resourceOutput[V any] struct {
	Body V
}

// resourceDocs has the summary of the route that gets a resource, and descriptions of the others.
type resourceDocs struct{ get, pause, resume, delete string }

// registerResource registers the routes that get, pause, resume and delete a resource.
func registerResource[I resourceInput, D, S, V any](api huma.API, r *resourceRoutes[D, S, V], docs resourceDocs) {
	registerGetAndDelete[I](api, r, docs)
	huma.Register(api, r.operation("pause", "POST", "/pause", "Pause a "+r.noun, docs.pause),
		func(ctx context.Context, in *I) (*resourceOutput[V], error) {
			return r.post(ctx, "pause", *in, resourceactor.Pause{})
		})
	huma.Register(api, r.operation("resume", "POST", "/resume", "Resume a "+r.noun, docs.resume),
		func(ctx context.Context, in *I) (*resourceOutput[V], error) {
			return r.post(ctx, "resume", *in, resourceactor.Resume{})
		})
}

func registerGetAndDelete[I resourceInput, D, S, V any](api huma.API, r *resourceRoutes[D, S, V], docs resourceDocs) {
	huma.Register(api, r.operation("get", "GET", "", docs.get, ""), func(ctx context.Context, in *I) (*resourceOutput[V], error) {
		tenantName, name := (*in).target()
		st, err := r.get(ctx, tenantName, name)
		return r.respond(ctx, tenantName, &st, err)
	})
	remove := r.operation("delete", "DELETE", "", "Delete a "+r.noun, docs.delete)
	remove.DefaultStatus = http.StatusNoContent
	huma.Register(api, remove, func(ctx context.Context, in *I) (*struct{}, error) {
		if _, err := r.send(ctx, "delete", *in, resourceactor.Delete{}); err != nil {
			return nil, r.server.problem(ctx, err)
		}
		return nil, nil
	})
}

// operation describes a route for one resource. Its path ends with the name and suffix.
func (r *resourceRoutes[D, S, V]) operation(verb, method, suffix, summary, description string) huma.Operation {
	op := huma.Operation{OperationID: verb + "-" + r.noun, Method: method, Path: "/v1/" + r.noun + "s/{name}" + suffix,
		Tags: []string{r.noun + "s"}, Summary: summary, Description: description, Errors: []int{404, 503}}
	if r.operatorOnly && method != "GET" {
		op.Description += operatorNote
		op.Middlewares, op.Errors = huma.Middlewares{r.server.localOnly}, []int{403, 404, 503}
	}
	return op
}

// documentCreate describes a route that creates a resource and decodes its body without huma.
func (r *resourceRoutes[D, S, V]) documentCreate(api huma.API, description string, params ...*huma.Param) {
	documentBody[D, V](api, &huma.Operation{OperationID: "create-" + r.noun, Method: "POST", Path: "/v1/" + r.noun + "s",
		Tags: []string{r.noun + "s"}, Summary: "Create a " + r.noun, Description: description, Parameters: params}, "201", "The "+r.noun)
}

// documentBody describes a route that takes a D and responds with a V.
func documentBody[D, V any](api huma.API, op *huma.Operation, status, response string) {
	content := func(mediaType string, v any) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{mediaType: {Schema: api.OpenAPI().Components.Schemas.Schema(typeOf(v), true, "")}}
	}
	op.RequestBody = &huma.RequestBody{Required: true, Content: content("application/json", *new(D))}
	op.Responses = map[string]*huma.Response{
		status:    {Description: response, Content: content("application/json", *new(V))},
		"default": {Description: "Refused", Content: content(wire.ProblemType, wire.Problem{})},
	}
	api.OpenAPI().AddOperation(op)
}

// createFor creates a resource for the tenant that the operator names.
func (r *resourceRoutes[D, S, V]) createFor(ctx context.Context, tenantName, name string, definition D) (st S, err error) {
	if err = r.server.tenantThere(ctx, tenantName); err != nil {
		return st, err
	}
	err = r.server.changeFor(ctx, r.noun+".create", tenantName, name, func(ctx context.Context) (err error) {
		st, err = r.store.Create(ctx, definition)
		return err
	})
	return st, err
}

func (r *resourceRoutes[D, S, V]) get(ctx context.Context, tenantName, name string) (st S, err error) {
	if ctx, err = r.server.onBehalf(ctx, r.noun+"s", tenantName); err != nil {
		return st, err
	}
	return r.store.Get(ctx, name)
}

// list returns the response bodies of a tenant's resources. Its error is a problem for the client.
func (r *resourceRoutes[D, S, V]) list(ctx context.Context, tenantName string) ([]V, error) {
	if tenantName == "" && !access.From(ctx).Operator() {
		tenantName = tenant.From(ctx) // An empty name would select all tenants.
	}
	_, err := r.server.onBehalf(ctx, r.noun+"s", tenantName)
	var all []resourceactor.Entry[S]
	if err == nil {
		all, err = r.store.List(ctx, tenantName)
	}
	if err != nil {
		return nil, r.server.problem(ctx, err)
	}
	views := make([]V, len(all))
	group, viewing := errgroup.WithContext(ctx)
	group.SetLimit(resourceactor.ListReaders)
	for i := range all {
		group.Go(func() (err error) {
			views[i], err = r.view(tenant.With(viewing, all[i].Tenant), &all[i].State)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, r.server.problem(ctx, err)
	}
	return views, nil
}

// post sends a message to a resource, and responds with the resulting state.
func (r *resourceRoutes[D, S, V]) post(ctx context.Context, verb string, in resourceInput, msg any) (*resourceOutput[V], error) {
	st, err := r.send(ctx, verb, in, msg)
	tenantName, _ := in.target()
	return r.respond(ctx, tenantName, &st, err)
}

// send sends a message to a resource. If the resource exists, the audit log records the request.
func (r *resourceRoutes[D, S, V]) send(ctx context.Context, verb string, in resourceInput, msg any) (st S, err error) {
	tenantName, name := in.target()
	if _, err = r.get(ctx, tenantName, name); err != nil {
		return st, err
	}
	err = r.server.changeFor(ctx, r.noun+"."+verb, tenantName, name, func(ctx context.Context) (err error) {
		st, err = r.store.Say(ctx, name, msg)
		return err
	})
	return st, err
}

// respond turns the result of a call into a response or a problem.
func (r *resourceRoutes[D, S, V]) respond(ctx context.Context, tenantName string, st *S, err error) (*resourceOutput[V], error) {
	own, out := ctx, new(resourceOutput[V])
	if err == nil {
		own, err = r.server.onBehalf(ctx, r.noun+"s", tenantName)
	}
	if err == nil {
		out.Body, err = r.view(own, st)
	}
	if err != nil {
		return nil, r.server.problem(ctx, err)
	}
	return out, nil
}

// changeFor does something to a tenant's sink or source, and keeps that it was done.
func (s *Server) changeFor(ctx context.Context, act, whose, name string, do func(context.Context) error) error {
	own, err := s.onBehalf(ctx, "resources", whose)
	if err != nil {
		return err
	}
	return s.audited(ctx, act, name, tenant.From(own), "", func() error { return do(own) })
}

// tenantThere refuses a tenant that nobody made: the name is probably misspelt, and nothing would ever come.
func (s *Server) tenantThere(ctx context.Context, name string) error {
	if name == "" || name == tenant.Default || s.access.Keys == nil {
		return nil
	}
	if err := tenant.Check(name); err != nil {
		return err
	}
	keys, _, err := s.access.Keys.List(ctx, name, "", 1)
	if err == nil && len(keys) == 0 {
		err = fault.New(fault.NotFound, "api.tenant", name, "there is no such tenant: it never had an API key").WithRemedy("check the name with autoglm key list, or create the tenant with its first key: autoglm key create NAME --tenant %s", name)
	}
	return err
}
