// Package feedactor is a source of tasks from a message broker as a persistent actor: each message becomes one task.
//
//	broker ──► Consumer.Fetch ──► feed.Reader: task and id ──► Submit, durable ──► Consumer.Ack
//	                                  │ invalid                   │ no room now
//	                                  ▼                           ▼
//	                          dead-letter topic, stop       wait, Consumer.Hold, submit again
//
// Its one decision: the broker keeps the position, and a message is acknowledged after its task is durable. The id of the task comes from the message.
// So a message that is delivered again, after a crash or to two nodes, gives the task that exists. The journal has totals, one row in
// reportEvery, and the requests that have no reply yet, so that the next node answers them.
//
// A driver on the node that owns the actor's shard does the work. Left to others: protocols of brokers (broker/client), what a message
// means (feed), rules and quotas for tasks (taskservice), HTTP (node/api).
package feedactor
