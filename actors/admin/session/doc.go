// Package session stores which browsers are signed in. One persistent actor for each API key holds
// the sessions of that key, so the number of keys bounds the stored data.
//
//	sign-in  ── Add ────► sessions of the key: at most PerKeyMax, the oldest one ends first
//	sign-out ── Remove ─► the session is gone for all nodes
//	request  ── Get ────► reads the journal, and does not wake the actor
//
// Only hashes of secrets are stored. Package node/access creates and verifies the secrets.
package session
