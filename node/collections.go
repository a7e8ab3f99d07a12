package node

import (
	"github.com/open-autoglm/autoglm/actors/collection/collectionactor"
	"github.com/open-autoglm/autoglm/node/member"
)

// openCollections makes the collections. id is the id of this node.
func (n *Node) openCollections(id string) {
	n.collections = collectionactor.New(collectionactor.Options{
		Router: n.sys.Router, Tasks: n.svc, Admit: n.admitBytes, Node: id, Dir: n.dataPath(bulkDir), Now: n.now, Log: n.log,
		Gate:     func() error { return member.VersionGate(n.svc.members(), member.LevelCollections, "a collection") },
		OnDemand: n.svc.onDemand,
	})
}
