// Package feed says what a source of tasks from a message broker is: its definition, the facts of its life, and how a message becomes a task.
// Users call it a source. Package fetch is another thing: it reads data_url. Its actor is package feedactor.
//
// Its life, as the lifecycle table has it (a test compares them):
//
//	none    created    -> running
//	running progressed -> running
//	running requested  -> running
//	running replied    -> running
//	running failed     -> running
//	running stopped    -> paused
//	running paused     -> paused
//	running deleted    -> deleted
//	paused  progressed -> paused
//	paused  requested  -> paused
//	paused  replied    -> paused
//	paused  resumed    -> running
//	paused  deleted    -> deleted
//	deleted created    -> running
package feed
