// Package credentials decides which hosts the nodes may connect to for sinks and sources, and reads the passwords for them.
//
//	definition, journaled: the name of a variable or a file ──► Use.Check ──► Policy.Secret: the password, on the node that connects
//	URL ──► Policy.Host: refused unless the operator allows the host
//
// So no journal, answer or log contains a password. Left to others: URLs and connections.
package credentials
