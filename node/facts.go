package node

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence"
)

const (
	opFacts     = "node.facts"
	factsWithin = 2 * time.Second
	factsFresh  = 5 * time.Second // what others said of their models is asked again after this
)

// facts is what a node tells of itself.
type facts struct {
	Version string              `json:"version"`
	Started time.Time           `json:"started"`
	Groups  []persistence.Group `json:"groups"`
	Owned   []owned             `json:"owned"`
	Engines []api.EngineStatus  `json:"engines"`
	Space   persistence.Space   `json:"space"`
	Ended   map[string]int      `json:"ended,omitempty"` // tasks that became final here in the last minute, by tenant; not of a node of an older program

	// Not of a node of an older program.
	Now          time.Time            `json:"now,omitzero"`
	Shared       map[string]string    `json:"shared,omitempty"`       // config.Config.Shared
	Certificates map[string]time.Time `json:"certificates,omitempty"` // when they expire
	Models       []engineModel        `json:"models,omitempty"`
}

// owned is a shard that a node owns.
type owned struct {
	Shard int       `json:"shard"`
	Term  uint64    `json:"term"`
	Epoch uint64    `json:"epoch"`
	Since time.Time `json:"since"`
}

func (s *service) facts() facts {
	f := facts{Version: s.version, Started: s.started, Groups: s.store.Groups(), Engines: s.engines(), Space: s.store.Space(), Ended: s.sys.Tenants().Ended(),
		Now: s.now(), Shared: s.shared(), Certificates: s.expiry(), Models: s.engineModels()}
	for _, o := range s.sys.Shards.Owners() {
		f.Owned = append(f.Owned, owned{o.Shard(), o.Term(), o.Epoch(), o.Since()})
	}
	return f
}

func (s *service) serveFacts(context.Context, string, []byte) ([]byte, error) {
	return json.Marshal(s.facts())
}

// told is what a node answered.
type told struct {
	facts
	err    error
	offset *time.Duration // of its clock; nil: not known
}

// ask gathers the facts of all living nodes, by name.
func (s *service) ask(ctx context.Context, alive []cluster.Peer) map[string]told {
	ctx, cancel := context.WithTimeout(ctx, factsWithin)
	defer cancel()
	all := map[string]told{}
	sent := s.now()
	for r := range cluster.AskAll(ctx, s.sys.Router, alive, opFacts, nil, func() (facts, error) { return s.facts(), nil }) {
		t := told{facts: r.Value, err: r.Err}
		if r.Node != s.id && !t.Now.IsZero() {
			t.offset = new(clockOffset(sent, t.Now, s.now()))
		}
		all[r.Node] = t
	}
	return all
}

// Cluster shows who is there, who holds what, and what can be lost.
func (s *service) Cluster(ctx context.Context) api.Cluster {
	c, _ := s.overview.Look(ctx, 0)
	return c
}

func (s *service) view(ctx context.Context) api.Cluster {
	alive := s.sys.Router.Alive()
	all := s.ask(ctx, alive)
	c := api.Cluster{Cluster: s.cluster, Node: s.id, Copies: max(1, s.replicas), Shards: make([]api.Shard, s.store.Shards())}
	for i := range c.Shards {
		c.Shards[i].Shard = i
	}
	known := s.members()
	names := map[string]string{} // by node id
	for _, m := range known {
		if names[m.Node] == "" || m.Alive {
			names[m.Node] = m.Name
		}
	}
	applied := map[string]map[int]persistence.Group{} // by node id, then shard
	for _, m := range known {
		t, here := all[m.Name]
		n := api.Member{Member: m.Member, Alive: m.Alive, Started: t.Started, Engines: t.Engines, Space: t.Space, Owned: len(t.Owned), Err: t.err, ClockOffset: t.offset, Certificates: t.Certificates}
		n.Replicas = len(t.Groups)
		c.Members = append(c.Members, n)
		if !here || t.err != nil {
			continue
		}
		applied[m.Node] = map[int]persistence.Group{}
		for _, g := range t.Groups {
			applied[m.Node][g.Shard] = g
			if g.Shard < len(c.Shards) && g.Version > c.Shards[g.Shard].Version {
				c.Shards[g.Shard].Version, c.Shards[g.Shard].Replicas = g.Version, replicasOf(g)
			}
		}
		for _, o := range t.Owned {
			if o.Shard >= len(c.Shards) {
				continue
			}
			sh := &c.Shards[o.Shard]
			if sh.Lead == nil || sh.Lead.Epoch < o.Epoch {
				sh.Lead = &api.Lead{Node: m.Name, Term: o.Term, Epoch: o.Epoch, Since: o.Since}
			}
		}
	}
	for i := range c.Shards {
		for j := range c.Shards[i].Replicas {
			r := &c.Shards[i].Replicas[j]
			g, ok := applied[r.Node][i]
			r.Alive = ok && g.Self == r.ID
			if r.Alive {
				r.Applied = g.Applied
			}
			if name := names[r.Node]; name != "" {
				r.Node = name
			}
		}
	}
	if len(c.Shards) > 0 {
		c.Coordinator = c.Shards[0].Lead
	}
	slices.SortFunc(c.Members, func(a, b api.Member) int { return strings.Compare(a.Name, b.Name) })
	c.Differences = differences(all)
	return c
}

// clockOffset is how far the clock that said theirs is ahead of the one that said the other two, before a question was sent and after its answer came.
// What the way there and back can explain is no difference.
func clockOffset(sent, theirs, received time.Time) time.Duration {
	switch {
	case theirs.Before(sent):
		return theirs.Sub(sent)
	case theirs.After(received):
		return theirs.Sub(received)
	}
	return 0
}

// differences are the settings that nodes do not agree on. Nodes that did not tell theirs are left out.
func differences(all map[string]told) (ds []api.Difference) {
	values := map[string]map[string]string{} // by setting, then node
	for name, t := range all {
		for key, value := range t.Shared {
			if values[key] == nil {
				values[key] = map[string]string{}
			}
			values[key][name] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if some := slices.Sorted(maps.Values(values[key])); some[0] != some[len(some)-1] {
			ds = append(ds, api.Difference{Setting: key, Values: values[key]})
		}
	}
	return ds
}

func replicasOf(g persistence.Group) []api.Replica {
	rs := make([]api.Replica, len(g.Replicas))
	for i, r := range g.Replicas {
		rs[i] = api.Replica{Node: r.Node, ID: r.ID, Voter: r.Voter}
	}
	return rs
}

// members returns all that are known; of a node that is alone, itself.
func (s *service) members() []member.Known {
	if s.known != nil {
		return s.known()
	}
	self := members.Member{Name: s.id, Node: s.store.Node(), Shards: s.store.Shards(), Founded: true,
		Version: s.version, HTTP: s.http, Knows: member.LevelCurrent}
	return []member.Known{{Member: self, Alive: true}}
}

// Events shows what the coordinator decided and saw, oldest first.
func (s *service) ClusterEvents(ctx context.Context) ([]api.ClusterEvent, error) {
	if s.events == nil {
		return nil, nil
	}
	return s.events(ctx)
}
