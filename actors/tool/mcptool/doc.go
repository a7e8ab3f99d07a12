// Package mcptool runs the steps of the kind mcp, which call a tool of a Model Context Protocol
// server.
//
// The decision: only the node's configuration says how a server is reached. A task names a server
// and a tool, so it cannot choose a program, an address or a credential.
//
//	Step ─► checkAccess ─► server ─► session ─┬─ child process (stdio.go)
//	        (at submission,  (connects on     └─ streamable HTTP (http.go)
//	         and at the call) first use)               │
//	output of the step ◄─ redactor ◄─ outputOf ◄───────┘
//
// All calls of a node to one server share a session. A session that fails is replaced at the next
// call. Left to others: the protocol (the official Go SDK), the life of a child process
// (actors/engine/process), retries (taskactor.Policy), and reading the settings (node/config).
package mcptool
