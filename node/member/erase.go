package member

import (
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// mayErase tells whether a shard's journals may be erased. The nodes of all its replicas must be
// alive: only then is it known that they have at least LevelMin, which includes erasing.
func (mb *Membership) mayErase(shard int) error {
	for _, g := range mb.store.Groups() {
		if g.Shard == shard {
			return erasable(g.Replicas, mb.who().Alive())
		}
	}
	return fault.New(fault.Unavailable, "node.retention", "", "this node has no replica of shard %d", shard)
}

func erasable(replicas []persistence.Replica, alive []cluster.Peer) error {
	here := map[string]bool{}
	for _, p := range alive {
		here[p.Node] = true
	}
	for _, r := range replicas {
		if !here[r.Node] {
			return fault.New(fault.Unavailable, "node.retention", r.Node, "the node with this id has a replica but is down: it is unknown whether its version supports deletion").
				WithRemedy("start the node. If it is lost permanently, deletion resumes when another node has replaced its replicas")
		}
	}
	return nil
}
