package node

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/node/api"
)

const loadsMax = 1000 // tenants in a status

// tenantLoads returns what tenants have in the cluster.
func (s *service) tenantLoads(ctx context.Context, t *taskactor.Tally) []api.TenantLoad {
	ended := map[string]int{}
	for _, told := range s.ask(ctx, s.sys.Router.Alive()) {
		for name, n := range told.Ended {
			ended[name] += n
		}
	}
	delete(ended, metrics.Other) // nobody knows whose they are
	return busiest(loads(t), ended)
}

// busiest puts those tenants first that have the most tasks, waiting, running and ended in the last minute, and leaves out those without any.
func busiest(all map[string]load, ended map[string]int) []api.TenantLoad {
	var out []api.TenantLoad
	for _, name := range slices.Sorted(maps.Keys(all)) {
		l := api.TenantLoad{Tenant: name, Waiting: all[name].waiting, Running: all[name].running, Ended: ended[name]}
		if tasksOf(l) > 0 {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b api.TenantLoad) int { return cmp.Compare(tasksOf(b), tasksOf(a)) })
	return out[:min(len(out), loadsMax)]
}

func tasksOf(l api.TenantLoad) int64 { return l.Waiting + l.Running + int64(l.Ended) }
