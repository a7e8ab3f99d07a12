// Package compat tests that programs which import the documented packages still compile, as they
// did with each released commit.
//
//	testdata/COMMIT-api.gz ──► types of then ─┐
//	Go's build cache ────────► types of now ──┴► comparison ──► what no longer compiles
//
// Data of those commits and clusters of mixed versions are tested in cmd/autoglm.
package compat
