// Package chat writes a conversation the way its model was taught to read one, as tokens.
//
//	GLM     [gMASK]<sop> <|user|>\n… <|assistant|>\n       built in: the tokens are looked up by name
//	others  messages ─► template of the file (jinja) ─► text ─┬─ marks that the template wrote ─► their tokens
//	                                                          └─ the rest, between two marks ────► tokenizer, special tokens off
//
// Control tokens come only from the template and text only becomes text tokens, so a user who writes "<|system|>" has
// written ten characters and no new role. Between two marks, text of the template and of users is tokenized together, as
// in llama.cpp: all tokens are the same as there unless a user spells a mark.
//
// A model thinks before it answers only if the request asks for it (Options.Think). Otherwise its
// template is told not to (enable_thinking), and a thought that is open at the end of the prompt is
// closed. The Prompt names the markers of the thinking, and package engine separates it from the
// answer.
package chat
