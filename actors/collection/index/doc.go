// Package index ranks the passages of a collection for a question. It has no I/O.
//
//	stored segment ─► NewSegment (terms, postings, titles) ─┐
//	                                                        ├─► New ─► Index.Search
//	stored segment ─► NewSegment ───────────────────────────┘
//
//	score = relevance (BM25, embeddings) + the question names the title + a good passage names it
//
// The decision: each segment has its own immutable postings, and the statistics of BM25 are added
// up for each question. A change of the collection therefore indexes only the new segments.
//
// Left to others: storage, caching and making embeddings (collectionactor).
package index
