// Package registry connects a node to etcd, Consul, Nacos and DNS: nodes and clients find the nodes of a cluster there, and the settings of a
// cluster may come from there.
//
//	--join etcd://…      ──► Parse ──► Open ──► Registry ──► Instances ──► gossip addresses of other nodes
//	--server consul://…                            ▲    └──► Servers   ──► URLs of their APIs
//	this node ──► Announcer: registers it, renews that, and removes it at the end
//
//	config.source        ──► Parse ──► OpenSource ──► Watch ──► complete sets of values
//
// Its one decision: a registry only suggests addresses. Who belongs to the cluster is decided by certificates and gossip, so a wrong entry
// costs a failed connection. An entry ends by itself when its node does not renew it for Lifetime.
//
// Left to others: when to look for nodes (cluster/members), what a node says of itself (package node), and what becomes of values
// (actors/admin/settings).
package registry
