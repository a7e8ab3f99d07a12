// Package httptool runs the steps of the kind http (task.HTTPTool).
//
//	task.Call ─► egress policy, also for each redirect ─► request ─► body of a 2xx response
//
// Every other outcome becomes a fault.Kind, which decides whether the step is retried.
package httptool
