// Package question answers the prompt of a task from the documents of a collection.
//
// The decision: code does the bookkeeping, and the model only reads and words. So the method works
// with a small model, and with engines that cannot call tools.
//
//	question ─► search ─► excerpts ─► model: reasoning, answer, passages, next search
//	              ▲                                      │
//	              └──── no ──── do the passages support the answer? ──── yes ─► answer, citations
//
// A comparison of two dates is split into two such questions, and code compares the years.
//
// Each search and each reading is a subtask of a flow. If a search finds nothing new, or after
// turnsMax readings, the task says that it found no answer.
//
// Left to others: ranking (actors/collection), and subtasks (actors/tool/flow).
package question
