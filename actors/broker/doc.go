// Package broker says where a topic of a message broker is, what a message is, and what a node needs to connect.
//
//	kafka://u@host/orders ──► ParseAddress: hosts, user, topic ──► Policy: allowed hosts, password, TLS ──► package client: Consumer, Producer
//
// A topic is a topic of Kafka or RocketMQ, a queue of RabbitMQ, a stream of Redis, or a subject of NATS. The rules of each broker are in the file
// with the name of its scheme. The package imports no library of a broker.
//
// Left to others: the brokers' protocols (client), what becomes of messages (actors/feed/feedactor), which results are written (actors/sink/sinkactor).
package broker
