package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/quota"
	"github.com/open-autoglm/autoglm/actors/quota/quotaactor"
	"github.com/open-autoglm/autoglm/actors/task/explain"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/member"
)

// capsWithin limits the time to read the usage of caps for a status, an explanation or a scrape.
const capsWithin = 2 * time.Second

// capState is the state of the daily and monthly caps of a tenant.
type capState struct {
	uses []quota.CapUse
	hold explain.Hold
}

// capStates returns the state of each tenant that has caps.
func (s *service) capStates(ctx context.Context, terms map[string]quota.Terms) (map[string]capState, error) {
	uses, err := s.sys.Quota.CapUses(ctx, s.now(), terms)
	if err != nil || len(uses) == 0 {
		return nil, err
	}
	spent, err := s.sys.Quota.Spent(ctx)
	if err != nil {
		return nil, err
	}
	states := map[string]capState{}
	for name, own := range uses {
		engine := ""
		if unpriced := spent[name].Unpriced; unpriced != "" && forOperator(ctx) {
			engine = "engine " + unpriced
		} else if unpriced != "" {
			engine = "an engine"
		}
		states[name] = capState{own, holdOf(name, own, engine)}
	}
	return states, nil
}

// holdOf says why the caps of a tenant make its tasks wait. unpriced names an engine that gets none
// of its tasks because of its price, or is empty.
func holdOf(name string, uses []quota.CapUse, unpriced string) (h explain.Hold) {
	currency := ""
	for _, u := range uses {
		if currency = max(currency, u.Currency); u.Reached() && u.Until.After(h.Until) {
			h.Until = u.Until
			h.Text = fmt.Sprintf("tenant %s has reached its cap (%s); its tasks wait until %s, or until the operator raises the cap",
				name, u, u.Until.Format("2006-01-02 15:04 MST"))
		}
	}
	if h.Text == "" && unpriced != "" && currency != "" {
		h.Text = fmt.Sprintf("tenant %s has a cap in %s, so %s without a price in %[2]s gets none of its tasks; "+
			"the operator can set cost with currency %[2]s for the engine, or use a cap in tokens", name, currency, unpriced)
	}
	return h
}

// holds returns why caps make the tasks of one tenant, or of all tenants, wait. It is for messages
// only, so it returns nothing if the usage cannot be read.
func (s *service) holds(ctx context.Context, name string, all bool) (holds []explain.Hold) {
	ctx, cancel := context.WithTimeout(ctx, capsWithin)
	defer cancel()
	terms := s.sys.Quota.All()
	if !all {
		terms = map[string]quota.Terms{name: terms[name]}
	}
	states, _ := s.capStates(ctx, terms)
	for _, name := range slices.Sorted(maps.Keys(states)) {
		if h := states[name].hold; h.Text != "" {
			holds = append(holds, h)
		}
	}
	return holds
}

// hold returns why caps make the tasks of a tenant wait. It is zero if they do not.
func (s *service) hold(ctx context.Context, name string) explain.Hold {
	if holds := s.holds(ctx, name, false); len(holds) > 0 {
		return holds[0]
	}
	return explain.Hold{}
}

// ownHold returns the text of hold for the tenant of a request.
func (s *service) ownHold(ctx context.Context) string { return s.hold(ctx, tenant.From(ctx)).Text }

// changeCaps calls store, which stores quotas. If they have caps, it refuses them while a living
// node would ignore them, and returns only when the nodes apply them.
func (s *service) changeCaps(ctx context.Context, all []quota.Terms, store func() error) error {
	if !slices.ContainsFunc(all, func(t quota.Terms) bool { return len(t.Hard.Caps()) > 0 }) {
		return store()
	}
	if err := member.VersionGate(s.members(), member.LevelBudgets, "a daily or monthly cap"); err != nil {
		return err
	}
	if err := store(); err != nil {
		return err
	}
	s.sys.Quota.Refresh(ctx)
	return nil
}

// capCollector reports the usage of caps. Only the node that owns the quotas has these series.
type capCollector struct {
	svc  *service
	used *prometheus.Desc
}

func newCapCollector(s *service) capCollector {
	return capCollector{s, prometheus.NewDesc("autoglm_tenant_cap_used_ratio",
		"Part of a daily or monthly cap that is used. Only the node that owns the quotas reports it.", []string{"tenant", "cap"}, nil)}
}

// Describe is part of prometheus.Collector.
func (c capCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.used }

// Collect is part of prometheus.Collector.
func (c capCollector) Collect(ch chan<- prometheus.Metric) {
	sys := c.svc.sys
	if _, err := sys.Router.Owner(sys.Router.ShardOf(quotaactor.Key)); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), capsWithin)
	defer cancel()
	uses, _ := sys.Quota.CapUses(ctx, c.svc.now(), sys.Quota.All()) // After an error there are none.
	for name, own := range uses {
		for _, u := range own {
			ch <- prometheus.MustNewConstMetric(c.used, prometheus.GaugeValue, float64(u.Used)/float64(u.Limit), name, u.Name)
		}
	}
}
