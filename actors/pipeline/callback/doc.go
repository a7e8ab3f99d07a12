// Package callback hides how a task's end is told to the URL that the task named.
//
//	final task ──► Of(id, record) ──► Delivery{URL, ID, Timestamp, Body}
//	                                            │ Post: signed (Standard Webhooks), address checked
//	                                            ▼ when dialled, no redirect followed
//	               2xx ── acknowledged
//	               410, address not allowed ── Final: never again
//	               anything else ──► Next(try): 5 s, 5 min, 30 min … 24 h, ten tries in three days
//
// The body and the id of a task's callback are the same at every try, so a receiver that has seen
// the id may drop a repeat; another task that is given the id of a deleted one has another. What the receiver says is not kept, only its status: a callback_url
// must not be a way to read an internal server.
//
// Webhooks about batches and settings have the body EventBody and use the same Try and Poster.
//
// Left to others: journaling each try, and never calling before the final state is committed
// (actors/pipeline/taskactor); the timers (actors/pipeline/taskactor); which addresses are allowed (egress, set by the node).
package callback
