// Package wordpiece splits text into the tokens of a BERT vocabulary, as Hugging Face's tokenizers
// do.
//
//	text ─► normalize (controls, accents, case) ─► words ─► longest known pieces of each word
//
// It replaces the tokenizer of llama.cpp for these vocabularies, because that one gives other
// tokens than the models were trained with: it keeps combining accents, drops parts of Korean
// syllables, and writes the text of cased models in lower case. The tokens around a text are left
// to the caller.
package wordpiece
