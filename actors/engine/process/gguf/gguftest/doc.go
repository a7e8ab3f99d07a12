// Package gguftest writes tiny models with random weights, one for each family of architectures, for tests of what
// depends on the architecture: the vocabulary, the chat template and the cache. Their answers are nonsense, and always
// the same nonsense.
//
//	Model ─► Write ─► file of 100 to 500 KB that llama.cpp loads
//	 └ vocabulary (bytes, a few longer tokens, control tokens) · tensors of the architecture · chat template
package gguftest
