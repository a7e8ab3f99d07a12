package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Engines is what the routes of engines need of the node.
type Engines interface {
	// EngineTable shows the engines of all nodes.
	EngineTable(ctx context.Context) (wire.Engines, error)

	// ChangeEngine begins a change (load, swap, promote, rollback, unload) on a node: "" is this one, "all" every one that has the engine. What became
	// of it is in the table. percent is of a swap or promote: the canary's part.
	ChangeEngine(ctx context.Context, node, do, name string, spec wire.EngineSpec, percent int) (wire.Engines, error)
}

// WithEngines serves /v1/engines.
func WithEngines(e Engines) Option { return func(s *Server) { s.engines = e } }

// engineRoutes registers what the operator changes engines with.
func (s *Server) engineRoutes(api huma.API) {
	tags, local := []string{"engines"}, huma.Middlewares{s.localOnly}
	const begins = " The response is immediate. The change field of the engine shows the result: running, done or failed."
	huma.Register(api, huma.Operation{OperationID: "list-engines", Method: "GET", Path: "/v1/engines", Tags: tags,
		Summary: "List the engines of all nodes", Errors: []int{503}}, func(ctx context.Context, _ *struct{}) (*enginesOutput, error) {
		return s.enginesAnswer(ctx, func() (wire.Engines, error) { return s.engines.EngineTable(ctx) })
	})
	huma.Register(api, huma.Operation{OperationID: "load-engine", Method: "POST", Path: "/v1/engines", Tags: tags, Middlewares: local, DefaultStatus: http.StatusAccepted,
		Summary: "Load an engine", Description: "The node downloads a model from a hub if necessary. " +
			"The engine takes tasks after it has answered a test request. It is loaded again when the node restarts." + begins,
		Errors: []int{403, 404, 409, 422, 503}}, func(ctx context.Context, in *loadEngineInput) (*enginesOutput, error) {
		return s.changeEngine(ctx, in.Body.Node, "load", in.Body.Name, in.Body.Spec, 0)
	})
	huma.Register(api, huma.Operation{OperationID: "swap-engine", Method: "POST", Path: "/v1/engines/{name}/swap", Tags: tags, Middlewares: local, DefaultStatus: http.StatusAccepted,
		Summary:     "Replace the model of an engine",
		Description: "The new model starts next to the old one and takes over after it has answered a test request. Running requests complete on the old model. If the new model does not start, nothing changes. With canary, the new model gets at most that percentage of the work until it is promoted or rolled back." + begins,
		Errors:      []int{403, 404, 409, 422, 503}}, func(ctx context.Context, in *swapEngineInput) (*enginesOutput, error) {
		return s.changeEngine(ctx, in.Body.Node, "swap", in.Name, in.Body.Spec, in.Body.Canary)
	})
	huma.Register(api, huma.Operation{OperationID: "promote-engine", Method: "POST", Path: "/v1/engines/{name}/promote", Tags: tags, Middlewares: local, DefaultStatus: http.StatusAccepted,
		Summary: "Promote a canary, or change its percentage", Description: "Without percent, the canary replaces the old model, which is kept for ten minutes for a rollback." + begins,
		Errors: []int{403, 404, 409, 422, 503}}, func(ctx context.Context, in *promoteEngineInput) (*enginesOutput, error) {
		b := wire.EnginePromote{}
		if in.Body != nil {
			b = *in.Body
		}
		return s.changeEngine(ctx, b.Node, "promote", in.Name, wire.EngineSpec{}, b.Percent)
	})
	huma.Register(api, huma.Operation{OperationID: "rollback-engine", Method: "POST", Path: "/v1/engines/{name}/rollback", Tags: tags, Middlewares: local, DefaultStatus: http.StatusAccepted,
		Summary: "Return to the previous model of an engine", Description: "Removes a canary if there is one. Otherwise it restores the previous model: immediately for ten minutes after a swap, later by loading it again. A second rollback undoes the first." + begins,
		Errors: []int{403, 404, 409, 422, 503}}, func(ctx context.Context, in *backEngineInput) (*enginesOutput, error) {
		node := ""
		if in.Body != nil {
			node = in.Body.Node
		}
		return s.changeEngine(ctx, node, "rollback", in.Name, wire.EngineSpec{}, 0)
	})
	huma.Register(api, huma.Operation{OperationID: "unload-engine", Method: "DELETE", Path: "/v1/engines/{name}", Tags: tags, Middlewares: local, DefaultStatus: http.StatusAccepted,
		Summary: "Unload an engine", Description: "Running requests complete, and waiting tasks go to other engines. " +
			"A load that is still downloading is cancelled. Tasks for a model that no engine serves wait until one does. " +
			"An engine from the configuration file is loaded again when the node restarts." + begins,
		Errors: []int{403, 404, 409, 422, 503}}, func(ctx context.Context, in *unloadEngineInput) (*enginesOutput, error) {
		return s.changeEngine(ctx, in.Node, "unload", in.Name, wire.EngineSpec{}, 0)
	})
}

type enginesOutput struct{ Body wire.Engines }

type loadEngineInput struct{ Body wire.EngineLoad }

type swapEngineInput struct {
	Name string `path:"name" maxLength:"255" doc:"Name of the engine, or of a model that only one engine serves."`
	Body wire.EngineSwap
}

type promoteEngineInput struct {
	Name string `path:"name" maxLength:"255" doc:"Name of the engine, or of a model that only one engine serves."`
	Body *wire.EnginePromote
}

type backEngineInput struct {
	Name string `path:"name" maxLength:"255" doc:"Name of the engine, or of a model that only one engine serves."`
	Body *wire.EngineBack
}

type unloadEngineInput struct {
	Name string `path:"name" maxLength:"255" doc:"Name of the engine, or of a model that only one engine serves."`
	Node string `query:"node" maxLength:"64" doc:"Name of the node. Empty: all nodes that have the engine; for a new engine the node that receives the request."`
}

// changeEngine begins a change, and keeps who asked for it.
func (s *Server) changeEngine(ctx context.Context, node, do, name string, spec wire.EngineSpec, percent int) (*enginesOutput, error) {
	return s.enginesAnswer(ctx, func() (out wire.Engines, err error) {
		detail := strings.TrimSpace(strings.Join([]string{node, spec.Preset + strings.Join(spec.Command, " "), spec.Path + spec.URL,
			strings.Join(spec.Args, " ")}, " "))
		if percent > 0 {
			detail += fmt.Sprintf(" %d %%", percent)
		}
		err = s.audited(ctx, "engine."+do, name, tenant.Default, detail, func() error {
			out, err = s.engines.ChangeEngine(ctx, node, do, name, spec, percent)
			return err
		})
		return out, err
	})
}

func (s *Server) enginesAnswer(ctx context.Context, do func() (wire.Engines, error)) (*enginesOutput, error) {
	out, err := do()
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	if out.Engines == nil {
		out.Engines = []wire.EngineEntry{}
	}
	return &enginesOutput{out}, nil
}
