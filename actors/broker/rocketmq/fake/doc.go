// Package fake is a RocketMQ cluster for tests: one name server and several brokers in this process.
//
// It implements routes, sends, batches, long polls, consumer groups, offsets, ACL signatures and TLS. The official Go client works with it.
// Kill keeps the messages, as SYNC_FLUSH does. It loses the offsets since the last save, as a real broker does.
//
// It checks permissions as ACL 2.0 does, and can answer as a master whose replica is down.
//
// It has no replication, transactions, delays or retry topics, and it does not filter by tags.
package fake
