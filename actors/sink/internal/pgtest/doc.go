// Package pgtest starts a PostgreSQL server on loopback for the tests of sinks.
package pgtest
