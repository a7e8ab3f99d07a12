// Package condition tests the cells of a row with a text like "{topic} = refund and {amount} > 5".
//
//	text ──► Parse ──► Condition.Names ──► the caller finds these cells ──► Condition.Holds
//
// Its one decision: the language of conditions, which both select rows and check answers. The
// length of a text bounds the work for each byte of a cell.
//
// Left to others: which cell a name means (batch/columns), and what follows from a result (task).
package condition
