package engines

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/queue"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/engines/rotation"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// OpBacklog asks a node what waits in its shards for some offers, and which engines it has.
	OpBacklog     = "node.backlog"
	backlogWithin = 2 * time.Second
)

// peerReport answers OpBacklog.
type peerReport struct {
	Backlog []queue.Backlog   `json:"backlog"`
	Servers []rotation.Server `json:"servers"`

	received time.Time
}

// queues converts the ages in the report, so that the clocks of the nodes need not agree.
func (r *peerReport) queues(at time.Time) (all []rotation.Queue) {
	for _, b := range r.Backlog {
		all = append(all, rotation.Queue{Name: b.Name.Model, Priority: b.Name.Priority, Waiting: b.Waiting, First: at.Add(-b.Age)})
	}
	return all
}

// wanted returns the offers of all on-demand engines.
func (t *Table) wanted() (offers []string) {
	t.demand.mu.Lock()
	defer t.demand.mu.Unlock()
	for e := range t.demand.members {
		offers = append(offers, e.Offers...)
	}
	return offers
}

// report returns what waits in the shards of this node for some offers, and the engines of this
// node that are always loaded and work.
func (t *Table) report(offers []string) (r peerReport) {
	if len(offers) == 0 {
		return r
	}
	r.Backlog = t.sys.Backlog(offers)
	for _, s := range t.sys.Engines() {
		if s.Healthy && !s.Draining && !s.OnDemand && !slices.Contains(s.Endpoints, task.EndpointTool) {
			r.Servers = append(r.Servers, rotation.Server{Node: t.node, Offers: task.Offers(s.Models, s.Endpoints, s.Named),
				State: rotation.Loaded, TaskTime: s.Took / time.Duration(max(s.Answered, 1)*uint64(max(s.Limit, 1)))})
		}
	}
	return r
}

// ServeBacklog answers OpBacklog.
func (t *Table) ServeBacklog(_ context.Context, from string, body []byte) ([]byte, error) {
	var offers []string
	if err := json.Unmarshal(body, &offers); err != nil {
		return nil, fault.New(fault.Invalid, OpBacklog, from, "%w", err)
	}
	r := t.report(offers)
	t.demand.mu.Lock()
	r.Servers = append(r.Servers, t.demand.planner.Report()...)
	t.demand.mu.Unlock()
	return json.Marshal(r)
}

// askPeers renews the reports of the other nodes. Decisions do not wait for a slow node.
func (t *Table) askPeers() {
	d, offers := &t.demand, t.wanted()
	peers := slices.DeleteFunc(slices.Clone(t.sys.Router.Alive()), func(p cluster.Peer) bool { return p.Name == t.sys.Router.Self() })
	d.mu.Lock()
	maps.DeleteFunc(d.remote, func(name string, _ peerReport) bool {
		return !slices.ContainsFunc(peers, func(p cluster.Peer) bool { return p.Name == name })
	})
	d.mu.Unlock()
	if len(offers) == 0 || len(peers) == 0 {
		return
	}
	older := t.o.Older()
	for _, p := range peers {
		if _, pending := d.asking.LoadOrStore(p.Name, true); pending {
			continue
		}
		t.spawn(func() {
			defer d.asking.Delete(p.Name)
			r := t.askPeer(p.Name, offers, slices.Contains(older, p.Name))
			d.mu.Lock()
			defer d.mu.Unlock()
			d.remote[p.Name] = r
		})
	}
}

// askPeer returns the report of a node. It is empty if the node does not answer.
func (t *Table) askPeer(node string, offers []string, older bool) (r peerReport) {
	ctx, cancel := context.WithTimeout(t.ctx, backlogWithin)
	defer cancel()
	if older {
		r.Backlog = t.countedBacklog(ctx, node, offers)
	} else {
		for reply := range cluster.AskAll[peerReport](ctx, t.sys.Router, []cluster.Peer{{Name: node}}, OpBacklog, offers, nil) {
			r = reply.Value
		}
	}
	r.received = time.Now()
	return r
}

// countedBacklog reads the backlog of a node without OpBacklog from the counters of its shards.
// They do not tell deadlines, nor whether a task can start yet.
func (t *Table) countedBacklog(ctx context.Context, node string, offers []string) (all []queue.Backlog) {
	var tally taskactor.Tally
	for shard := range t.sys.Router.Shards() {
		if t.sys.Router.Place(shard) != node {
			continue
		}
		if counters, err := t.sys.Router.Counters(ctx, shard); err == nil { // The shard may be moving.
			tally.Add(counters)
		}
	}
	for name, n := range tally.Waiting {
		if task.Serves(offers, name.Model) {
			all = append(all, queue.Backlog{Name: name, Waiting: n})
		}
	}
	return all
}
