// Package settings stores the settings that are changed while a cluster runs, and has every node apply them.
//
//	Edit, Revert ───────────┐
//	Source ──► Watch ──► driver on the owner's node ──► Check ──► one entity: revisions, each with the complete set of values
//	                                                                │ journal changed: Router.Watch, or a question each second
//	                                                                ▼
//	           config.changed (webhook) ◄── the owner's node     follower on each node ──► Apply ──► file in data_dir ──► event
//
// Its one decision: a revision is the complete set of values that replace those of the nodes' own configuration. So a node needs only the
// newest revision, a revert is a revision with the values of an older one, and a source needs no differences.
//
// Each node remembers which revision it applied, or why it could not: then it keeps the values that it has, and tries again. The file lets a node
// that starts without a quorum begin with the values that it had.
//
// Left to others: which settings there are and what is valid (node/config), what a node does with them (package node), HTTP (node/api).
package settings
