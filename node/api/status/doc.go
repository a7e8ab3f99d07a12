// Package status has the types in which a node reports its engines and its cluster.
//
//	node/engines ──► EngineStatus ──┐
//	node/member ───► Cluster ───────┴──► node/api ──► wire
//
// The packages that fill these types do not have to import the HTTP server.
package status
