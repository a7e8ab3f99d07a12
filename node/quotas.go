package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// tenantQuotas is the quotas for clients, with what is used.
type tenantQuotas struct {
	*quotaactor.Quotas
	tally func(context.Context) (taskactor.Tally, error)
	spent func(context.Context) (map[string]quotaactor.Spent, error)
	here  *quotaactor.Desk
}

// Limited tells whether new tasks of a tenant may be refused for its quota.
func (q tenantQuotas) Limited(tenant string) bool { return q.here.Limited(tenant) }

// Used returns what tenants have in the cluster now.
func (q tenantQuotas) Used(ctx context.Context) (map[string]wire.QuotaUse, error) {
	t, err := q.tally(ctx)
	if err != nil {
		return nil, err
	}
	spent, err := q.spent(ctx)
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
	return all, nil
}
