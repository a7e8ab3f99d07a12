// Package looptool is the step {"loop": {...}}, in which a model calls tools until it answers.
//
// The decision: the task fixes what each tool reaches, and the model supplies only arguments. They
// are checked against a schema and inserted as text. So neither a document nor a tool's output can
// add a host, a collection, a table or a template.
//
//	describe tables, list MCP tools ─► turn: the model ─► answer
//	                                     ▲        │ calls
//	                                     └────────┴─ one subtask for each call, in parallel
//
// A turn uses the tool calls of the engine (native.go). If the engine refuses or ignores them, the
// loop continues with constrained JSON (constrained.go). Both are made from the same history.
//
// Left to others: the tools themselves, and the durability of subtasks (actors/tool/flow).
package looptool
