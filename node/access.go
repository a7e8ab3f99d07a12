package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/member"
)

// forOperator reports whether the operator asks, for whichever tenant. A call from inside the node
// has no caller, and counts as the operator's if it is for the tenant default.
func forOperator(ctx context.Context) bool {
	who := access.From(ctx)
	return who.Operator() || who.Tenant == "" && tenant.From(ctx) == tenant.Default
}

// seesCluster reports whether the caller may see engines and queues, as all keys of default may.
func seesCluster(ctx context.Context) bool {
	return tenant.From(ctx) == tenant.Default || forOperator(ctx)
}

// access makes the gate that clients go through.
func (n *Node) access() api.Access {
	keys := apikey.New(n.sys.Router, n.now)
	gate := access.New(!n.cfg.KeysNeeded(), n.root, keys, n.now)
	sessions := session.New(n.sys.Router, func() error {
		return member.VersionGate(n.svc.members(), member.LevelSessions, "a session of the dashboard")
	})
	return api.Access{Gate: gate, Keys: keys, Audit: audit.New(n.sys.Router), Sessions: access.NewSessions(gate, sessions),
		CallbackSecret: n.poster.Secret}
}
