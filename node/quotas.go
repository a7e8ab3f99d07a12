package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// tenantQuotas is the quotas for clients, with what is used.
type tenantQuotas struct {
	*quotaactor.Quotas
	svc *service
}

// Set makes or replaces the quota of a tenant.
func (q tenantQuotas) Set(ctx context.Context, terms quota.Terms) error {
	return q.svc.changeCaps(ctx, []quota.Terms{terms}, func() error { return q.Quotas.Set(ctx, terms) })
}

// Apply makes or replaces the quotas of several tenants.
func (q tenantQuotas) Apply(ctx context.Context, all []quota.Terms) error {
	return q.svc.changeCaps(ctx, all, func() error { return q.Quotas.Apply(ctx, all) })
}

// Limited tells whether new tasks of a tenant may be refused for its quota.
func (q tenantQuotas) Limited(tenant string) bool { return q.svc.sys.Quota.Limited(tenant) }

// Used returns what tenants have in the cluster now.
func (q tenantQuotas) Used(ctx context.Context) (map[string]wire.QuotaUse, error) {
	t, err := q.svc.Tally(ctx)
	if err != nil {
		return nil, err
	}
	spent, err := q.svc.sys.Quota.Spent(ctx)
	if err != nil {
		return nil, err
	}
	use := func(name string) wire.QuotaUse {
		n, s := t.Of(name), spent[name]
		return wire.QuotaUse{Running: int(n[task.Running]), Waiting: int(n[task.Pending]), Bytes: int(t.Bytes[name]), Tokens: s.Tokens, Requests: s.Requests, LastMinute: s.Minute, Classes: s.Classes}
	}
	all := map[string]wire.QuotaUse{tenant.Default: use(tenant.Default)}
	for name := range t.Tenants {
		all[name] = use(name)
	}
	for name := range t.Bytes { // files may be all that it has
		all[name] = use(name)
	}
	for name := range spent { // it may have ended and deleted all
		all[name] = use(name)
	}
	book, err := q.Book(ctx)
	if err != nil {
		return nil, err
	}
	states, err := q.svc.capStates(ctx, book.Terms)
	for name, state := range states {
		own := all[name]
		own.Caps, own.Capped = state.uses, state.hold.Text
		all[name] = own
	}
	return all, err
}
