// Package doctor finds out why a node does not start or does not answer, and says what to do. It changes nothing.
//
//	settings, machine, data folder ─┐
//	ports, certificates, clocks     ├─► facts ─► checks, each a pure function ─► findings ─► text or JSON
//	servers: health, time, cluster ─┘   gather*.go                                finding.go
//
// Checks run in parallel, each with a time limit. Only configured addresses are called: servers,
// engines, config.source and cluster.join. The nodes of a cluster report on their connections and
// their redundancy themselves. How settings are read is left to package node/config.
package doctor
