package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

const (
	newKeys    = 100 // keys that are looked at for new tenants
	newKeysFor = 2 * time.Second
)

// tenantCollector tells which tenants have tasks that wait and run in the shards owned here, at the moment of a scrape, and what metrics.Tenants counted.
type tenantCollector struct {
	n     *Node
	tasks *prometheus.Desc

	mu     sync.Mutex
	newest string // id of the newest key when new tenants were looked for
}

func newTenantCollector(n *Node) *tenantCollector {
	return &tenantCollector{n: n, tasks: prometheus.NewDesc("autoglm_tenant_tasks", "Pending and running tasks, in the shards owned by this node.", []string{"tenant", "state"}, nil)}
}

// Describe is part of prometheus.Collector.
func (c *tenantCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.tasks
	c.n.meter.Tenants.Describe(ch)
}

// Collect is part of prometheus.Collector.
func (c *tenantCollector) Collect(ch chan<- prometheus.Metric) {
	defer c.n.meter.Tenants.Collect(ch) // after the tenants have their labels
	tally, _, err := c.n.svc.tally()
	if err != nil { // no numbers are better than wrong ones
		return
	}
	for _, name := range c.newTenants() {
		c.n.meter.Tenants.Label(name, false)
	}
	for label, load := range openTasks(&tally, c.n.meter.Tenants.Label) {
		ch <- prometheus.MustNewConstMetric(c.tasks, prometheus.GaugeValue, float64(load.waiting), label, task.Pending.String())
		ch <- prometheus.MustNewConstMetric(c.tasks, prometheus.GaugeValue, float64(load.running), label, task.Running.String())
	}
}

// load is the tasks of a tenant that have not ended.
type load struct{ waiting, running int64 }

// loads returns those of all tenants that ever had tasks.
func loads(t *taskactor.Tally) map[string]load {
	of := func(name string) load {
		n := t.Of(name)
		return load{n[task.Pending], n[task.Running]}
	}
	all := map[string]load{tenant.Default: of(tenant.Default)}
	for name := range t.Tenants {
		all[name] = of(name)
	}
	return all
}

// openTasks adds up what tenants have, by the labels of their series. Those with the most tasks are asked for their label first.
func openTasks(t *taskactor.Tally, label func(name string, busy bool) string) map[string]load {
	all, by := loads(t), map[string]load{}
	names := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(cmp.Compare(all[b].waiting+all[b].running, all[a].waiting+all[a].running), cmp.Compare(a, b))
	})
	for _, name := range names {
		l := all[name]
		as := label(name, l.waiting+l.running > 0)
		sum := by[as]
		by[as] = load{sum.waiting + l.waiting, sum.running + l.running}
	}
	return by
}

// newTenants returns the tenants of new keys: their series are to begin at 0, before their first task. What cannot be read is left for the next time.
func (c *tenantCollector) newTenants() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.n.meter.Tenants.Room() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), newKeysFor)
	defer cancel()
	all := apikey.New(c.n.sys.Router, c.n.now)
	keys, _, err := all.List(ctx, "", "", 1)
	if err != nil || len(keys) == 0 || keys[0].ID == c.newest {
		return nil
	}
	if keys, _, err = all.List(ctx, "", "", newKeys); err != nil {
		return nil
	}
	c.newest = keys[0].ID
	for _, k := range keys {
		names = append(names, k.Tenant)
	}
	return names
}
