// Package wasmtool runs the steps of the kind wasm (task.WasmTool).
//
//	task.Call ─► module by name or SHA-256 ─► standard input ─► sandbox ─► standard output
//
// A module has no files and no network. Its clocks and random numbers are the same in each run.
package wasmtool
