package member

import (
	"context"
	"fmt"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/coordinator"
	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/cluster/mesh"
	"github.com/open-autoglm/autoglm/cluster/placement"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// OpenStore opens this node's part of the cluster: it enters one that exists, or takes part in
// starting one. It waits until that is decided or ctx ends.
func (mb *Membership) OpenStore(ctx context.Context, o persistence.Options) (persistence.Store, error) {
	changed, stop := mb.list.Changed()
	defer stop()
	o.Cluster, o.Damaged = mb.id.Cluster, func(err error) {
		mb.o.Fatal(fmt.Errorf("%w: this node stops, because other nodes have data that it cannot read; restart it to get a new copy", err))
	}
	if err := mb.readLineage(); err != nil {
		return nil, err
	}
	store, err := mb.open(ctx, o, changed)
	if fault.KindOf(err) == fault.Corrupt && persistence.Exists(o.Dir) {
		if err = mb.setAside(o.Dir, err); err == nil {
			store, err = mb.open(ctx, o, changed)
		}
	}
	if err != nil {
		return nil, err
	}
	if err = cluster.CheckKeys(store, mb.o.Keys); err == nil {
		err = mb.renamed()
	}
	if err != nil {
		store.Close()
		return nil, err
	}
	founded := len(store.Groups()) > 0
	if founded && mb.lineage == "" { // it was alone, or older than lineages: it is the first of its cluster
		if err := mb.keepLineage(newLineage(store.Node(), mb.o.Now())); err != nil {
			store.Close()
			return nil, err
		}
	}
	mb.store = store
	if err := mb.list.Update(func(m *members.Member) {
		m.Node, m.Shards, m.Founded, m.Lineage = store.Node(), store.Shards(), founded, mb.lineage
	}); err != nil {
		store.Close()
		return nil, err
	}
	if !founded {
		if err := mb.found(ctx, store); err != nil {
			store.Close()
			return nil, err
		}
	}
	return store, nil
}

// open opens the data directory, after others were met where it is new.
func (mb *Membership) open(ctx context.Context, o persistence.Options, changed <-chan struct{}) (persistence.Store, error) {
	o.Network = mb.raft
	if !persistence.Exists(o.Dir) {
		shards, err := mb.findCluster(ctx, changed)
		if err != nil {
			return nil, err
		}
		if shards != 0 {
			o.Shards = shards
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx) // opening takes a while and cannot be ended
	}
	return persistence.Open(o)
}

// setAside moves a damaged data directory out of the way. The node starts as a new one, which the coordinator gives
// copies of what the others have; of what no majority has, nothing is made up: those shards wait for
// the directories that were set aside to be repaired or for a backup.
func (mb *Membership) setAside(dir string, why error) error {
	to, err := persistence.SetAside(dir, mb.o.Now())
	if err != nil {
		return fmt.Errorf("%w, after: %w", err, why)
	}
	mb.aside = true
	mb.o.Log.Warn("the data directory is damaged: it was moved aside, and this node gets its data from the other nodes again. You need not do anything; "+
		"delete the damaged folder when autoglm cluster status --wait succeeds", "moved_to", to, "err", fault.Bare(why))
	return mb.listenRaft(mb.raft.Addr()) // the failed Open closed it
}

// expect is how many nodes start a cluster together; 0: this node starts none. One that was part of a cluster
// before starts none again, whatever it is told: its cluster exists, and another one under the same id would answer for it.
func (mb *Membership) expect() int {
	if mb.lineage != "" || mb.aside {
		return 0
	}
	return mb.o.Cluster.Expect
}

// findCluster waits until there is a cluster, whose number of shards it returns, or enough nodes to start one: then 0.
func (mb *Membership) findCluster(ctx context.Context, changed <-chan struct{}) (shards int, err error) {
	mb.o.Waits(mb.waitingFor())
	defer mb.warnIfLate()()
	for {
		ms := mb.list.Members()
		for _, m := range ms {
			if m.Founded && m.Shards > 0 {
				return m.Shards, nil
			}
		}
		if e := mb.expect(); e > 0 && len(ms) >= e {
			return 0, nil
		}
		if len(mb.o.Cluster.Join) == 0 && mb.expect() == 0 && len(ms) == 1 && !mb.aside {
			return 0, fault.New(fault.Invalid, "node.cluster", mb.id.Name, "this node has no data, and is not configured to join or create a cluster").
				WithRemedy("set the addresses of other nodes with --join, or create a new cluster with --bootstrap-expect (1 for a first node that others join)")
		}
		switch e := mb.expect(); {
		case mb.aside:
			mb.o.Log.Warn("this node's damaged data was moved aside: it waits for its cluster to get the data again; if no node has good data, restore a backup", "here", len(ms))
		case e > 0:
			mb.o.Log.Info("waiting for other nodes to create a cluster", "here", len(ms), "expected", e)
		default:
			mb.o.Log.Info("waiting for a cluster to join", "here", len(ms), "join", mb.o.Cluster.Join)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, fault.New(fault.Timeout, "node.cluster", mb.id.Name, "no cluster found: %w", context.Cause(ctx))
		}
	}
}

// warnIfLate logs a warning unless stop is called within the node's patience.
func (mb *Membership) warnIfLate() (stop func() bool) {
	waitingFor := mb.waitingFor()
	return time.AfterFunc(mb.patience(), func() {
		mb.o.Log.Warn("this node still has no cluster: start the other nodes, or run autoglm doctor with this node's flags",
			"waiting_for", waitingFor(), "after", mb.patience())
	}).Stop
}

// waitingFor returns what says, whenever it is asked, whom this node without a cluster waits for.
func (mb *Membership) waitingFor() func() string {
	e, aside := mb.expect(), mb.aside // these belong to Start
	return func() string {
		here := len(mb.list.Members())
		switch {
		case aside:
			return fmt.Sprintf("its cluster, to get its data again: %d other nodes connected", here-1)
		case e > here:
			return fmt.Sprintf("the cluster: %d of %d nodes connected", here, e)
		case e > 0:
			return fmt.Sprintf("the cluster: %d nodes connected, which agree to create it", here)
		default:
			return fmt.Sprintf("a cluster to join: %d other nodes connected, none of which belongs to one", here-1)
		}
	}
}

// found takes part in starting a cluster, until this node belongs to one.
func (mb *Membership) found(ctx context.Context, store persistence.Store) error {
	mb.o.Waits(mb.waitingFor())
	defer mb.warnIfLate()()
	voter, err := placement.OpenVoter(mb.path("vote.json"), mb.list.Self())
	if err != nil {
		return err
	}
	expect := mb.expect()
	if expect == 0 {
		expect = expectNever
	}
	vote := coordinator.VoteHandler(voter, mb.list.Self, mb.list.Members)
	mb.vote.Store(&vote)
	belongs := func(m *members.Member) { m.Founded, m.Lineage = true, mb.lineage }
	err = coordinator.Bootstrap(ctx, coordinator.Boot{Voter: voter, Expect: expect, Self: mb.list.Self, Members: mb.list.Members,
		Changed: mb.list.Changed, Ask: mb.ask, Log: mb.o.Log, Patience: mb.patience(),
		Found: func(ctx context.Context) error {
			// Kept and said first: from here on the store may have replicas.
			if err := mb.keepLineage(newLineage(store.Node(), mb.o.Now())); err != nil {
				return err
			}
			if err := mb.list.Update(belongs); err != nil {
				return err
			}
			return store.Found(ctx)
		}})
	if err != nil {
		return err
	}
	if err := mb.enter(); err != nil {
		return err
	}
	return mb.list.Update(belongs)
}

const expectNever = 1 << 30 // nodes that never come together

// serveVote answers once this node may vote.
func (mb *Membership) serveVote(ctx context.Context, from string, r *mesh.Request) (mesh.Answer, error) {
	vote := mb.vote.Load()
	if vote == nil {
		return mesh.Answer{}, fault.New(fault.Unavailable, coordinator.OpVote, from, "node %s is not ready to vote", mb.id.Name)
	}
	body, err := (*vote)(ctx, from, r.Body)
	return mesh.Answer{Body: body}, err
}
