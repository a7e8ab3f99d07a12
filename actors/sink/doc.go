// Package sink says what a destination for results is: its definition, the facts of its life, and the state they add up to. Its actor is
// package sinkactor.
//
// Its life, as the lifecycle table has it (a test compares them):
//
//	none    created   -> running
//	running planned   -> running
//	running delivered -> running
//	running skipped   -> running
//	running failed    -> running
//	running paused    -> paused
//	running deleted   -> deleted
//	paused  delivered -> paused
//	paused  resumed   -> running
//	paused  deleted   -> deleted
//	deleted created   -> running
package sink
