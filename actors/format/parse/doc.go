// Package parse decides how strictly what a person wrote is read, and what is said of it when it is wrong.
//
//	JSON ─► Read ─► encoding/json ─good─► names exactly as written? ─yes─► the value
//	                      └─bad─► Mend ─bad─┐         └─no─┐
//	                                        └────► why ◄───┘ ─► a fault: which field, what it is, what to write instead
//	YAML ─► Documents ─► Nest ─► Texts ─► whoever knows the type of each value
//	one value ─► Duration, Size, Moment, Integer, Bool ─► the value, or what to write instead
//
// encoding/json takes "Task_ID" for task_id, which a program that looks at the fields by name does not: a task would be
// half of what it says. So a name counts only as it is spelt.
//
// A value may be written in each way that has one meaning only. What may mean two things, like 01/02/2024, is an error.
//
// Left to others: whether values make sense (task.Spec.Validate), what a program wrote and reads back (journals), charsets (package textio).
package parse
