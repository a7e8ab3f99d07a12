package node

import (
	"context"
	"math/rand/v2"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// openFeeds makes the sources of message brokers.
func (n *Node) openFeeds() {
	p := broker.Policy{Policy: credentials.Policy{Use: credentials.Brokers, Allow: n.cfg.Broker.Allow, SecretsDir: n.cfg.Broker.SecretsDir}}
	n.feeds = feedactor.New(feedactor.Options{
		Router: n.sys.Router, Submit: n.submitOrders, Jitter: rand.Float64, Now: n.now, Log: n.log,
		Check: func(ctx context.Context, d *feed.SourceDefinition) error {
			if err := member.VersionGate(n.svc.members(), member.LevelBrokers, "a source"); err != nil {
				return err
			}
			a, err := broker.ParseAddress(d.URL, "source.create")
			if err == nil {
				err = p.Check(a, d.PasswordEnv, d.PasswordFile)
			}
			if err == nil && d.Task != nil {
				err = n.svc.Rules(ctx)(d.Task)
			}
			return err
		},
		Ended: func(ctx context.Context, whose, id string) (*task.Record, error) {
			return n.svc.Ended(tenant.With(ctx, whose), id)
		},
		Open: func(ctx context.Context, s *feed.State) (broker.Consumer, error) {
			a, err := broker.ParseAddress(s.Def.URL, "source.open")
			if err != nil {
				return nil, err
			}
			password, err := p.Secret(s.Def.PasswordEnv, s.Def.PasswordFile)
			if err != nil {
				return nil, err
			}
			return client.Consume(ctx, p, a, client.Group{Name: s.Def.Group, Member: "autoglm-" + s.Def.Name + "-" + s.Life, Joined: s.Joined, FromEnd: s.Def.From == feed.FromEnd, Password: password})
		},
	})
}

// submitOrders makes tasks of messages, for each tenant at once.
func (n *Node) submitOrders(ctx context.Context, whose string, orders []feed.Order) []error {
	errs := make([]error, len(orders))
	places := map[string][]int{} // of the orders, by tenant
	for i := range orders {
		name := orders[i].Tenant
		if name == "" {
			name = whose
		}
		places[name] = append(places[name], i)
	}
	for name, at := range places {
		if err := n.tenantThere(ctx, name, whose); err != nil {
			for _, i := range at {
				errs[i] = err
			}
			continue
		}
		specs := make([]taskservice.Traced, len(at))
		for k, i := range at {
			parent := trace.Parse(orders[i].Trace)
			specs[k] = taskservice.Traced{Spec: orders[i].Spec, Trace: parent}
			if parent != "" {
				specs[k].State = trace.ParseState([]string{orders[i].State})
			}
		}
		for k, r := range n.svc.SubmitTraced(tenant.With(ctx, name), specs) {
			errs[at[k]] = r.Err
		}
	}
	return errs
}

// tenantThere refuses a tenant that nobody created: nobody would see its tasks.
func (n *Node) tenantThere(ctx context.Context, name, own string) error {
	if name == own || name == tenant.Default {
		return nil
	}
	keys, _, err := apikey.New(n.sys.Router, n.now).List(ctx, name, "", 1)
	if err == nil && len(keys) == 0 {
		err = fault.New(fault.NotFound, "source.tenant", name, "there is no such tenant: it never had an API key")
	}
	return err
}
