// Package score compares the answers in a column with known answers.
//
//	Case: known answer, answer or failure ──► Scorer ──► ColumnScore: accuracy, values, confusions
//	                                            │
//	              the Scorers of other jobs ──► Compare ──► PairedTest
//
// Its one decision: when an answer is right, and which statistics describe that. It does no I/O.
// A Scorer keeps two bits for each row, and a bounded number of values and examples.
//
// Left to others: which rows are asked, and where the known answers come from (package batch).
package score
