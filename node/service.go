package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/engines"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// service is api.Service on this node's actors.
type service struct {
	*taskservice.Service
	id       string
	version  string
	started  time.Time
	sys      *actors.System
	store    persistence.Store
	attempts func() int // tries of a step, where the task names none
	engines  func() []api.EngineStatus
	cluster  string                                                          // id; "" when alone
	replicas int                                                             // copies of each shard, where there are nodes for them; 0 when alone
	asks     atomic.Bool                                                     // other nodes can be asked
	formed   atomic.Bool                                                     // every shard had all its copies once
	http     string                                                          // address of the API
	known    func() []member.Known                                           // nil when alone
	events   func(context.Context) ([]api.ClusterEvent, error)               // nil when alone
	drain    func(ctx context.Context, node string, leave, force bool) error // nil when alone
	overview member.Overview
	caught   member.CaughtUp
	now      func() time.Time
	shared   func() map[string]string    // config.Config.Shared
	expiry   func() map[string]time.Time // of certificates

	engineTable func(context.Context) (wire.Engines, error) // of all nodes
	shipped     string                                      // name of the shipped model
}

// Status gathers what the parts say.
func (s *service) Status(ctx context.Context) api.Status {
	st := api.Status{Node: s.id, Version: s.version, StartedAt: s.started, Shards: s.store.Shards()}
	tally, err := s.Tally(ctx)
	st.Owned = len(s.sys.Shards.Owners())
	space := s.store.Space()
	st.DiskFree, st.DiskNeeded, st.DiskFull = space.Free, space.Reserve, space.Refusing
	if st.Ready, st.Reason = s.Ready(); st.Ready && err != nil {
		st.Ready, st.Reason = false, fault.Shown(err)
	}
	st.Partial = err != nil
	whose := tenant.From(ctx)
	own := tally.Of(whose)
	byName := func(n map[task.State]int64) map[string]int64 {
		named := map[string]int64{}
		for _, state := range []task.State{task.Pending, task.Running, task.Completed, task.Failed, task.Cancelled} {
			named[state.String()] = n[state]
		}
		return named
	}
	st.Tasks = byName(own)
	if seesCluster(ctx) {
		if whose == tenant.Default && forOperator(ctx) { // Only the operator sees the tasks of all tenants.
			if len(tally.Tenants) > 0 {
				st.All, st.Tenants = byName(tally.ByState), s.tenantLoads(ctx, &tally)
			}
		} else {
			maps.DeleteFunc(tally.Waiting, func(q taskactor.QueueName, _ int64) bool { return task.SplitQueue(q.Model).Tenant != whose })
		}
		warnings := s.QueueWarnings(ctx, &tally)
		for q, n := range tally.Queues() {
			st.Queues = append(st.Queues, api.Queue{Model: q.Model, Priority: q.Priority, Waiting: n, Warning: warnings[q]})
		}
	}
	slices.SortFunc(st.Queues, func(a, b api.Queue) int {
		if c := strings.Compare(a.Model, b.Model); c != 0 {
			return c
		}
		return a.Priority - b.Priority
	})
	for _, h := range s.holds(ctx, whose, forOperator(ctx) && whose == tenant.Default) {
		st.Capped = append(st.Capped, h.Text)
	}
	st.Engines = s.engines()
	st.ShippedOnly = s.shippedOnly(ctx, st.Engines)
	if s.known != nil && seesCluster(ctx) {
		for _, m := range s.known() {
			if m.Alive || !m.Leaving { // A node that was drained and stopped is not missing.
				st.Nodes = append(st.Nodes, api.Member{Member: m.Member, Alive: m.Alive})
			}
		}
	}
	return st
}

// shippedOnly reports whether the shipped model is the only one for chat completions. Other nodes
// are asked only if the engines of this one do not decide it.
func (s *service) shippedOnly(ctx context.Context, own []api.EngineStatus) bool {
	shipped := false
	other := func(e api.EngineStatus) bool {
		// A model that has replaced the shipped one has its name as an alias.
		is := slices.Contains(e.Models, s.shipped) && !slices.Contains(e.Aliases, s.shipped)
		shipped = shipped || is
		return !is && slices.Contains(e.Endpoints, task.EndpointChat)
	}
	if s.shipped == "" || slices.ContainsFunc(own, other) {
		return false
	}
	if alive := s.sys.Router.Alive(); len(alive) > 1 {
		ctx, cancel := context.WithTimeout(ctx, shippedWithin)
		defer cancel()
		for _, t := range s.ask(ctx, alive) {
			if slices.ContainsFunc(t.Engines, other) {
				return false
			}
		}
	}
	return shipped
}

// shippedWithin bounds what a node that does not answer adds to the time of a status.
const shippedWithin = 500 * time.Millisecond

// Ready tells whether every shard has an owner that this node can name, and the replicas here have caught up once, and what is missing.
func (s *service) Ready() (bool, string) {
	if err := s.sys.Shards.Err(); err != nil {
		return false, fault.Shown(err)
	}
	alive := map[string]bool{}
	for _, p := range s.sys.Router.Alive() {
		alive[p.Name] = true
	}
	open := 0
	for n := range s.store.Shards() {
		if alive[s.sys.Router.Place(n)] { // an owner that gossip lost is none until Raft names another
			open++
		}
	}
	if open < s.store.Shards() {
		return false, fmt.Sprintf("%d of %d shards have an owner", open, s.store.Shards())
	}
	if s.cluster != "" {
		if ok, why := s.caught.Ready(); !ok {
			return false, why
		}
	}
	if !s.formed.Load() {
		if want, has := s.copies(); has < want {
			return false, fmt.Sprintf("a shard has only %d of %d copies so far", has, want)
		}
		s.formed.Store(true) // later a node may be missing: that is what the copies are for
	}
	return true, ""
}

