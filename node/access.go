package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api"
)

// forOperator tells whether the operator asks, for whichever tenant. Callers inside the node ask for the tenant that the context has.
func forOperator(ctx context.Context) bool {
	return tenant.From(ctx) == tenant.Default || access.From(ctx).Operator()
}

// access makes the gate that clients go through.
func (n *Node) access() api.Access {
	keys := apikey.New(n.sys.Router, n.now)
	return api.Access{Gate: access.New(!n.cfg.KeysNeeded(), n.root, keys, n.now), Keys: keys, Audit: audit.New(n.sys.Router),
		CallbackSecret: n.poster.Secret}
}
