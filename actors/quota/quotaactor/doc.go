// Package quotaactor keeps tenants within what the operator gives them, over the whole cluster.
//
//	operator ── Set ──► the quotas: one persistent actor
//	                         │ its owner lends them out
//	node ── ask, each second: what I have in hand, and would like ──► Ledger ── shares, for leaseFor ──► node
//	dispatcher ── Reserve ──► Shares: running tasks, tokens a minute      (more waits)
//	dispatcher ── Affords ──► Shares: daily and monthly caps          (more waits)
//	API ────── Admit ────► Shares: requests a minute, tasks waiting    (more is 429)
//
// The sum of the shares that are lent and not over is never more than the quota: a node that is cut off goes on with its share until
// that ends, and then with nothing. A new owner takes the ledger of the one before over, or, where no node has it, waits until all of its shares are over.
// What a node does not use it gets less of at its next ask, and others get more. Where there are fewer places for running tasks than nodes that want one, they take turns (line).
//
// The Ledger and the Shares decide and have no clock of their own; asking and answering is thin.
package quotaactor
