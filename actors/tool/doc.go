// Package tool connects the kinds of tools to a node. A tool is what a step calls instead of an
// engine. Each kind has one package below this one, like httptool and wasmtool.
//
// The decision: a tool runs as an engine. It has queues at the endpoint "tool" and its own slots,
// so claims, leases, retries, quotas and metrics work as they do for models. A failed call says
// nothing about the next one, so the limit of such an engine does not adapt, and its circuit does
// not open.
//
//	JSON of a step ─► task.Tool ─► Validate, Kind.Admit ─► journal ─► queue (Tool.Queue)
//	                                                                     │ claim
//	output of the step ◄─ Runner.Do ◄─ task.Call ◄─ Tool.Render ◄────────┘
//
// # Adding a kind
//
// The file example_kind_test.go is a complete example.
//
//  1. Create a package below this one. Define a struct with the JSON fields of the step, and
//     implement [task.Tool] on its pointer. Render puts the arguments into task.Call.Args.
//  2. Implement [Runner]. For a service of the node, declare an interface and call [Service].
//  3. Call [Register] in an init function.
//  4. Add a blank import of the package to node/tools.go.
//
// Parsing, the journal, claims, explanations and the OpenAPI document follow from the registration.
// The structs of http and wasm are in package task instead, because they are part of the Go client.
//
// # Older programs
//
// Nodes announce their added kinds by gossip, and a task is refused while a live node lacks one of
// its kinds. A program without the kind can decode and show such a task, but neither replays nor
// runs it. The fields of a kind are decoded strictly, so a later new field needs a feature level
// (node/member).
//
// Left to others: templates (actors/task), retries (taskactor.Policy), and checking the output
// against response_format (actors/engine).
package tool
