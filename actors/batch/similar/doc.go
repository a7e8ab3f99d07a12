// Package similar decides which values are different spellings of the same thing.
//
//	cells ──► Values ──► keys ──► equal keys are the same, without a question
//	                      │
//	                      ├──► index of n-grams, words and initials ──┐
//	                      └──► sketches of embeddings ────────────────┴──► scored candidates
//	                                                                          │
//	      Merge: groups in one table   ◄── rounds of questions about pairs ◄──┘
//	      Match: counterparts in another table
//
// Time, memory and the number of questions grow linearly with the number of values. The same values
// and answers always give the same questions and the same result.
//
// Left to others: reading tables, and getting embeddings and answers from a model (actors/batch).
package similar
