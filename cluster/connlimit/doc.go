// Package connlimit decides which incoming connections a port keeps, so that clients cannot use up
// the file descriptors that the store and the cluster need.
//
//	accept ─► Table.Add ─► unknown ── Use ──► busy ◄──► idle
//	              │           │                          │
//	              └ at the limit, it closes the oldest of one of these
//
// The limits follow from the descriptor limit of the process. The owner of the port decides who is
// authenticated, and limits the time of handshakes and requests.
package connlimit
