package member

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/coordinator"
	"github.com/open-autoglm/autoglm/cluster/placement"
	"github.com/open-autoglm/autoglm/node/api/status"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const coordinateAgain = time.Second // before a coordinator that ended by itself is followed by another

// lead runs the coordinator while this node owns shard 0.
func (mb *Membership) lead(o *cluster.Owner) {
	if o.Shard() != 0 {
		return
	}
	c, err := coordinator.New(coordinator.Options{Shard0: o, Self: mb.id.Name, Shards: mb.store.Shards(), Members: mb.list.Members,
		Changed: mb.list.Changed, NameOf: func(node string) string { return mb.who().named(node) }, Ask: mb.ask, Now: mb.o.Now, Log: mb.o.Log,
		Settings: placement.Settings{Replicas: mb.o.Cluster.Replicas, Grace: mb.o.Cluster.DeadAfter}})
	if err != nil {
		mb.o.Log.Error("this node is the leader but cannot start the coordinator", "err", err)
		return
	}
	mb.leading.Lock()
	defer mb.leading.Unlock()
	mb.coordinates = c
	c.Start()
	go func() { // ends with c, which follow stops
		<-c.Done()
		if err := c.Err(); err != nil && fault.KindOf(err) != fault.Fenced {
			mb.again(o, c, err)
		}
	}()
}

// Coordinates tells whether this node runs the coordinator.
func (mb *Membership) Coordinates() bool {
	mb.leading.Lock()
	defer mb.leading.Unlock()
	return mb.coordinates != nil
}

// again starts another coordinator where one ended although this node owns shard 0 still: a row of unknown outcome was
// written after all, say.
func (mb *Membership) again(o *cluster.Owner, ended *coordinator.Coordinator, why error) {
	mb.o.Log.Warn("coordinator ended and is restarted", "err", why)
	t := time.NewTimer(coordinateAgain)
	defer t.Stop()
	select {
	case <-t.C:
	case <-mb.done:
		return
	}
	mb.leading.Lock()
	mine := mb.coordinates == ended
	mb.leading.Unlock()
	if mine {
		mb.lead(o)
	}
}

// follow ends the coordinator when shard 0 has moved away.
func (mb *Membership) follow(o *cluster.Owner) {
	if o.Shard() != 0 {
		return
	}
	mb.leading.Lock()
	defer mb.leading.Unlock()
	if mb.coordinates != nil {
		mb.coordinates.Stop()
		mb.coordinates = nil
	}
}

// Events reads what the coordinators wrote.
func (mb *Membership) Events(ctx context.Context) ([]status.ClusterEvent, error) {
	l, err := mb.sys.Load().Router.ReadIn(ctx, 0, coordinator.Key, 0)
	if err != nil {
		return nil, err
	}
	es, err := coordinator.DecodeEvents(l)
	if err != nil {
		return nil, err
	}
	all := make([]status.ClusterEvent, len(es))
	for i, e := range es {
		all[i] = status.ClusterEvent{At: e.At, Epoch: e.Epoch, What: e.Kind, Shard: -1, Text: e.Text, Outcome: e.Outcome}
		if e.Action != nil {
			all[i].Shard, all[i].Node = e.Action.Shard, e.Action.Node
		}
	}
	return all, nil
}
