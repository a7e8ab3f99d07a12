// Package hub turns the name of a model into a GGUF file on this machine.
//
//	reference ─► cache ── found ───────────────────────────────────────────┐
//	               │ missing                                               ▼
//	               └► lock ─► list ─► select ─► download ─┬─ GGUF ─────► rename ─► Model
//	                   (Hugging Face,           (resume,  └─ safetensors ──▲
//	                    ModelScope, folder)      checksum)   glm-worker convert
//
// A model appears in the cache with one rename, after all its files are verified and synced, so a
// model that can be found is complete. Lookups need no lock, no network and no write access.
//
// The package leaves conversion to glm-worker, and the question whether a model fits into memory to
// the node.
package hub
