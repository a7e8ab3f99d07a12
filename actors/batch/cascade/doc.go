// Package cascade decides about which rows of a table a model must be asked, so that with 95 %
// confidence a given share of all cells equals the model's answers.
//
//	vectors ─► train ─► ask doubtful and random rows ─┐      first model
//	             ▲                                    │           │
//	             ├────── an audit would be long ◄─────┤           │
//	             │                                    ▼           ▼
//	             └─ far from passing ◄─ audit ◄── freeze the proposals
//	                 (at most twice)    │   │
//	                               passed   no row is left
//	                                    ▼   ▼
//	          the open rows get proposals   the model has answered all rows
//
// Only audit.go and the random draws of sample.go carry the guarantee. The classifier, the scores
// and the plan decide how many questions are needed, and may be arbitrarily wrong.
//
// The package has no clock, storage or goroutine. A job that is run again with the same seed,
// vectors and answers asks the same rounds, which is how its caller resumes it after a crash. This
// also holds on another processor: each product is rounded by a conversion before it is added,
// which forbids fused multiply-add, and numeric.go replaces the functions that math implements
// differently for each architecture.
package cascade
