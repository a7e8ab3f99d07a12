package node

import (
	"context"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/node/member"
)

// collector reads what the shards' exact counters and the store know at the moment
// of a scrape.
const viewFresh = time.Second // what the metrics say of the whole cluster is at most so old

type collector struct {
	s                                                                            *service
	alive, replicas, behind, under, coordinates, term, epoch                     *prometheus.Desc
	tasks, deleted, waiting, owned, shards, free, reserve, refusing, up, circuit *prometheus.Desc
	refuses                                                                      *prometheus.Desc
}

func newCollector(s *service) *collector {
	d := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("autoglm_"+name, help, labels, nil)
	}
	return &collector{
		s:           s,
		tasks:       d("tasks", "Tasks by state, in the shards owned by this node.", "state"),
		deleted:     d("tasks_deleted", "Deleted tasks, in the shards owned by this node. Together with all states of autoglm_tasks, this is the number of all tasks ever submitted."),
		waiting:     d("queue_depth_tasks", "Pending tasks by model and priority (0 runs first), in the shards owned by this node. Tasks that wait for their not_before are included.", "model", "priority"),
		owned:       d("shards_owned", "Shards owned by this node."),
		shards:      d("shards", "Shards of the cluster. The sum of autoglm_shards_owned over all nodes is the same."),
		free:        d("disk_free_bytes", "Free space below the data directory."),
		reserve:     d("disk_reserve_bytes", "Free space below which new tasks are refused."),
		refusing:    d("disk_refusing", "1 while new tasks are refused because the disk is almost full."),
		alive:       d("members_alive", "Nodes of the cluster that this node is connected to, including itself."),
		replicas:    d("replicas", "Replicas of shards on this node."),
		behind:      d("replica_behind_entries", "Number of missing log entries of the replica on this node that is furthest behind."),
		under:       d("shards_under_replicated", "Shards with fewer copies than configured, as seen by this node. While it is above 0, do not stop another node."),
		coordinates: d("coordinator", "1 if this node is the coordinator of the cluster. The sum over all nodes is 1."),
		term:        d("coordinator_term", "Raft term of the coordinator, as seen by this node. It grows with each election."),
		epoch:       d("coordinator_epoch", "Epoch of the coordinator, as seen by this node. It grows with each change of the coordinator."),
		up:          d("engine_up", "1 if the engine answers, 0 if it is down. Engines named tools-* run in the node itself.", "engine"),
		circuit:     d("engine_circuit", "0: the engine gets tasks. 2: it gets none, because its requests kept failing. 1: it gets one task as a test.", "engine"),
		refuses:     d("engine_refusing", "1 while the engine accepts no requests, because it is overloaded or its quota or credit is used up.", "engine"),
	}
}

// Describe is part of prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.alive, c.replicas, c.behind, c.under, c.coordinates, c.term, c.epoch,
		c.tasks, c.deleted, c.waiting, c.owned, c.shards, c.free, c.reserve, c.refusing, c.up, c.circuit, c.refuses} {
		ch <- d
	}
}

// Collect is part of prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	flag := func(b bool) float64 {
		if b {
			return 1
		}
		return 0
	}
	tally, owned, err := c.s.tally()
	if err == nil { // no numbers are better than wrong ones
		for state, n := range tally.ByState {
			gauge(c.tasks, float64(n), state.String())
		}
		gauge(c.deleted, float64(tally.Deleted))
		for q, n := range tally.Queues() {
			gauge(c.waiting, float64(n), q.Model, strconv.Itoa(q.Priority))
		}
	}
	gauge(c.owned, float64(owned))
	gauge(c.shards, float64(c.s.store.Shards()))
	view, _ := c.s.overview.Look(context.Background(), viewFresh) // it has its own limit, factsWithin
	_, behind := member.Lagging(&view, c.s.id, member.Marks{})
	gauge(c.alive, float64(len(c.s.sys.Router.Alive())))
	gauge(c.replicas, float64(len(c.s.store.Groups())))
	gauge(c.behind, float64(behind))
	gauge(c.under, float64(view.Redundancy.Under))
	lead := view.Coordinator
	gauge(c.coordinates, flag(lead != nil && lead.Node == c.s.id))
	if lead != nil {
		gauge(c.term, float64(lead.Term))
		gauge(c.epoch, float64(lead.Epoch))
	}
	sp := c.s.store.Space()
	gauge(c.free, float64(sp.Free))
	gauge(c.reserve, float64(sp.Reserve))
	gauge(c.refusing, flag(sp.Refusing))
	for _, e := range c.s.engines() {
		gauge(c.up, flag(e.Healthy), e.Name)
		gauge(c.circuit, map[string]float64{engine.HalfOpen.String(): 1, engine.Open.String(): 2}[e.Circuit], e.Name)
		gauge(c.refuses, flag(e.Refuses), e.Name)
	}
}
