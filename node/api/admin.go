package api

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

type statusInput struct {
	OfTenant
	scheme string
}

// Resolve implements huma.Resolver.
func (in *statusInput) Resolve(c huma.Context) []error {
	r, _ := humago.Unwrap(c)
	in.scheme = scheme(r)
	return nil
}

type statusOutput struct {
	Body wire.Status
}

func (s *Server) status(ctx context.Context, in *statusInput) (*statusOutput, error) {
	own, err := s.whose(ctx, in.Tenant)
	if err != nil {
		return nil, s.problem(own, err)
	}
	st := s.svc.Status(own)
	if who := access.From(ctx); !who.Open && who.Allow(access.NeedOf(http.MethodGet, "/v1/engines")) != nil {
		st.Engines = modelsOf(st.Engines)
	}
	out := &statusOutput{Body: statusOf(st)}
	out.Body.Tenant = foreign(ctx, tenant.From(own))
	for _, m := range st.Nodes {
		node := wire.StatusNode{Name: m.Name, State: stateOf(&m)}
		if m.HTTP != "" {
			node.URL = in.scheme + "://" + m.HTTP
		}
		out.Body.Nodes = append(out.Body.Nodes, node)
	}
	slices.SortFunc(out.Body.Nodes, func(a, b wire.StatusNode) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// modelsOf is what tenants see of engines: the names of models, and whether an engine serves each of them.
func modelsOf(engines []EngineStatus) []EngineStatus {
	healthy, permanent, onDemand := map[string]bool{}, map[string]bool{}, map[string]*wire.OnDemand{}
	for _, e := range engines {
		for _, m := range e.Models {
			healthy[m] = healthy[m] || e.Healthy
			switch d := e.OnDemand; {
			case d == nil:
				permanent[m], onDemand[m] = true, nil
			case !permanent[m] && (onDemand[m] == nil || d.State == "loaded"): // The counts include other tenants.
				onDemand[m] = &wire.OnDemand{State: d.State, Text: d.Text, Wait: d.Wait, Behind: d.Behind}
			}
		}
	}
	out := make([]EngineStatus, 0, len(healthy))
	for _, m := range slices.Sorted(maps.Keys(healthy)) {
		out = append(out, EngineStatus{Name: m, Models: []string{m}, Healthy: healthy[m], OnDemand: onDemand[m]})
	}
	return out
}

// statusOf copies field by field: empty lists are [] in JSON, not null.
func statusOf(st Status) wire.Status {
	out := wire.Status{
		Ready: st.Ready, Reason: st.Reason, Node: st.Node, Version: st.Version, StartedAt: st.StartedAt,
		Shards: st.Shards, ShardsOwned: st.Owned, Tasks: st.Tasks, AllTasks: st.All, Partial: st.Partial,
		Queues: []wire.Queue{}, Engines: []wire.Engine{}, Capped: st.Capped, ShippedOnly: st.ShippedOnly,
		Disk: wire.Disk{FreeBytes: st.DiskFree, ReserveBytes: st.DiskNeeded, Full: st.DiskFull},
	}
	if out.Tasks == nil {
		out.Tasks = map[string]int64{}
	}
	for _, q := range st.Queues {
		out.Queues = append(out.Queues, wire.Queue(q))
	}
	for _, l := range st.Tenants {
		out.Tenants = append(out.Tenants, wire.TenantLoad(l))
	}
	out.Engines = append(out.Engines, enginesOf(st.Engines)...)
	return out
}

func enginesOf(es []EngineStatus) []wire.Engine {
	all := make([]wire.Engine, len(es))
	for i, e := range es {
		all[i] = status.EngineOf(e)
	}
	return all
}

// localOnly lets a route be used from this machine alone by who shows no key.
func (s *Server) localOnly(c huma.Context, next func(huma.Context)) {
	r, w := humago.Unwrap(c)
	if err := s.onlyHere(r); err != nil {
		s.refuse(w, r, err)
		return
	}
	next(c)
}

// onlyHere refuses a request without a key that is not from this machine.
func (s *Server) onlyHere(r *http.Request) error {
	if !access.From(r.Context()).Open || fromLoopback(r) {
		return nil
	}
	return fault.New(fault.Refused, "api.admin", "", "administrative requests without an API key are accepted only from the node's own machine").WithRemedy("run the command on that machine")
}

func (s *Server) healthz(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	writeJSON(w, wire.Health{Status: "ok"})
}

func (s *Server) readyz(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	ok, reason := s.svc.Ready()
	select {
	case <-s.front.leaving:
		ok, reason = false, "stopping"
	default:
	}
	if !ok {
		w.WriteHeader(http.StatusServiceUnavailable)
		writeJSON(w, wire.Health{Status: "not ready", Reason: reason})
		return
	}
	writeJSON(w, wire.Health{Status: "ok"})
}