// copies tells how many voters each shard should have with the nodes that are there, and how many the one with
// the fewest has, as far as this node's replicas know.
func (s *service) copies() (want, has int) {
	want = min(s.replicas, len(s.sys.Router.Alive()))
	has = want
	for _, g := range s.store.Groups() {
		voters := 0
		for _, r := range g.Replicas {
			if r.Voter {
				voters++
			}
		}
		has = min(has, voters)
	}
	return want, has
}

// tally adds up the counters of the shards owned here, for metrics: those of all nodes add up to all.
func (s *service) tally() (t taskactor.Tally, owned int, err error) {
	for _, o := range s.sys.Shards.Owners() {
		owned++
		c, e := o.Counters()
		if e != nil {
			err = e
			continue
		}
		t.Add(c)
	}
	return t, owned, err
}

// Backup copies this node's replicas; backups.Write copies the cluster.
func (s *service) Backup(ctx context.Context, dir string) error { return s.store.Backup(ctx, dir) }

// enginesOf asks other nodes what their engines serve.
func (s *service) enginesOf(ctx context.Context, nodes []cluster.Peer) (v taskservice.Served) {
	for _, t := range s.ask(ctx, nodes) {
		if t.err != nil {
			v = append(v, taskservice.AnyServing())
		}
		for _, x := range t.Engines {
			v = append(v, taskservice.Serving{Models: x.Models, Endpoints: x.Endpoints, Named: x.Named, Aliases: x.Aliases})
		}
	}
	return v
}

// onDemand reports whether a healthy engine of the cluster loads a model on demand.
func (s *service) onDemand(ctx context.Context, model string) bool {
	for _, t := range s.ask(ctx, s.sys.Router.Alive()) {
		for _, e := range t.Engines {
			if e.OnDemand != nil && e.Healthy && slices.Contains(e.Models, model) {
				return true
			}
		}
	}
	return false
}

// servesWithin is how long an engine waits for what other nodes say of theirs.
const servesWithin = 3 * time.Second

// serves tells whether an engine of another node says that it serves a model at an endpoint. One may, until this node can ask.
func (s *service) serves(model, endpoint string) bool {
	if !s.asks.Load() {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), servesWithin)
	defer cancel()
	return s.ServedElsewhere(ctx, model, endpoint)
}

// Drain makes a node give its replicas and leads away, or, with leave false, take part again.
func (s *service) Drain(ctx context.Context, node string, leave, force bool) error {
	if s.drain == nil {
		return fault.New(fault.Refused, "cluster.drain", node, "this node runs alone: there is no other node for its data")
	}
	return s.drain(ctx, node, leave, force)
}

// showCluster lets the API tell of the whole cluster, here and for the other nodes.
func (n *Node) showCluster() {
	s := n.svc
	s.replicas, s.cluster, s.events, s.known, s.drain = n.cfg.Cluster.Replicas, n.member.Identity().Cluster, n.member.Events, n.member.Known, n.member.Drain
	n.sys.Router.HandleNode(opFacts, s.serveFacts)
	n.sys.Router.HandleNode(opHistory, s.serveHistory)
	n.sys.Router.HandleNode(engines.Op, n.table.Serve)
	n.sys.Router.HandleNode(engines.OpBacklog, n.table.ServeBacklog)
	s.asks.Store(true)
	n.member.Answer(&s.overview, func(ctx context.Context) {
		s.caught.Wait(ctx, &s.overview, s.id, func() bool { return s.store.Space().Refusing }, n.log)
	})
}

// openTasks makes the service of the cluster's tasks.
func (n *Node) openTasks() {
	s := &service{id: n.id, version: n.version, started: n.now(), sys: n.sys, store: n.store, attempts: func() int { return n.settings().Task.Attempts }, engines: n.table.Status, now: n.now, shared: func() map[string]string { return n.settings().Shared() }, expiry: n.expiry()}
	o := taskservice.Options{System: n.sys, Shards: n.store.Shards(), Self: n.id, Settings: taskSettings(n.settings()),
		Now: n.now, Log: n.log, Params: s.paramsKnown, EnginesOf: s.enginesOf, CallbackURL: n.poster.Admit, Marks: n.sinkMarks,
		Tool: n.admitTool, Report: n.admitReport, Collection: n.admitCollection,
		Flows: n.flowGate,
		Batch: func(ctx context.Context, id string) (uint64, error) {
			b, err := n.batches.Get(ctx, id)
			return b.Total, err
		}}
	if n.member == nil { // another node's engine may be allowed to read it
		o.DataURL = n.fetcher.Admit
	}
	s.Service = taskservice.New(o)
	s.engineTable, s.shipped = n.table.EngineTable, n.shipped.Name
	s.overview.View = s.view
	n.svc = s
}

// paramsKnown refuses reasoning_effort and params while a living node would ignore them.
func (s *service) paramsKnown() error {
	return member.VersionGate(s.members(), member.LevelParams, "a task with reasoning_effort or params")
}
