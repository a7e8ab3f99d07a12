// Package answercache stores the answers of table jobs, so that a question is asked once.
//
//	salt of the tenant, parts of a request ──► ID ──► one journal with the newest Entry
//	                                                       │
//	                    index of the tenant, by time ◄─────┘──► Expire, Clear
//
// Its one decision: an entry is a journal without an actor. It is therefore replicated, encrypted
// and backed up like a task, and thousands are read or written with one request for each shard.
// Ids are readable on disk, so they are salted: without the encryption key, nobody can test whether
// a question was asked.
//
// Left to package batch: what a request consists of, and which entries a job may use.
package answercache
