// Package jinja renders chat templates: Jinja as Hugging Face's transformers use it (trim_blocks, lstrip_blocks).
//
//	source ─► lex ─► tokens ─► Parse ─► Template ─► Render(variables) ─► Text
//	                                                 │                    └ knows which of its bytes a user wrote
//	                                                 └ run: limits steps, bytes, depth and time
//
// Two needs decided against a general library. A template comes from a downloaded file, so that a loop without end or a
// text that doubles must end in an error and not in the end of the process. And a user who writes "<|im_end|>" must not
// end a turn, so that each string keeps the origin of its bytes through all operations (text.go).
//
// It has what chat templates use: all expressions, for, if, set, macro, call, filter, break, continue, raw, generation,
// and the filters, tests and methods in builtin files. It has no inheritance, includes, imports or automatic escaping. Errors
// name the line. What to render, and what the model does with it, is package chat.
package jinja
