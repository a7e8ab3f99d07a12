package node

import (
	"context"
	"slices"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/cluster/coordinator"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Data that required API keys is served without them only if access.keys is off. The data
// directory records the requirement (persistence.Access), and backups carry the record.

// checkAccessRecord runs when the store is open, before any actor starts. It returns whether
// inferAccess must decide, because the data has no record.
func (n *Node) checkAccessRecord() (unknown bool, err error) {
	recorded, err := persistence.ReadAccess(n.cfg.DataDir)
	switch {
	case err != nil:
		return false, err
	case !n.cfg.KeysNeeded():
		return recorded == persistence.AccessUnknown && n.member == nil, n.allowWithoutKeys(recorded)
	case recorded != persistence.AccessKeys:
		n.recordAccess(persistence.AccessKeys)
	}
	return false, nil
}

// inferAccess decides about data of an older version. It runs when the shards of a single node are
// open, before sinks, sources, schedules and the API start.
func (n *Node) inferAccess(ctx context.Context) error {
	entries, _, err := audit.New(n.sys.Router).List(ctx, "", "", accessEntriesMax)
	if err != nil {
		return err
	}
	keys, _, err := apikey.New(n.sys.Router, n.now).List(ctx, "", "", apikey.ListMax)
	if err != nil {
		return err
	}
	coordination, err := n.sys.Router.ReadIn(ctx, 0, coordinator.Key, 0)
	if err != nil {
		return err
	}
	inferred := accessOf(entries, keys, coordination.Last > 0)
	n.recordAccess(inferred)
	return n.allowWithoutKeys(inferred)
}

const accessEntriesMax = 100 // of the audit log, newest first

// accessOf infers from stored data whether it required keys. Stored keys alone do not tell, because
// a node that requires none can create them too.
func accessOf(newestFirst []audit.Entry, keys []apikey.Key, wasCluster bool) persistence.Access {
	if slices.ContainsFunc(keys, func(k apikey.Key) bool { return k.CreatedBy != "" }) {
		return persistence.AccessKeys
	}
	for _, e := range newestFirst {
		switch {
		case e.By == "anonymous":
			return persistence.AccessOpen
		case e.By != "unknown" && e.Remote != "": // a client that showed a valid key
			return persistence.AccessKeys
		}
	}
	if wasCluster { // clusters require keys by default
		return persistence.AccessKeys
	}
	return persistence.AccessOpen
}

// recordAccess does not fail the start: a node with a full disk must still serve reads.
func (n *Node) recordAccess(a persistence.Access) {
	if err := persistence.WriteAccess(n.cfg.DataDir, a); err != nil {
		n.log.Warn("the data directory could not record whether API keys are required", "err", err)
	}
}

func (n *Node) allowWithoutKeys(recorded persistence.Access) error {
	switch {
	case recorded != persistence.AccessKeys:
		return nil
	case n.cfg.Access.Keys == KeysOff:
		n.log.Warn("this data required API keys before; with access.keys=off, every user of this machine can read the data of all tenants")
		return nil
	}
	return fault.New(fault.Refused, "node.start", n.cfg.DataDir,
		"this data required API keys, but these settings would serve it without keys").
		WithRemedy("start a node of a cluster with --identity, or a single node with --keys required and access.admin_key_file. " +
			"To let every user of this machine read the data of all tenants, start with --keys off")
}
