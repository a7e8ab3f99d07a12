package api

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// AllTenants is the tenant parameter of a list that has all tasks that its caller may see.
const AllTenants = "*"

// OfTenant is the tenant parameter of routes about tasks. It is exported for huma, which looks into no other embedded struct.
type OfTenant struct {
	Tenant string `query:"tenant" maxLength:"40" doc:"Name of the tenant whose tasks to use (operator only). Empty: your own. Lists also accept * for all tenants."`
}

// whose returns the context of the tenant that a request is about. Only the operator may name another one than their own.
func (s *Server) whose(ctx context.Context, name string) (context.Context, error) {
	own, err := s.onBehalf(ctx, "tasks", name)
	if err != nil || name == access.From(ctx).Tenant {
		return own, err
	}
	return own, s.tenantThere(ctx, name)
}

// onBehalf is like whose, but does not check that the tenant exists. what names the requested
// objects for the audit log.
func (s *Server) onBehalf(ctx context.Context, what, name string) (context.Context, error) {
	who := access.From(ctx)
	if name == "" || name == who.Tenant {
		return ctx, nil
	}
	if err := tenant.Check(name); err != nil {
		return ctx, err
	}
	if !who.Operator() {
		err := fault.New(fault.Refused, "api.tenant", "", "only the operator can see other tenants").WithRemedy("omit the tenant, or use a key of the tenant %q with the role %s", tenant.Default, apikey.Admin)
		s.refused(ctx, who, "the "+what+" of tenant "+name, err)
		return ctx, err
	}
	return tenant.With(ctx, name), nil
}

// listed is whose for lists, which may be of all tenants: then those whose tasks the caller may see.
func (s *Server) listed(ctx context.Context, name string) (own context.Context, all bool, err error) {
	if name == AllTenants {
		return ctx, access.From(ctx).Operator(), nil
	}
	own, err = s.whose(ctx, name)
	return own, false, err
}

// foreign is a tenant as answers name it: only where it is not the caller's own.
func foreign(ctx context.Context, name string) string {
	if name == access.From(ctx).Tenant {
		return ""
	}
	return name
}
