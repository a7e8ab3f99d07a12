package quotaactor

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/cluster"
)

// capCountWithin limits the time to read the usage for a request, which must end within askWithin.
const capCountWithin = 1200 * time.Millisecond

// countCaps reads the stored usage of the tenants for which a node wants a ceiling.
func (l *lender) countCaps(ctx context.Context, o *cluster.Owner, q Ask) (count capCount) {
	var tenants []string
	for tenant, r := range q.Caps {
		if r.Wants {
			tenants = append(tenants, tenant)
		}
	}
	if len(tenants) == 0 {
		return count
	}
	l.mu.Lock()
	if l.owner == o {
		count.before = l.caps.snapshot()
	}
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, capCountWithin)
	defer cancel()
	count.totals, _ = l.usage.Totals(ctx, o.Wall(), tenants) // Without totals, nothing new is lent.
	return count
}

// CapUses returns how much of their caps the tenants have used at a time. Tenants without caps are
// not in the result, and cause no request.
func (d *Desk) CapUses(ctx context.Context, now time.Time, terms map[string]quota.Terms) (map[string][]quota.CapUse, error) {
	caps := map[string][]quota.Cap{}
	for tenant, t := range terms {
		if own := t.Hard.Caps(); len(own) > 0 {
			caps[tenant] = own
		}
	}
	if len(caps) == 0 {
		return nil, nil
	}
	totals, err := d.o.Usage.Totals(ctx, now, slices.Collect(maps.Keys(caps)))
	if err != nil {
		return nil, err
	}
	uses := map[string][]quota.CapUse{}
	for tenant, own := range caps {
		for _, c := range own {
			use := quota.CapUse{Name: c.Name, Limit: c.Amount, Used: usedOf(c, totals[tenant]), Currency: c.Currency, Until: c.End(now)}
			uses[tenant] = append(uses[tenant], use)
		}
	}
	return uses, nil
}

// opRefresh makes a node ask for the quotas and its shares at once. The name never changes.
const opRefresh = "quota.refresh"

// Refresh returns when the living nodes know the current quotas, so that a new cap applies to the
// next task. A node that does not answer within askWithin learns them with its next request.
func (d *Desk) Refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	local := func() (struct{}, error) { return struct{}{}, d.ask(ctx) }
	for r := range cluster.AskAll(ctx, d.router, d.router.Alive(), opRefresh, nil, local) {
		if r.Err != nil {
			d.o.Log.Debug("node did not confirm the change of quotas", "node", r.Node, "err", r.Err)
		}
	}
}

func (d *Desk) serveRefresh(ctx context.Context, _ string, _ []byte) ([]byte, error) {
	return []byte("{}"), d.ask(ctx)
}

// All returns the quotas of all tenants as this node knows them. The caller must not change them.
func (s *Shares) All() map[string]quota.Terms {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.book.Terms
}
