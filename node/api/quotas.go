package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Quotas is what the routes of quotas need of the node.
type Quotas interface {
	Book(ctx context.Context) (quotaactor.Book, error)
	Set(ctx context.Context, s quota.Terms) error
	// Apply sets several, or none of them.
	Apply(ctx context.Context, all []quota.Terms) error
	Delete(ctx context.Context, tenant string) error
	// Used returns what tenants have in the cluster now.
	Used(ctx context.Context) (map[string]wire.QuotaUse, error)
	// Limited tells whether new tasks of a tenant may be refused for its quota.
	Limited(tenant string) bool
}

// WithQuotas serves /v1/quotas.
func WithQuotas(q Quotas) Option { return func(s *Server) { s.quotas = q } }

// quotaRoutes registers /v1/quotas. The bodies are checked by Terms.Check and not by their schemas, in which bytes are a number only, as in answers.
func (s *Server) quotaRoutes(api huma.API) {
	tags, local := []string{"quotas"}, huma.Middlewares{s.localOnly}
	huma.Register(api, huma.Operation{OperationID: "list-quotas", Method: "GET", Path: "/v1/quotas", Tags: tags, Middlewares: local,
		Summary: "List quotas and their usage", Description: "The operator sees the quotas of all tenants, others that of their own tenant.", Errors: []int{503}}, s.listQuotas)
	huma.Register(api, huma.Operation{OperationID: "set-quota", Method: "PUT", Path: "/v1/quotas/{tenant}", Tags: tags, Middlewares: local,
		Summary: "Set the quota of a tenant", Description: "Replaces the previous quota. It applies on all nodes within seconds. Running tasks continue.",
		Errors: []int{403, 404, 409, 422, 503}, SkipValidateBody: true}, s.setQuota)
	huma.Register(api, huma.Operation{OperationID: "apply-quotas", Method: "PUT", Path: "/v1/quotas", Tags: tags, Middlewares: local,
		Summary: "Set the quotas of several tenants", Description: "If one quota is invalid, none is changed. Quotas of other tenants do not change.",
		Errors: []int{403, 404, 409, 422, 503}, SkipValidateBody: true}, s.applyQuotas)
	huma.Register(api, huma.Operation{OperationID: "delete-quota", Method: "DELETE", Path: "/v1/quotas/{tenant}", Tags: tags, Middlewares: local, DefaultStatus: http.StatusNoContent,
		Summary: "Delete the quota of a tenant", Errors: []int{403, 404, 422, 503}}, s.deleteQuota)
}

type quotasOutput struct{ Body wire.Quotas }

func (s *Server) listQuotas(ctx context.Context, _ *struct{}) (*quotasOutput, error) {
	book, err := s.quotas.Book(ctx)
	var used map[string]wire.QuotaUse
	if err == nil {
		used, err = s.quotas.Used(ctx)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	out := &quotasOutput{Body: wire.Quotas{Quotas: []wire.Quota{}}}
	who := access.From(ctx)
	for _, name := range slices.Sorted(maps.Keys(book.Terms)) {
		if name == who.Tenant || who.Operator() || who.Tenant == "" {
			out.Body.Quotas = append(out.Body.Quotas, wire.Quota{Terms: book.Terms[name], Used: used[name]})
		}
	}
	return out, nil
}

type setQuotaInput struct {
	Tenant string `path:"tenant" maxLength:"64"`
	Body   quota.Terms
}

type quotaOutput struct{ Body quota.Terms }

func (s *Server) setQuota(ctx context.Context, in *setQuotaInput) (*quotaOutput, error) {
	spec := in.Body.Numbered()
	var err error
	switch {
	case spec.Tenant == "":
		spec.Tenant = in.Tenant
	case spec.Tenant != in.Tenant:
		err = fault.New(fault.Invalid, "api.quotas", "tenant", "is %q in the body and %q in the path", spec.Tenant, in.Tenant)
	}
	if err == nil {
		err = spec.Check()
	}
	if err == nil {
		err = s.tenantThere(ctx, spec.Tenant)
	}
	if err == nil {
		err = s.audited(ctx, "quota.set", spec.Tenant, spec.Tenant, spec.String(), func() error { return s.quotas.Set(ctx, spec) })
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return &quotaOutput{spec}, nil
}

// quotasMax is how many quotas may be set together.
const quotasMax = 256

type applyQuotasInput struct{ Body wire.QuotaSet }

type applyQuotasOutput struct{ Body wire.QuotaSet }

// applyQuotas checks all of them before the first is set.
func (s *Server) applyQuotas(ctx context.Context, in *applyQuotasInput) (*applyQuotasOutput, error) {
	if n := len(in.Body.Quotas); n < 1 || n > quotasMax {
		return nil, s.problem(ctx, invalid("quotas", "has %d entries: use 1 to %d", n, quotasMax))
	}
	all, seen := make([]quota.Terms, 0, len(in.Body.Quotas)), map[string]bool{}
	for i, given := range in.Body.Quotas {
		spec := given.Numbered()
		err := spec.Check()
		if err == nil && seen[spec.Tenant] {
			err = fault.New(fault.Invalid, "api.quotas", "tenant", "%s has two documents", spec.Tenant).WithRemedy("merge them into one")
		}
		if err == nil {
			err = s.tenantThere(ctx, spec.Tenant)
		}
		if err != nil {
			p := *wire.ProblemOf(err)
			p.Detail = fmt.Sprintf("document %d: %s; none of the %d quotas was changed", i+1, p.Detail, len(in.Body.Quotas))
			return nil, s.problem(ctx, &p)
		}
		all, seen[spec.Tenant] = append(all, spec), true
	}
	do := func() error { return s.quotas.Apply(ctx, all) }
	for _, spec := range all { // each tenant finds its own
		then := do
		do = func() error { return s.audited(ctx, "quota.set", spec.Tenant, spec.Tenant, spec.String(), then) }
	}
	if err := do(); err != nil {
		return nil, s.problem(ctx, err)
	}
	return &applyQuotasOutput{wire.QuotaSet{Quotas: all}}, nil
}

type quotaInput struct {
	Tenant string `path:"tenant" maxLength:"64"`
}

func (s *Server) deleteQuota(ctx context.Context, in *quotaInput) (*struct{}, error) {
	err := tenant.Check(in.Tenant)
	var book quotaactor.Book
	if err == nil {
		book, err = s.quotas.Book(ctx)
	}
	if _, has := book.Terms[in.Tenant]; err == nil && !has {
		err = fault.New(fault.NotFound, "api.quotas", in.Tenant, "this tenant has no quota").WithRemedy("run autoglm quota list for a list of quotas")
	}
	if err == nil {
		err = s.audited(ctx, "quota.delete", in.Tenant, in.Tenant, "", func() error { return s.quotas.Delete(ctx, in.Tenant) })
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return nil, nil
}
