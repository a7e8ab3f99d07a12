// Package rotation decides which of a node's on-demand engines are loaded. It has no clock, socket
// or goroutine, so tests can simulate days of a cluster.
//
//	backlog of the cluster ─┐
//	engines of other nodes ─┼─► Scene ─► Decide ─► Switch ─► Planner ─► start, stop, hurry
//	measured times ─────────┘     └────► Forecast: what waits for about how long
//
//	Unloaded ─► Next ─► Loading ─► Loaded ─► Unloading ─► Unloaded
//
// Decide and Forecast are functions of a Scene. A Planner keeps the Scene of one node, and agrees
// with the other nodes before it switches.
//
// Left to others: processes, inference actors and the exchange between nodes (node/engines).
package rotation
