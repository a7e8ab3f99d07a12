// Package brokerstest tests sources and sinks on a cluster of real processes, while nodes and
// brokers are killed, sources are paused and rights are missing. make brokers is the long run.
package brokerstest
