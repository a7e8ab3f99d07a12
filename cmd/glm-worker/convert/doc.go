// Package convert writes a model in Hugging Face's format as a GGUF file that llama.cpp can load.
//
//	config.json, tokenizer files ─► Open ─► Model ─► Write ─► GGUF file in F16 or Q8_0
//	                                  │                ▲
//	                        refuses what would     *.safetensors, validated and
//	                        give wrong answers     read in small pieces
//
// Ollama's package of the same name maps the settings, the vocabulary and the names of tensors. Its
// files are meant for Ollama's own engine, so this package corrects the metadata that llama.cpp
// reads differently, and accepts only architectures and tokenizers for which it knows the
// corrections. Ollama's code sees copies of a few metadata files and never the folder, so it cannot
// read pickle files. No code of a model is run.
//
// The package has no C code. Other quantisations are left to package llama, and downloads to
// package hub.
package convert
