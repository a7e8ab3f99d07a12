// Package kernels computes the two operations that take most of a model's time: the product of
// quantised weights with a batch, and attention.
//
// The decision: the instruction set is chosen when the program starts, not when it is built. The
// Go module of llama.cpp is compiled for one level, and its product is hardly faster for many
// tokens than for one. These kernels load each block of weights once for 128 tokens, and read it
// from the mapped file, so workers still share one copy.
//
//	ggml ── each operation ──► kernels.c ─┬─► product.h ─► blocks.h    vector.h compiles them for
//	  ▲                            │      └─► attention.h              each instruction set
//	  └──── all that it declines ──┘
//
// The linker redirects one function of ggml to kernels.c. ggml.h declares what is used of ggml,
// and the test compares it with the real headers. On other processors than x86-64 with AVX2, ggml
// computes everything.
package kernels
